import { formatDuration } from '../../base/duration.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { ResourceKind } from '../kind.ts';
import { cleanupColumns } from './columns.ts';
import { type CleanupSpec, type CleanupView, cleanupSchema, cleanupViewSchema } from './schema.ts';

const KIND = 'CleanupPolicy';

export const cleanupKind: ResourceKind<CleanupSpec, CleanupView> = {
  kind: KIND,
  since: 1,
  singular: 'cleanuppolicy',
  plural: 'cleanuppolicies',
  short: ['cleanup'],
  permissions: { read: 'system.read', write: 'system.write' },
  summary: 'how long operations, orphaned clusters, images and metrics are kept',
  schema: cleanupSchema,
  viewSchema: cleanupViewSchema,
  columns: cleanupColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: ({ state }) => state.resourcesOf(KIND).map(cleanupView),
  view(name, { state }) {
    const record = state.resource(KIND, name);
    return record ? cleanupView(record) : null;
  },
  preview: ({ spec }) => writtenSpec(spec),
};

function cleanupView({
  createdAtMs,
  labels,
  name,
  spec,
  updatedAtMs,
}: ResourceRecord): CleanupView {
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, spec: writtenSpec(spec as CleanupSpec) };
}

function writtenSpec(spec: CleanupSpec): CleanupView['spec'] {
  const written = Object.entries(spec).flatMap(([field, ms]) =>
    ms === undefined ? [] : [[field, formatDuration(ms)]],
  );
  return Object.fromEntries(written);
}
