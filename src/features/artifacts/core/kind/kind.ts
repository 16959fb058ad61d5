import { listUsers } from '../../../../core/kinds/config/rules.ts';
import type { ResourceKind } from '../../../../core/kinds/kind.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { artifactColumns } from './columns.ts';
import {
  type ArtifactSpec,
  type ArtifactView,
  artifactSchema,
  artifactViewSchema,
} from './schema.ts';

export const artifactKind: ResourceKind<ArtifactSpec, ArtifactView> = {
  kind: 'Artifact',
  since: 1,
  singular: 'artifact',
  plural: 'artifacts',
  short: [],
  permissions: { read: 'objects.read', write: 'objects.write' },
  isNamespaced: true,
  isApplicationMember: true,
  summary: 'files and folders, such as programs and models, that are delivered to services',
  schema: artifactSchema,
  viewSchema: artifactViewSchema,
  columns: artifactColumns,
  applyRequest: ({ name, labels, spec }) => ({
    type: 'applyResource',
    kind: 'Artifact',
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: 'Artifact', name }),
  views: ({ state }) => state.resourcesOf('Artifact').map((record) => artifactView(record, state)),
  view(name, { state }) {
    const record = state.resource('Artifact', name);
    return record ? artifactView(record, state) : null;
  },
};

function artifactView(
  { name, labels, spec, createdAtMs, updatedAtMs }: ResourceRecord,
  state: OrchestratorState,
): ArtifactView {
  const usedBy = listUsers(state, `Artifact/${name}`);
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, usedBy, spec: spec as ArtifactSpec };
}
