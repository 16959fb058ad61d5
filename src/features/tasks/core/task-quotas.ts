/** Whether the quota of its namespace lets a part of a run begin (ADR 0043). */
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { addUse, explainScarcity, NO_USE, useOfOne } from '../../../core/capacity/quota-use.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';
import type { Quota, QuotaUse } from '../../../core/model/quota.ts';
import type { PartOfRun, TaskRun } from './records.ts';

/** Returns a namespace's quota and current usage, or null if it has no quota. */
export type QuotaLookup = (namespace: string) => { quota: Quota; use: QuotaUse } | null;

/** Returns null for a run leased by the parent, which counts against the quota there. */
export function quotaNamespaceOf({ id, isOfParent }: TaskRun): string | null {
  return isOfParent ? null : namespaceOfId(id);
}

export function useOfPart({ part }: PartOfRun, need: ResourceVector): QuotaUse {
  const one = useOfOne('tasks', need);
  return part.nodes === undefined ? one : addUse(NO_USE, one, part.nodes);
}

/**
 * Returns null if the part may start. `planned` covers the namespace's parts that start in the same
 * round.
 */
export function explainQuotaWait(
  quotas: QuotaLookup,
  one: PartOfRun,
  need: ResourceVector,
  planned = NO_USE,
): string | null {
  const namespace = quotaNamespaceOf(one.run);
  const found = namespace === null ? null : quotas(namespace);
  if (!found) return null;
  const scarcity = explainScarcity(found.quota, addUse(found.use, planned), useOfPart(one, need));
  return scarcity && `waiting for the quota of ${namespace}, ${scarcity}`;
}

/** The parts that one round leases. */
export class PlannedUse {
  readonly #quotas: QuotaLookup;
  readonly #byNamespace = new Map<string | null, QuotaUse>();

  constructor(quotas: QuotaLookup) {
    this.#quotas = quotas;
  }

  allows(one: PartOfRun, need: ResourceVector): boolean {
    const planned = this.#byNamespace.get(quotaNamespaceOf(one.run));
    return explainQuotaWait(this.#quotas, one, need, planned) === null;
  }

  add(one: PartOfRun, need: ResourceVector): void {
    const namespace = quotaNamespaceOf(one.run);
    const before = this.#byNamespace.get(namespace) ?? NO_USE;
    this.#byNamespace.set(namespace, addUse(before, useOfPart(one, need)));
  }
}
