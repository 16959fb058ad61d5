/** Checks whether the namespace's quota allows a part of a run to start (ADR 0021). */
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { addUse, explainScarcity, NO_USE, useOfOne } from '../../../core/capacity/quota-use.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';
import type { Quota, QuotaUse } from '../../../core/model/quota.ts';
import type { PartOfRun, TaskRun } from './records.ts';

/** Returns a namespace's quota and current usage, or null if it has no quota. */
export type QuotaLookup = (namespace: string) => { quota: Quota; use: QuotaUse } | null;

/**
 * Returns the namespace whose quota the run counts against. Returns null for a run leased by the
 * parent, because the parent enforces its quota.
 */
export function quotaNamespaceOf({ id, isOfParent }: TaskRun): string | null {
  return isOfParent ? null : namespaceOfId(id);
}

export function useOfPart({ part }: PartOfRun, charge: ResourceVector): QuotaUse {
  const one = useOfOne('tasks', charge);
  return part.nodes === undefined ? one : addUse(NO_USE, one, part.nodes);
}

/**
 * Returns why the part must wait for quota, or null if it may start. `planned` accounts for the
 * namespace's other parts that start in the same round.
 */
export function explainQuotaWait(
  quotas: QuotaLookup,
  one: PartOfRun,
  charge: ResourceVector,
  planned = NO_USE,
): string | null {
  const namespace = quotaNamespaceOf(one.run);
  const found = namespace === null ? null : quotas(namespace);
  if (!found) return null;
  const scarcity = explainScarcity(found.quota, addUse(found.use, planned), useOfPart(one, charge));
  return scarcity && `waiting for the quota of ${namespace}, ${scarcity}`;
}

/** Tracks the quota used by the parts that are leased in the current round. */
export class PlannedUse {
  readonly #quotas: QuotaLookup;
  readonly #byNamespace = new Map<string | null, QuotaUse>();

  constructor(quotas: QuotaLookup) {
    this.#quotas = quotas;
  }

  allows(one: PartOfRun, charge: ResourceVector): boolean {
    const planned = this.#byNamespace.get(quotaNamespaceOf(one.run));
    return explainQuotaWait(this.#quotas, one, charge, planned) === null;
  }

  add(one: PartOfRun, charge: ResourceVector): void {
    const namespace = quotaNamespaceOf(one.run);
    const before = this.#byNamespace.get(namespace) ?? NO_USE;
    this.#byNamespace.set(namespace, addUse(before, useOfPart(one, charge)));
  }
}
