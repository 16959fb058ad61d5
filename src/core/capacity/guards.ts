/**
 * Guards are what a node enforces for a program: it closes ports, and confines containers. A spec
 * needs some guards, and a node reports those that it lacks (ADR 0039).
 *
 *  - guards/lack-is-unsuitable: A program does not start on a node that lacks a guard which it
 *    needs, unless guards/earlier-use-continues applies.
 */

import { textHash } from '../base/text-hash.ts';
import { isRestricted } from '../model/spec/fields.ts';
import type { PlainSpec, ServiceSpec } from '../model/spec/service.ts';
import { patchedSpecsOf } from '../model/spec/site-table-schema.ts';
import type { Variant } from '../model/spec/variant-schema.ts';
import { plainSpecsOf } from '../model/spec/variants.ts';

export const GUARDS = ['ports', 'containers'] as const;
export type GuardName = (typeof GUARDS)[number];

/** For each guard that a node lacks, what to do there, such as `install nftables`. */
export type LackingGuards = Readonly<Partial<Record<GuardName, string>>>;

interface GuardRule {
  /** What a node must have, for messages that are about no particular node. */
  readonly requirement: string;
  readonly isNeededBy: (spec: PlainSpec) => boolean;
}

export const GUARD_RULES: Readonly<Record<GuardName, GuardRule>> = {
  ports: {
    requirement: 'root and nftables',
    isNeededBy: ({ ports }) => ports.some(isRestricted),
  },
  containers: {
    requirement: 'runc 1.3.3 or the built-in backend, Linux 5.10 and util-linux 2.36.1',
    isNeededBy: ({ confined, runtime }) => confined === true && runtime === 'container',
  },
};

export interface GuardNeed {
  readonly guard: GuardName;
  /** The variants that run without the guard. */
  readonly alternatives: readonly Variant[];
}

/** The guards that the spec needs at all of its sites. Each site checks its own spec again. */
export function guardNeedsOf(spec: ServiceSpec): GuardNeed[] {
  return GUARDS.flatMap((guard) => {
    const { isNeededBy } = GUARD_RULES[guard];
    const needs = plainSpecsOf(spec).map(isNeededBy);
    if (!needs.includes(true)) return [];
    if (spec.runtime === undefined)
      return { guard, alternatives: spec.variants.filter((_, at) => !needs[at]) };
    return patchedSpecsOf(spec).flatMap(plainSpecsOf).every(isNeededBy)
      ? { guard, alternatives: [] }
      : [];
  });
}

/**
 * Stands for a service in a summary, which all teams can read. A collision only causes an attempt,
 * because the node compares the names.
 */
export function hashOfService(name: string): number {
  return textHash([name]);
}
