/**
 * The guards that this node lacks, and the services that may run here nevertheless.
 *
 *  - guards/earlier-use-continues: A service that has relied on a guard of this node may run,
 *    restart and be updated here after the guard is lost, and the node reports a warning meanwhile.
 *    While the guard is lacking, no service gains that right. A program that comes to need it as it
 *    runs, because a developer has applied an administrator's container unchanged, may restart but
 *    not change.
 */

import { isEqual } from '../base/equal.ts';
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
import { describeProgram } from '../model/spec/spec-change.ts';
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
    const usesOf = (one: Assignment) =>
      GUARDS.filter((guard) => GUARD_RULES[guard].isNeededBy({ ...one.spec, confined: true })).map(
        (guard) => useOf(guard, one),
      );
    const admitted = assignments.filter(({ id }) => !refused.some((other) => other.id === id));
    for (const use of guardUses ?? admitted.flatMap(usesOf)) this.#uses.set(keyOf(use), use);
  }

  /** Records the guards that the running programs need. Returns whether a use is new. */
  follow(): boolean {
    const { lacking } = this;
    if (lacking === null) return false;
    const found = new Map<string, GuardUse>();
    for (const guard of GUARDS)
      for (const { assignment, isOutdated, isProcessRunning } of this.#instances.values()) {
        const { service, spec } = assignment;
        if (!isProcessRunning || isOutdated || !GUARD_RULES[guard].isNeededBy(spec)) continue;
        const use = useOf(guard, assignment);
        const known = this.#uses.get(keyOf(use));
        if (known && known.program === undefined) continue;
        if (lacking[guard] === undefined) found.set(keyOf(use), use);
        else found.set(keyOf(use), { ...use, program: describeProgram(service, spec) });
      }
    const added = [...found].filter(([key, use]) => !isEqual(use, this.#uses.get(key)));
    for (const [key, use] of added) this.#uses.set(key, use);
    return added.length > 0;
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

  isExempt(guard: GuardName, instance: InstanceName, spec: PlainSpec): boolean {
    const use = this.#uses.get(keyOf(useOf(guard, instance)));
    if (use?.program === undefined) return use !== undefined;
    return use.program === describeProgram(use.service, spec);
  }

  /** Why the program may not start here, or null. A task has no `instance`, and is never exempt. */
  findLack(spec: PlainSpec, instance?: InstanceName): string | null {
    for (const guard of GUARDS) {
      const remedy = this.lacking?.[guard];
      if (remedy === undefined || !GUARD_RULES[guard].isNeededBy(spec)) continue;
      if (!instance || !this.isExempt(guard, instance, spec))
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
}

function useOf(guard: GuardName, { id, service }: InstanceName): GuardUse {
  return { guard, level: levelOf(id), service };
}

function keyOf({ guard, level, service }: GuardUse): string {
  return `${guard} ${level} ${service}`;
}
