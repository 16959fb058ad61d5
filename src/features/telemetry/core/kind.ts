import { formatDuration } from '../../../core/base/duration.ts';
import { formatBytes } from '../../../core/base/quantity.ts';
import type { ResourceKind } from '../../../core/kinds/kind.ts';
import { HIDDEN_VALUE } from '../../../core/model/views/audit.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import { exporterColumns } from './columns.ts';
import { SIGNALS } from './message-fields.ts';
import {
  EXPORTER,
  type ExporterSpec,
  type ExporterView,
  exporterSchema,
  exporterViewSchema,
  type StoredExporterSpec,
} from './schema.ts';

export const exporterKind: ResourceKind<ExporterSpec, ExporterView, StoredExporterSpec> = {
  kind: EXPORTER,
  since: 1,
  singular: 'exporter',
  plural: 'exporters',
  short: [],
  permissions: { read: 'system.read', write: 'system.write' },
  summary: 'an OpenTelemetry collector that receives traces and logs',
  schema: exporterSchema,
  viewSchema: exporterViewSchema,
  columns: exporterColumns,
  seal({ labels, name, spec }, cipher) {
    const names = Object.keys(spec.headers).sort();
    const json = JSON.stringify(spec.headers, names);
    const headers = { names, digest: cipher.digest(json), text: cipher.seal(json) };
    const signals = SIGNALS.filter((signal) => spec.signals.includes(signal));
    return { name, labels, spec: { ...spec, signals, headers } };
  },
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: EXPORTER,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: EXPORTER, name }),
  views: ({ state }) => state.resourcesOf(EXPORTER).map(exporterView),
  view(name, { state }) {
    const record = state.resource(EXPORTER, name);
    return record ? exporterView(record) : null;
  },
  preview({ name, spec }, { state }) {
    const present = state.resource(EXPORTER, name)?.spec as StoredExporterSpec | undefined;
    const isNew = present !== undefined && present.headers.digest !== spec.headers.digest;
    return writtenSpec(spec, isNew ? '(hidden, changed)' : HIDDEN_VALUE);
  },
};

function exporterView(record: ResourceRecord): ExporterView {
  const { createdAtMs, labels, name, updatedAtMs } = record;
  const spec = writtenSpec(record.spec as StoredExporterSpec, HIDDEN_VALUE); // sealed when applied
  return { name, labels, createdAtMs, updatedAtMs, spec };
}

function writtenSpec(spec: StoredExporterSpec, value: string): ExporterView['spec'] {
  const { names } = spec.headers;
  return {
    endpoint: spec.endpoint,
    ...(names.length > 0 && { headers: Object.fromEntries(names.map((name) => [name, value])) }),
    signals: spec.signals,
    interval: formatDuration(spec.interval),
    buffer: formatBytes(spec.buffer),
  };
}
