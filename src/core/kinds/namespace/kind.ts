import { DEFAULT_NAMESPACE } from '../../base/namespaces.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import { explainExcess, kindUseOf, servicesIn, useOf } from '../../quotas/namespace-use.ts';
import type { ResourceKind } from '../kind.ts';
import { namespaceColumns } from './columns.ts';
import { findNamespace } from './rules.ts';
import {
  type NamespaceSpec,
  type NamespaceView,
  namespaceSchema,
  namespaceViewSchema,
} from './schema.ts';

const KIND = 'Namespace';

export const namespaceKind: ResourceKind<NamespaceSpec, NamespaceView> = {
  kind: KIND,
  since: 1,
  singular: 'namespace',
  plural: 'namespaces',
  short: ['ns'],
  permissions: { read: 'services.read', write: 'namespaces.write' },
  summary: 'a separate set of resources and names, usually for one team',
  schema: namespaceSchema,
  viewSchema: namespaceViewSchema,
  columns: namespaceColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views(context) {
    const declared = context.state.resourcesOf(KIND).map(({ name }) => name);
    const names = new Set([DEFAULT_NAMESPACE, ...declared]);
    return [...names].flatMap((name) => namespaceKind.view(name, context) ?? []);
  },
  view(name, { state }) {
    const record = findNamespace(state, name);
    return record ? namespaceView(record, state) : null;
  },
  warning: ({ name, spec }, { state }) => explainExcess(state, name, spec.quota),
};

function namespaceView(
  { createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord,
  state: OrchestratorState,
): NamespaceView {
  const services = servicesIn(state, name).length;
  const use = useOf(state, name);
  const own = spec as NamespaceSpec; // it was parsed when it was applied
  const ofKinds = own.quota?.kinds && { kindUse: kindUseOf(state, name, own.quota) };
  return { name, labels, createdAtMs, updatedAtMs, services, use, ...ofKinds, spec: own };
}
