/** Lists what accepting a restore would change, and builds the request that accepts it. */

import { keyIdOf } from '../../../core/model/messages/membership.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { type ChildComparison, compareChild } from './differences.ts';
import { HeldChildren } from './held-children.ts';
import type { RestoreAcceptance } from './requests.ts';
import type { HeldMember, RestoreReview } from './schema.ts';
import { recoveryOf } from './state.ts';

export interface ReviewResult {
  readonly view: RestoreReview;
  /** Null if no member can be accepted. */
  readonly acceptance: RestoreAcceptance | null;
}

export function heldMembersOf({ children }: OrchestratorState): ChildState[] {
  return [...children.values()].filter(({ record }) => record.isHeld);
}

export class RestoreReviewer {
  readonly #context: OrchestratorContext;
  readonly #held: HeldChildren;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#held = context.local(HeldChildren);
  }

  /** Without `names`, includes every member that has reported and does not seem to be removed. */
  review(names: readonly string[] = []): ReviewResult {
    const context = this.#context;
    const { state } = context;
    const held = heldMembersOf(state);
    const comparisons = new Map<string, ChildComparison>();
    const revoked = this.#revocationsFrom(held);
    for (const member of held) {
      const inventory = this.#held.inventoryOf(member);
      if (!inventory) continue;
      comparisons.set(member.record.name, compareChild({ context, member, inventory }));
    }
    const refused = this.#held.unknownMembers;
    const unknownMembers = refused.filter((one) => !revoked.has(keyIdOf(one)));
    const members = held.flatMap(({ record }): HeldMember[] => {
      const { kind, name, publicKeyFingerprint } = record;
      if (names.length > 0 && !names.includes(name)) return [];
      const isReplaced = unknownMembers.some((one) => one.name === name);
      const removal = describeRemoval(revoked.get(keyIdOf(record)), isReplaced);
      const differences = comparisons.get(name)?.differences ?? null;
      const isIncluded = differences !== null && (removal === null || names.length > 0);
      return [{ name, kind, publicKeyFingerprint, differences, removal, isIncluded }];
    });
    const included = members.filter(({ isIncluded }) => isIncluded);
    const confirmed = this.#revocationsFrom(
      held.filter(({ record }) => included.some(({ name }) => name === record.name)),
    );
    const tokens = [...state.tokens.keys()].filter((id) => confirmed.has(id));
    const differences = [
      ...findAcceptedRemovals(state, revoked),
      ...(held.length > 0 ? compareCounts(state, comparisons) : []),
      ...tokens.map(
        (id) => `token ${id} is revoked again: ${confirmed.get(id)} reports its revocation`,
      ),
    ];
    const backupAtMs = recoveryOf(state).restore?.backupAtMs ?? null;
    const code = state.hash(JSON.stringify([state.epoch, included, differences])).slice(0, 10);
    const acceptance: RestoreAcceptance = {
      type: 'acceptRestore',
      members: included.map(({ name, publicKeyFingerprint }) => ({
        name,
        publicKeyFingerprint,
        kept: comparisons.get(name)?.kept ?? [],
      })),
      proven: findProven(comparisons),
      tokens,
      removals: [...confirmed].filter(([id]) => !state.revocations.includes(id)),
    };
    const view = { backupAtMs, members, unknownMembers, differences, code };
    return { view, acceptance: included.length > 0 ? acceptance : null };
  }

  /** What these members and the accepted ones have reported as revoked, each with one witness. */
  #revocationsFrom(members: readonly ChildState[]): Map<string, string> {
    const revoked = new Map(recoveryOf(this.#context.state).restore?.removals);
    for (const member of members)
      for (const id of this.#held.inventoryOf(member)?.revocations ?? [])
        if (!revoked.has(id)) revoked.set(id, member.record.name);
    return revoked;
  }
}

function describeRemoval(witness: string | undefined, isReplaced: boolean): string | null {
  if (witness !== undefined) return `${witness} reports that it was removed after the backup`;
  return isReplaced ? 'another machine has a certificate for its name' : null;
}

/** The only witness of a removal may connect after the removed member has been accepted. */
function findAcceptedRemovals(
  state: OrchestratorState,
  revoked: ReadonlyMap<string, string>,
): string[] {
  return [...state.children.values()].flatMap(({ record }) => {
    const removal = record.isHeld ? null : describeRemoval(revoked.get(keyIdOf(record)), false);
    return removal === null ? [] : `${record.name} is already accepted, although ${removal}`;
  });
}

/** The versions that every reporting member already runs. */
function findProven(
  comparisons: ReadonlyMap<string, ChildComparison>,
): RestoreAcceptance['proven'] {
  const all = [...comparisons.values()].flatMap(({ kept }) => kept);
  const proven = new Map(all.map(({ generation, service }) => [service, generation]));
  for (const { isCurrent, service } of all) if (!isCurrent) proven.delete(service);
  return [...proven];
}

/** Finds the services that may run on any member, and have too few or too many instances. */
function compareCounts(
  state: OrchestratorState,
  comparisons: ReadonlyMap<string, ChildComparison>,
): string[] {
  const places = new Map<string, string[]>();
  for (const [child, { kept }] of comparisons)
    for (const { service } of kept)
      if (!places.get(service)?.push(child)) places.set(service, [child]);
  const isNode = (child: string) => state.children.get(child)?.record.kind === 'node';
  const hasNodes = [...state.children.keys()].some(isNode);
  return [...state.services.values()].flatMap((service) => {
    const spec = wantedSpec(service);
    if (service.deleting || isAbsent(spec)) return [];
    const accepted = state
      .instancesOf(service.key)
      .flatMap(({ child, leaving }) =>
        child === null || leaving !== null || state.children.get(child)?.record.isHeld ? [] : child,
      );
    const all = [...accepted, ...(places.get(service.key) ?? [])];
    const subject = `service ${service.service}`;
    if (spec.replicas === 'per-site' && hasNodes && !all.some(isNode))
      return `${subject} starts on a node of ${state.name}, if its placement selects one`;
    if (isForEachPlace(spec) || all.length === service.replicas) return [];
    return `${subject} is scaled from ${all.length} to ${service.replicas}, not counting offline members`;
  });
}
