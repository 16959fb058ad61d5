import { formatDuration } from '../../../../../core/base/duration.ts';
import { type ResourceKind, viewsFromRules } from '../../../../../core/kinds/kind.ts';
import { scalingPolicyColumns } from './columns.ts';
import {
  type ScalingPolicySpec,
  type ScalingPolicyView,
  scalingPolicySchema,
  scalingPolicyViewSchema,
} from './schema.ts';

const KIND = 'ScalingPolicy';

export const scalingPolicyKind: ResourceKind<ScalingPolicySpec, ScalingPolicyView> = {
  kind: KIND,
  since: 1,
  singular: 'scalingpolicy',
  plural: 'scalingpolicies',
  short: ['scaling'],
  permissions: { read: 'topologies.read', write: 'topologies.write' },
  isNamespaced: true,
  summary: 'automatic scaling of nodes, clusters or regions with their load',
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
  ...viewsFromRules<ScalingPolicyView>(KIND),
  preview: ({ spec }) => writtenPolicy(spec),
};

/** The policy in the form that users write in a manifest. */
export function writtenPolicy({
  down,
  prefer,
  up,
  ...rest
}: ScalingPolicySpec): ScalingPolicyView['spec'] {
  const written = ({ cpu, for: windowMs, memory }: ScalingPolicySpec['up']) => {
    return { cpu: `${cpu}%`, memory: `${memory}%`, for: formatDuration(windowMs) };
  };
  const { cluster, max, min, region, step, unit } = rest;
  return {
    unit,
    ...(region === undefined ? { cluster } : { region }),
    min,
    max,
    up: written(up),
    down: written(down),
    step,
    ...(prefer !== '' && { prefer }),
  };
}
