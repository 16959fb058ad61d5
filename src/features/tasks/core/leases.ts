/** The parts leased to each child, and the resources that they need in total. */

import { must } from '../../../core/base/assert.ts';
import { addUse, NO_USE } from '../../../core/capacity/quota-use.ts';
import { add, subtract, ZERO } from '../../../core/capacity/vectors.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';
import type { QuotaUse } from '../../../core/model/quota.ts';
import { attemptId, type PartOfRun } from './records.ts';
import { quotaNamespaceOf, useOfPart } from './task-quotas.ts';
import type { TaskDemand } from './waiting-parts.ts';

export interface ChildLeases {
  /** Keyed by attempt id. */
  readonly parts: Map<string, PartOfRun>;
  need: ResourceVector;
}

const NONE: ChildLeases = { parts: new Map(), need: ZERO };

export class Leases {
  readonly #byChild = new Map<string, ChildLeases>();
  readonly #byNamespace = new Map<string | null, QuotaUse>();

  /** The children that hold at least one lease. */
  get children(): string[] {
    return [...this.#byChild.keys()];
  }

  of(child: string): ChildLeases {
    return this.#byChild.get(child) ?? NONE;
  }

  useOf(namespace: string | null): QuotaUse {
    return this.#byNamespace.get(namespace) ?? NO_USE;
  }

  /** Records the part as leased to `one.part.child`. */
  add(one: PartOfRun, { charge, need }: TaskDemand): void {
    const child = must(one.part.child, 'a child');
    const leases = this.#byChild.get(child) ?? { parts: new Map(), need: ZERO };
    this.#byChild.set(child, leases);
    leases.parts.set(attemptId(one), one);
    leases.need = add(leases.need, need);
    this.#count(one, charge, 1);
  }

  remove(one: PartOfRun, { charge, need }: TaskDemand): void {
    const child = must(one.part.child, 'a child');
    const leases = this.of(child);
    leases.parts.delete(attemptId(one));
    leases.need = subtract(leases.need, need);
    if (leases.parts.size === 0) this.#byChild.delete(child);
    this.#count(one, charge, -1);
  }

  clear(): void {
    this.#byChild.clear();
    this.#byNamespace.clear();
  }

  #count(one: PartOfRun, charge: ResourceVector, sign: 1 | -1): void {
    // An offline site must not use up the quota that the other sites need.
    if (one.part.wait) return;
    const namespace = quotaNamespaceOf(one.run);
    const use = addUse(this.useOf(namespace), useOfPart(one, charge), sign);
    if (use.tasks === 0) this.#byNamespace.delete(namespace);
    else this.#byNamespace.set(namespace, use);
  }
}
