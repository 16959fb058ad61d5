import { formatLabels, type ResourceKind } from '../../../core/kinds/kind.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import { describeSites } from './describe-sites.ts';
import {
  type ValueSetSpec,
  type ValueSetView,
  valueSetSchema,
  valueSetViewSchema,
} from './schema.ts';
import { warnOfSource } from './value-changes.ts';

const kind = 'ValueSet';

export const valueSetKind: ResourceKind<ValueSetSpec, ValueSetView> = {
  kind,
  since: 1,
  singular: 'valueset',
  plural: 'valuesets',
  short: ['values'],
  // The values reach the services of every namespace.
  permissions: { read: 'configs.read', write: 'system.write' },
  summary: 'settings for all sites, or for the sites with certain labels',
  schema: valueSetSchema,
  viewSchema: valueSetViewSchema,
  columns: [
    { head: 'SITES', value: ({ spec }) => describeSites(spec) },
    { head: 'KEYS', value: ({ spec }) => Object.keys(spec.values).join(', ') },
    { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
    { head: 'CHANGED', value: ({ updatedAtMs }) => ({ sinceMs: updatedAtMs }) },
  ],
  keysField: 'values',
  applyRequest: ({ labels, name, spec }) => ({ type: 'applyResource', kind, name, labels, spec }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind, name }),
  views: ({ state }) => state.resourcesOf(kind).map(valueSetView),
  view(name, { state }) {
    const record = state.resource(kind, name);
    return record ? valueSetView(record) : null;
  },
  warning: (record, { state }) => warnOfSource(state, { kind, name: record.name, record }),
};

function valueSetView({
  createdAtMs,
  labels,
  name,
  spec,
  updatedAtMs,
}: ResourceRecord): ValueSetView {
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, spec: spec as ValueSetSpec };
}
