/**
 * Looks up the quotas and usage of namespaces when tasks are leased and their outputs are stored.
 */
import { addUse, NO_USE } from '../../../../core/capacity/quota-use.ts';
import type { QuotaUse } from '../../../../core/model/quota.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { quotaOf, useOf } from '../../../../core/quotas/namespace-use.ts';
import { ObjectTable } from '../../../artifacts/core/object-table.ts';
import { TaskQueue } from '../task-queue.ts';
import type { QuotaLookup } from '../task-quotas.ts';

/**
 * The lookup caches usage, so it is valid only for one round or one log entry of tasks, in which
 * only leases and objects change.
 */
export function quotaLookup(state: OrchestratorState): QuotaLookup {
  const others = new Map<string, QuotaUse>();
  const changing = (namespace: string) => {
    const stored = { ...NO_USE, disk: state.part(ObjectTable).bytesIn(namespace) };
    return addUse(state.part(TaskQueue).leases.useOf(namespace), stored);
  };
  return (namespace) => {
    const quota = quotaOf(state, namespace);
    if (!quota) return null;
    const rest = others.get(namespace) ?? addUse(useOf(state, namespace), changing(namespace), -1);
    others.set(namespace, rest);
    return { quota, use: addUse(rest, changing(namespace)) };
  };
}
