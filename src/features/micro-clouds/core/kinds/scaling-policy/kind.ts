import { formatDuration } from '../../../../../core/base/duration.ts';
import { namespaceOf } from '../../../../../core/base/namespaces.ts';
import type { ResourceKind } from '../../../../../core/kinds/kind.ts';
import { withRelativeNames } from '../../../../../core/kinds/references.ts';
import type { ResourceRecord } from '../../../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../../../core/orchestrator/views/views.ts';
import { Formations } from '../../orchestrator/formations.ts';
import { scalingPolicyColumns } from './columns.ts';
import {
  type ScalingPolicySpec,
  type ScalingPolicyView,
  scalingPolicySchema,
  scalingPolicyViewSchema,
} from './schema.ts';
import { ScalingStatuses } from './status.ts';

const KIND = 'ScalingPolicy';

export const scalingPolicyKind: ResourceKind<ScalingPolicySpec, ScalingPolicyView> = {
  kind: KIND,
  since: 1,
  singular: 'scalingpolicy',
  plural: 'scalingpolicies',
  short: ['scaling'],
  permissions: { read: 'topologies.read', write: 'topologies.write' },
  isNamespaced: true,
  summary: "automatic scaling of a cluster's node count with its load",
  schema: scalingPolicySchema,
  viewSchema: scalingPolicyViewSchema,
  columns: scalingPolicyColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: (context) =>
    context.state.resourcesOf(KIND).map((record) => scalingPolicyView(record, context)),
  view(name, context) {
    const record = context.state.resource(KIND, name);
    return record ? scalingPolicyView(record, context) : null;
  },
  preview: ({ spec }) => writtenPolicy(spec),
  impact: () => [],
};

function scalingPolicyView(
  { createdAtMs, labels, name, spec: stored, updatedAtMs }: ResourceRecord,
  { local, state }: ViewContext,
): ScalingPolicyView {
  const formations = state.part(Formations);
  const spec = stored as ScalingPolicySpec; // parsed when it was applied
  const { load = null, reason = '' } = local(ScalingStatuses).byPolicy.get(name) ?? {};
  const last = [...formations.operations.values()].findLast(
    ({ scaled }) => scaled?.path === spec.cluster,
  );
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    reason,
    nodes: formations.plannedAt(spec.cluster)?.count ?? null,
    load: load && { cpu: Math.round(load.cpu), memory: Math.round(load.memory) },
    lastChange: last
      ? {
          operation: last.id,
          state: last.state,
          atMs: last.createdAtMs,
          message: last.steps[0]?.message ?? '',
        }
      : null,
    spec: withRelativeNames('ScalingPolicy', writtenPolicy(spec), namespaceOf(name)),
  };
}

/** The policy in the form that users write in a manifest. */
function writtenPolicy({
  down,
  prefer,
  up,
  ...rest
}: ScalingPolicySpec): ScalingPolicyView['spec'] {
  const written = ({ cpu, for: windowMs, memory }: ScalingPolicySpec['up']) => {
    return { cpu: `${cpu}%`, memory: `${memory}%`, for: formatDuration(windowMs) };
  };
  const { cluster, max, min, step } = rest;
  return {
    cluster,
    min,
    max,
    up: written(up),
    down: written(down),
    step,
    ...(prefer !== '' && { prefer }),
  };
}
