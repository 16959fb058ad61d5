/**
 * Checks the `nodes` quota, which limits how many free nodes the topologies of a namespace take.
 */

import { namespaceOf } from '../../../core/base/namespaces.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { checkGrowths } from '../../../core/quotas/check-growth.ts';
import { countNodes } from '../../../core/quotas/namespace-use.ts';

export function checkNodeQuota(
  state: OrchestratorState,
  changed: readonly { readonly kind: string; readonly name: string; readonly spec: unknown }[],
): RequestRefusal | null {
  return checkGrowths(
    state,
    changed.map(({ name }) => namespaceOf(name)),
    (namespace) => {
      const own = changed.filter(({ name }) => namespaceOf(name) === namespace);
      return { ...NO_USE, nodes: countNodes(state, namespace, own) - countNodes(state, namespace) };
    },
  );
}
