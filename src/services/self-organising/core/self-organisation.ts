/**
 * What a self-organising service needs for its users: other instances for them, one instance more,
 * or one less (ADR 0047; VineIO, section 3.1.2 and table 3.1). It follows what nodes report of the
 * users and of their machines.
 *
 * Invariants:
 *  - self-organising/at-most-max: The instances that the service may run are never more than `max`.
 *    A cluster counts with all copies that it may run, also while it is cut off. Only a successor
 *    may run beside the instance that it replaces.
 *  - self-organising/at-least-min: Idleness leaves at least `min` instances.
 *  - self-organising/no-bounce-back: Users never go back to the instance that could not serve them,
 *    for `NOT_BACK_MS`. A parent never sends them back to the child that has reported them. So the
 *    search for a better instance ends.
 */

import { minBy } from '../../../core/base/collections/min-by.ts';
import { distanceKm } from '../../../core/capacity/geo.ts';
import type {
  InstanceUsage,
  SelfOrganising,
  UsersOfNetwork,
} from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import {
  type Addition,
  type InstanceRecord,
  NOT_BACK_MS,
  type UserMove,
} from '../../../core/orchestrator/state/records.ts';
import { activeAssignments, selfOrganisingRules } from '../../reconcile/core/assignments.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { isAdditionPaused } from './additions.ts';
import { isRetryPaused, isUnderWay, judgeMove, latestMoves } from './arrivals.ts';
import {
  findBetterDestination,
  type LocatedDestination,
  nearerRadiusKm,
  searchRadiusKm,
} from './better-destination.ts';
import {
  type DestinationWithCapacity,
  destinationsInGrid,
  destinationsOf,
  positionOfInstance,
} from './destinations.ts';
import { groupUsers, type UserGroup } from './groups.ts';
import { adjustShares, canAddCopies, confirmShares, countFree, takeBackCopies } from './shares.ts';
import type { UserContext } from './user-context.ts';

/** The same users move at most once in this time. */
const MOVE_PAUSE_MS = 120_000;
/** An overloaded instance sheds one group of users per this interval. */
const RELIEF_PAUSE_MS = 15_000;
/** An instance that has not become ready within this time no longer blocks further additions. */
const START_MAX_MS = 300_000;

interface InstanceWithUsers {
  readonly instance: InstanceRecord;
  readonly usage: InstanceUsage;
  readonly position: Position;
}

type MeasuredDestination = DestinationWithCapacity & LocatedDestination;

export function organiseForUsers(plan: ServicePlan): void {
  const rules = selfOrganisingRules(plan.service, plan.assignment);
  if (!rules) {
    plan.context.users.noteUnserved(plan.service.key, null, plan.assignment?.id);
    return;
  }
  confirmShares(plan);
  adjustShares(plan, rules);
  new UserPlan(plan, rules).decide();
}

/** The decisions about the users of one service in one round. */
class UserPlan {
  readonly #plan: ServicePlan;
  readonly #rules: SelfOrganising;
  readonly #users: UserContext;
  readonly #nowMs: number;
  /** The users for whom no better instance was found, keyed by network. */
  readonly #unserved = new Map<string, UsersOfNetwork>();
  /** The networks whose users move in this round. */
  readonly #movedNow = new Set<string>();
  /** The networks for which nothing is done for now, because their last move has failed. */
  readonly #paused = new Set<string>();
  /** The instances whose new users still have time to arrive. */
  readonly #awaiting = new Set<string>();
  #destinations: readonly DestinationWithCapacity[] | null = null;
  #targetsOfOthers: ReadonlySet<string> | null = null;
  #moves: ReadonlyMap<string, readonly UserMove[]> | null = null;
  #hasAdded = false;
  #hasNeeds = false;

  constructor(plan: ServicePlan, rules: SelfOrganising) {
    this.#plan = plan;
    this.#rules = rules;
    this.#users = plan.context.users;
    this.#nowMs = plan.context.nowMs;
  }

