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
import { isAtPath, isCopyable, scaledPathOf } from './copies.ts';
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
    const problem = findProblem(state, name, spec);
    if (problem !== null) {
      const details = [{ field: spec.region ? 'spec.region' : 'spec.cluster', message: problem }];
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

/** Returns why the cluster or the region cannot have this policy, or null if it can. */
function findProblem(
  state: OrchestratorState,
  name: string,
  policy: ScalingPolicySpec,
): string | null {
  const path = scaledPathOf(policy);
  const [topology = ''] = path.split('/');
  const spec = state.resource('Topology', topology)?.spec as TopologySpec | undefined;
  if (!spec) return `there is no topology ${topology}`;
  const all = clustersOf(spec);
  const found = all.filter((one) => isAtPath(path, one));
  if (found.length === 0) {
    const paths = all.map(({ cluster, region }) => `${topology}/${region}/${cluster}`);
    return `there is no ${policy.region ? 'region' : 'cluster'} ${path}; the topology has ${paths.join(', ')}`;
  }
  if (found.some((one) => one.spec.select === undefined))
    return `${path} lists its nodes by name; scaling needs \`select\` and \`count\``;
  if (policy.unit !== 'nodes' && !found.every((one) => isCopyable(one.spec)))
    return `${path} lists nodes by name, which a copy cannot have; use only \`select\` and \`count\``;
  // Two policies that see the same load would both act on it.
  for (const other of state.resourcesOf(KIND)) {
    const its = scaledPathOf(other.spec as ScalingPolicySpec);
    const overlaps = `${its}/`.startsWith(`${path}/`) || path.startsWith(`${its}/`);
    if (overlaps && other.name !== name) return `${its} already has the policy ${other.name}`;
  }
  return null;
}
