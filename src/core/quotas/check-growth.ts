/**
 * Refuses a change that would raise the usage of a namespace above its quota
 * (quota/never-exceeded).
 */

import { explainScarcity } from '../capacity/quota-use.ts';
import type { QuotaUse } from '../model/quota.ts';
import type { RequestRefusal } from '../model/requests.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import { quotaOf, useOf } from './namespace-use.ts';

/**
 * Returns a refusal if the growth would exceed the namespace's quota, and null otherwise. `growth`
 * is called only if there is a quota.
 */
export function checkGrowth(
  state: OrchestratorState,
  namespace: string,
  growth: () => QuotaUse,
): RequestRefusal | null {
  const quota = quotaOf(state, namespace);
  const scarcity = quota && explainScarcity(quota, useOf(state, namespace), growth());
  if (!scarcity) return null;
  return { code: 'quota_exceeded', what: `namespace ${namespace}, ${scarcity}`, details: [] };
}

/** Like `checkGrowth`, for a request that concerns several namespaces. */
export function checkGrowths(
  state: OrchestratorState,
  namespaces: readonly string[],
  growthIn: (namespace: string) => QuotaUse,
): RequestRefusal | null {
  for (const namespace of new Set(namespaces)) {
    const refusal = checkGrowth(state, namespace, () => growthIn(namespace));
    if (refusal !== null) return refusal;
  }
  return null;
}
