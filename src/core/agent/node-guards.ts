/**
 * The guards that this node lacks, and the services that may run here nevertheless.
 *
 *  - guards/earlier-use-continues: A service that has relied on a guard of this node may run,
 *    restart and be updated here after the guard is lost, and the node reports a warning meanwhile.
 *    While the guard is lacking, only a program that comes to need it as it runs gains that right,
 *    as when a developer applies an administrator's container unchanged.
 */

import { levelOf } from '../base/ids.ts';
import { limits } from '../base/limits/limits.ts';
import {
  GUARD_RULES,
  GUARDS,
  type GuardName,
  hashOfService,
  type LackingGuards,
} from '../capacity/guards.ts';
import { describeLack } from '../model/conditions.ts';
import type { Assignment } from '../model/messages/messages.ts';
import type { GuardLack } from '../model/messages/summary.ts';
import type { PlainSpec } from '../model/spec/service.ts';
import type { InstanceOnNode } from './instance-on-node.ts';
import type { GuardUse, StoredAssignments } from './stored-assignments.ts';

type InstanceName = Pick<Assignment, 'id' | 'service'>;

export class NodeGuards {
  /** Null until the node has checked them. */
  lacking: LackingGuards | null = null;
  readonly #instances: ReadonlyMap<string, InstanceOnNode>;
  readonly #uses = new Map<string, GuardUse>();

  constructor(instances: ReadonlyMap<string, InstanceOnNode>) {
    this.#instances = instances;
  }

  get stored(): readonly GuardUse[] {
    return [...this.#uses.values()];
  }

  /**
   * Without a record, as after an upgrade or the repair of a damaged file, the assignments are the
   * record. Any of their containers may be a developer's, because 0.1.0 did not note the sender.
   */
  restore({ assignments, guardUses, refused }: StoredAssignments): void {
    for (const use of guardUses ?? []) this.#uses.set(keyOf(use), use);
    if (guardUses) return;
    for (const one of assignments.filter(({ id }) => !refused.some((other) => other.id === id)))
      for (const guard of GUARDS)
        if (GUARD_RULES[guard].isNeededBy({ ...one.spec, confined: true })) this.#add(guard, one);
  }

  /** Records the guards that the running programs need. Returns whether a use is new. */
  follow(): boolean {
    let hasAdded = false;
    for (const guard of this.lacking === null ? [] : GUARDS)
      for (const { assignment, isOutdated, isProcessRunning } of this.#instances.values())
        if (isProcessRunning && !isOutdated && GUARD_RULES[guard].isNeededBy(assignment.spec))
          hasAdded = this.#add(guard, assignment) || hasAdded;
    return hasAdded;
  }

  /** Forgets the services that have left, unless they could not return. */
  prune(): void {
    const { lacking } = this;
    if (lacking === null || this.#uses.size === 0) return;
    const present = new Set(
      [...this.#instances.values()].flatMap(({ assignment }) =>
        GUARDS.map((guard) => keyOf(useOf(guard, assignment))),
      ),
    );
    for (const [key, { guard }] of this.#uses)
      if (lacking[guard] === undefined && !present.has(key)) this.#uses.delete(key);
  }

  isExempt(guard: GuardName, instance: InstanceName): boolean {
    return this.#uses.has(keyOf(useOf(guard, instance)));
  }

  /** Why the program may not start here, or null. A task has no `instance`, and is never exempt. */
  findLack(spec: PlainSpec, instance?: InstanceName): string | null {
    for (const guard of GUARDS) {
      const remedy = this.lacking?.[guard];
      if (remedy === undefined || !GUARD_RULES[guard].isNeededBy(spec)) continue;
      if (!instance || !this.isExempt(guard, instance))
        return `the node ${describeLack({ guard, remedy })}`;
    }
    return null;
  }

  /** The warning for a node that runs a program without a guard which it needs. */
  describeUnguarded(): string | null {
    if (!GUARDS.some((guard) => this.lacking?.[guard] !== undefined)) return null;
    for (const { assignment, isWanted, refusal } of this.#instances.values()) {
      const lack = isWanted && refusal === null ? this.findLack(assignment.spec) : null;
      if (lack !== null) return lack;
    }
    return null;
  }

  report(): GuardLack[] {
    return GUARDS.flatMap((guard) => {
      const remedy = this.lacking?.[guard];
      if (remedy === undefined) return [];
      const hashes = this.stored.flatMap((use) =>
        use.guard === guard ? hashOfService(use.service) : [],
      );
      const exempt =
        hashes.length > limits.summaryExemptions
          ? null
          : [...new Set(hashes)].sort((a, b) => a - b);
      return { guard, remedy: remedy.slice(0, limits.conditionLength), exempt };
    });
  }

  #add(guard: GuardName, instance: InstanceName): boolean {
    if (this.isExempt(guard, instance)) return false;
    const use = useOf(guard, instance);
    this.#uses.set(keyOf(use), use);
    return true;
  }
}

function useOf(guard: GuardName, { id, service }: InstanceName): GuardUse {
  return { guard, level: levelOf(id), service };
}

function keyOf({ guard, level, service }: GuardUse): string {
  return `${guard} ${level} ${service}`;
}