  decide(): void {
    const { context, kept, service } = this.#plan;
    this.#settleMoves();
    this.#dropRefusedAdditions();
    for (const instance of kept) {
      if (!this.#plan.isHere(instance) || !this.#plan.isReady(instance)) continue;
      const usage = context.observations.reportOf(instance)?.usage;
      if (!usage) continue;
      this.#hasNeeds ||=
        usage.isIdle || usage.overload !== undefined || usage.users.some(({ isSlow }) => isSlow);
      if (usage.isIdle && !this.#awaiting.has(instance.id)) this.#endIdle(instance);
      if (usage.users.length === 0 && usage.overload === undefined) continue;
      const position = positionOfInstance(instance, context.observations);
      // Skip instances without a position, because distances to them cannot be computed.
      if (position) this.#serveUsers({ instance, usage, position });
    }
    this.#users.noteUnserved(
      service.key,
      this.#hasNeeds ? { users: [...this.#unserved.values()], max: this.#rules.max } : null,
      this.#plan.assignment?.id,
    );
  }

  #settleMoves(): void {
    const { context, decisions, service } = this.#plan;
    for (const failed of service.failedMoves ?? [])
      if (isRetryPaused(failed, this.#nowMs)) this.#paused.add(failed.network);
    const settled = new Map<string, string[]>();
    for (const move of latestMoves(service).values()) {
      const { from, network, to } = move;
      if (isUnderWay(move, context)) this.#awaiting.add(to);
      const verdict = judgeMove(move, context);
      if (!verdict) continue;
      if (verdict.outcome === 'failed' && !verdict.isPartial) this.#paused.add(network);
      const key = JSON.stringify([from, to, verdict]);
      const networks = settled.get(key) ?? [];
      if (networks.push(network) > 1) continue;
      settled.set(key, networks);
      decisions.push({ do: 'settleMoves', service: service.key, networks, from, to, verdict });
    }
    // The service has to be reconciled again when the time to arrive is over.
    this.#hasNeeds ||= this.#awaiting.size > 0;
  }

  /**
   * Gives up additions that no child accepts, because users would wait for them instead of moving.
   * Summaries do not list used ports, so a cluster may look suitable and still refuse.
   */
  #dropRefusedAdditions(): void {
    const { context, decisions, group, kept, mayPlaceMore, stopped } = this.#plan;
    if (!mayPlaceMore || context.isAwaitingScores()) return;
    if (group.replicas <= this.#rules.min || stopped.size > 0) return;
    const refused = kept.find(
      ({ addition, child, id, replaces }) =>
        child === null &&
        replaces === null &&
        addition !== undefined &&
        addition.cause !== 'demand' &&
        !decisions.some((one) => one.do === 'place' && one.instance === id),
    );
    // Stopping it as idle also lowers the number of instances again.
    if (refused) this.#plan.stop(refused, 'idle');
  }

  /**
   * Stops idle instances one at a time, because the others may get the stopped one's users
   * (self-organising/at-least-min).
   */
  #endIdle(instance: InstanceRecord): void {
    const { group, kept, stopped, successors } = this.#plan;
    const isChanging = successors.size > 0 || kept.some((one) => !this.#plan.isReady(one));
    if (group.replicas <= this.#rules.min || isChanging || stopped.size > 0) return;
    this.#plan.withdraw(instance, 'idle');
  }

  #serveUsers(from: InstanceWithUsers): void {
    const { position, instance, usage } = from;
    const users = usage.users.filter((one) => this.#needsDecision(one, instance));
    // These users were moved here and are still slow. The parent may know a better instance.
    const stillSlow = usage.users.filter(
      (one) => one.isSlow && !users.includes(one) && this.#lastMove(one)?.to === instance.id,
    );
    this.#noteUnserved(stillSlow);
    const slow = users.filter(({ isSlow }) => isSlow);
    for (const group of groupUsers(slow, this.#users.positionOf, position))
      this.#serveFaster(from, group);
    // Only relieve an overloaded instance that has users who can move, because another instance
    // would not help otherwise. If slow users were handled above, no more are moved now.
    if (usage.overload && usage.users.some(({ network }) => !this.#paused.has(network)))
      this.#relieve(from, slow.length > 0 ? [] : users);
  }

  #needsDecision(users: UsersOfNetwork, { id }: InstanceRecord): boolean {
    // Two instances can report the same network.
    if (this.#movedNow.has(users.network) || this.#paused.has(users.network)) return false;
    const move = this.#lastMove(users);
    if (!move || !this.#isAvailable(move.to)) return true;
    // Users who were moved away use the new address for their next connection.
    return move.to === id && !this.#isWithin(MOVE_PAUSE_MS, move.atMs);
  }

  #serveFaster(from: InstanceWithUsers, group: UserGroup): void {
    const present = nearestTo(group.position, from);
    const destination = findBetterDestination(
      group,
      present,
      this.#destinationsFor(from.instance, group),
    );
    if (destination && this.#addNearer(from, group, present, destination)) return;
    if (destination) {
      const limitMs = this.#rules.latency ?? 0;
      this.#move(
        from,
        group,
        destination,
        `${Math.round(group.latencyMs)} ms, limit ${limitMs} ms`,
      );
      return;
    }
    const withinKm = searchRadiusKm(group, present);
    if (!this.#add({ cause: 'latency', near: group.position, withinKm }, from.instance))
      this.#noteUnserved(usersIn(group, from));
  }

  /**
   * Requests a new instance near the users if the best existing destination is not clearly nearer
   * to them. Returns whether they should wait for it.
   */
  #addNearer(
    { instance }: InstanceWithUsers,
    { position }: UserGroup,
    present: Position,
    destination: MeasuredDestination,
  ): boolean {
    const withinKm = nearerRadiusKm(position, present);
    const isNearer = distanceKm(position, destination.position) <= withinKm;
    if (withinKm <= 0 || isNearer || destination.measuredMs !== undefined) return false;
    return this.#add({ cause: 'latency', near: position, withinKm }, instance);
  }

  /**
   * Relieves an overloaded instance by adding another one nearby, and then moving its users away
   * one group at a time.
   */
  #relieve(from: InstanceWithUsers, users: readonly UsersOfNetwork[]): void {
    const { position, instance, usage } = from;
    if (this.#add({ cause: 'overload', near: position, withinKm: null }, instance)) return;
    const [group] = groupUsers(users, this.#users.positionOf, position);
    const hasJustMoved = this.#plan.service.moves?.some(
      (move) => move.from === instance.id && this.#isWithin(RELIEF_PAUSE_MS, move.atMs),
    );
    if (!group || hasJustMoved) return;
    const destination = minBy(this.#destinationsFor(instance, group), kmFrom(group.position));
    if (destination) this.#move(from, group, destination, `${instance.id} lacks ${usage.overload}`);
    else this.#noteUnserved(usersIn(group, from));
  }

  /**
   * Returns whether the users should wait for an instance, because one is added now or in the next
   * round, or was added too recently to have helped yet.
   */
  #add(addition: Addition, from: InstanceRecord): boolean {
    const { kept, mayPlaceMore, service } = this.#plan;
    const isAwaited = (instance: InstanceRecord) =>
      instance.addition !== undefined &&
      !this.#plan.isReady(instance) &&
      this.#isWithin(START_MAX_MS, instance.createdAtMs);
    if (!mayPlaceMore || this.#hasAdded || kept.some(isAwaited)) return true;
    if (isAdditionPaused(service, addition, this.#nowMs)) return false;
    if (countFree(this.#plan, this.#rules) <= 0) {
      if (canAddCopies(this.#plan, from)) return true;
      if (!this.#plan.endWaiting('surplus')) takeBackCopies(this.#plan);
      return false;
    }
    this.#hasAdded = this.#plan.add(addition, from.child);
    return this.#hasAdded;
  }

  #move(
    { instance }: InstanceWithUsers,
    group: UserGroup,
    to: DestinationWithCapacity,
    why: string,
  ): void {
    const { networks } = group;
    for (const network of networks) this.#movedNow.add(network);
    this.#plan.decisions.push({
      do: 'moveUsers',
      service: this.#plan.service.key,
      networks,
      from: instance.id,
      to: to.instance,
      why,
    });
  }

  /** The destinations to which the users may move (self-organising/no-bounce-back). */
  #destinationsFor(
    { id }: InstanceRecord,
    { networks }: UserGroup,
  ): readonly MeasuredDestination[] {
    const excluded = new Set([id]);
    for (const { atMs, from } of this.#movesOf(networks))
      if (this.#isWithin(NOT_BACK_MS, atMs)) excluded.add(from);
    return this.#allDestinations().flatMap((destination) => {
      const { hasCapacity, instance, position } = destination;
      if (!hasCapacity || !position || excluded.has(instance)) return [];
      return { ...destination, position, measuredMs: this.#measuredMs(instance, networks) };
    });
  }

  #allDestinations(): readonly DestinationWithCapacity[] {
    const { assignment, kept } = this.#plan;
    this.#destinations ??= this.#findDestinations(kept, assignment?.id);
    return this.#destinations;
  }

  /**
   * Whether the target of a move still exists. In a cluster, all assignments of a service share its
   * moves, so the destinations of each one count. Otherwise, two assignments that report the same
   * network would override each other's moves without end.
   */
  #isAvailable(target: string): boolean {
    const { assignment, context, service } = this.#plan;
    const findOthers = () =>
      activeAssignments(service).flatMap(({ id }) => {
        if (id === assignment?.id) return [];
        const instances = context.state.instancesOfAssignment(id);
        const kept = instances.filter(({ leaving, lost }) => leaving === null && !lost);
        return this.#findDestinations(kept, id);
      });
    if (this.#allDestinations().some(({ instance }) => instance === target)) return true;
    this.#targetsOfOthers ??= new Set(findOthers().map(({ instance }) => instance));
    return this.#targetsOfOthers.has(target);
  }

  #findDestinations(
    kept: readonly InstanceRecord[],
    assignment: string | undefined,
  ): readonly DestinationWithCapacity[] {
    const { context } = this.#plan;
    return [
      ...kept
        .filter((instance) => this.#plan.isHere(instance) && !this.#plan.isDraining(instance))
        .flatMap((instance) =>
          destinationsOf(instance, context.state.specOf(instance), context.observations),
        ),
      // Only consider sibling clusters while the parent is disconnected. Otherwise, the parent
      // decides which users go to another cluster (self-organising/no-bounce-back).
      ...(context.isParentConnected ? [] : destinationsInGrid(this.#users.siblingsOf(assignment))),
    ];
  }

  /**
   * Returns the measured round trip between the instance and these networks, for services with
   * `distance: measured`.
   */
  #measuredMs(id: string, networks: readonly string[]): number | undefined {
    if (this.#rules.distance !== 'measured') return undefined;
    const { observations, state } = this.#plan.context;
    const instance = state.instances.get(id);
    const users = (instance && observations.reportOf(instance)?.usage?.users) ?? [];
    const measured = users.flatMap(({ latencyMs, network }) =>
      networks.includes(network) ? latencyMs : [],
    );
    return measured.length > 0 ? Math.min(...measured) : undefined;
  }

  #lastMove({ network }: UsersOfNetwork): UserMove | undefined {
    return this.#movesOf([network]).at(-1);
  }

  /** The moves of each network, oldest first. */
  #movesOf(networks: readonly string[]): readonly UserMove[] {
    this.#moves ??= byNetwork(this.#plan.service.moves ?? []);
    const moves = this.#moves;
    return networks.flatMap((network) => moves.get(network) ?? []);
  }

  /**
   * Whether `atMs` is within `ms` of now. A time far in the future, left from before the clock was
   * set back, does not count.
   */
  #isWithin(ms: number, atMs: number): boolean {
    return Math.abs(this.#nowMs - atMs) < ms;
  }

  /**
   * Records users for whom no better instance was found. If two instances report the same network,
   * the report with more users wins.
   */
  #noteUnserved(users: readonly UsersOfNetwork[]): void {
    for (const one of users)
      if (one.users > (this.#unserved.get(one.network)?.users ?? 0))
        this.#unserved.set(one.network, one);
  }
}

function usersIn({ networks }: UserGroup, { usage }: InstanceWithUsers): readonly UsersOfNetwork[] {
  return usage.users.filter(({ network }) => networks.includes(network));
}

function byNetwork(moves: readonly UserMove[]): ReadonlyMap<string, readonly UserMove[]> {
  const grouped = new Map<string, UserMove[]>();
  for (const move of moves) {
    const others = grouped.get(move.network);
    if (others) others.push(move);
    else grouped.set(move.network, [move]);
  }
  return grouped;
}

function kmFrom(position: Position): (destination: { readonly position: Position }) => number {
  return (destination) => distanceKm(position, destination.position);
}

/**
 * Returns the position from which the group is currently served. For a cluster, that is the copy
 * nearest to the group.
 */
function nearestTo(group: Position, { position, usage }: InstanceWithUsers): Position {
  const positions = usage.grid?.cells.map(({ best }) => best.position) ?? [];
  return minBy(positions, (one) => distanceKm(group, one)) ?? position;
}
