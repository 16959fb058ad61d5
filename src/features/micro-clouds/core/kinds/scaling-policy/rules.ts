/**
 * Applies and deletes ScalingPolicies in the replicated state. The leader then watches the load and
 * scales the cluster.
 */

import { isEqual } from '../../../../../core/base/equal.ts';
import { ok, refused } from '../../../../../core/base/result.ts';
import type { ResourceRules } from '../../../../../core/kinds/kind.ts';
import type { OrchestratorState } from '../../../../../core/orchestrator/state/state.ts';
import { formationLimits } from '../../limits.ts';
import { checkNodeQuota } from '../../node-quota.ts';
import { clustersOf, type TopologySpec } from '../../topology.ts';
import type { ScalingPolicySpec } from './schema.ts';
import { scalingPolicyView } from './view.ts';

const KIND = 'ScalingPolicy';

export const scalingPolicyRules: ResourceRules<ScalingPolicySpec> = {
  view: scalingPolicyView,

  quota: (state, { name, spec }) => checkNodeQuota(state, [{ kind: 'ScalingPolicy', name, spec }]),

  apply(state, { labels, name, spec }, atMs, changes) {
    const present = state.resource(KIND, name);
    if (present && isEqual(present.spec, spec) && isEqual(present.labels, labels))
      return ok({ effect: 'unchanged', name });
    const problem = findProblem(state, name, spec.cluster);
    if (problem !== null) {
      const details = [{ field: 'spec.cluster', message: problem }];
      return refused({ code: 'invalid_manifest', what: '', details });
    }
    if (!present && state.resourcesOf(KIND).length >= formationLimits.scalingPolicies) {
      const what = `an orchestrator can have at most ${formationLimits.scalingPolicies} scaling policies`;
      return refused({ code: 'limit_reached', what, details: [] });
    }
    const createdAtMs = present?.createdAtMs ?? atMs;
    state.putResource({ kind: KIND, name, labels, spec, createdAtMs, updatedAtMs: atMs });
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`scalingpolicy/${name}`, present ? 'changed' : 'created');
    return ok({ effect: present ? 'changed' : 'created', name });
  },

  delete(state, name, _atMs, changes) {
    if (!state.resource(KIND, name))
      return refused({ code: 'not_found', what: `scaling policy ${name}`, details: [] });
    state.removeResource(KIND, name);
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`scalingpolicy/${name}`, 'is gone');
    return ok({ effect: 'deleted', name });
  },
};

/** Returns why the cluster cannot have this policy, or null if it can. */
function findProblem(state: OrchestratorState, policy: string, path: string): string | null {
  const [topology = ''] = path.split('/');
  const spec = state.resource('Topology', topology)?.spec as TopologySpec | undefined;
  if (!spec) return `there is no topology ${topology}`;
  const clusters = clustersOf(spec).map((one) => ({
    path: `${topology}/${one.region}/${one.cluster}`,
    isSelected: one.spec.select !== undefined,
  }));
  const found = clusters.find((cluster) => cluster.path === path);
  if (!found)
    return `there is no cluster ${path}; the topology has ${clusters.map((one) => one.path).join(', ')}`;
  if (!found.isSelected)
    return `${path} lists its nodes by name; scaling needs \`select\` and \`count\``;
  const other = state
    .resourcesOf(KIND)
    .find(({ name, spec }) => name !== policy && (spec as ScalingPolicySpec).cluster === path);
  return other ? `${path} already has the policy ${other.name}` : null;
}
