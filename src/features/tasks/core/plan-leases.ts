/**
 * Assigns waiting parts, in rank order, to children with enough free capacity. A part that fits
 * nowhere lets smaller ones pass. Ranks only count within a namespace.
 */

import { must } from '../../../core/base/assert.ts';
import { add, fits, loadOf, subtract, ZERO } from '../../../core/capacity/vectors.ts';
import type { GuardLack, SummaryGroup } from '../../../core/model/messages/summary.ts';
import { type ResourceVector, UNCLEAR } from '../../../core/model/messages/summary.ts';
import {
  isConfirmedFor,
  type LabelledChild,
  mayMatch,
} from '../../../core/orchestrator/children/child-labels.ts';
import { admits, type Dedication } from '../../../core/placement/dedication.ts';
import { isFaultyFor } from '../../../services/conditions/core/steering.ts';
import { FairShareQueue, type PartLine } from './fair-share.ts';
import { taskLimits } from './limits.ts';
import { attemptId, OWN_NODES } from './records.ts';
import type { TaskStep } from './steps.ts';
import type { TaskUses } from './task-networks.ts';
import type { TaskQueue } from './task-queue.ts';
import { PlannedUse, type QuotaLookup } from './task-quotas.ts';
import type { TaskDemand, WaitingPart } from './waiting-parts.ts';

export interface TaskChild extends LabelledChild {
  /** Whether the child is cordoned, in which case only parts that are bound to it may run there. */
  readonly isCordoned: boolean;
  readonly protocol: number;
  /**
   * How many parts the child may lease beyond its free resources, because it finishes parts
   * quickly.
   */
  readonly ahead: number;
  readonly dedication?: Dedication | undefined;
  readonly hasVolume: (volume: string) => boolean;
  readonly reaches: (uses: TaskUses) => boolean;
}

/** Once a part has waited this long, smaller parts may no longer overtake it. */
const RESERVE_AFTER_MS = 60_000;
/**
 * After this many demand-to-child comparisons, a round only serves namespaces that have used fewer
 * than `taskComparisons`. This bounds its duration, and lets no namespace starve another.
 */
const COMPARISONS_MAX = 100_000;

/** A child's free capacity, minus what this round leases to it. */
interface FreeCapacity {
  readonly child: TaskChild;
  /** The child's total capacity for tasks. */
  readonly all: ResourceVector;
  free: ResourceVector;
  ahead: number;
  readonly attempts: string[];
}

/** Waiting parts with the same demand. */
interface Line extends PartLine {
  readonly rest: Iterator<WaitingPart>;
  /** The children that meet the demand and may have capacity. Null until determined. */
  rooms: FreeCapacity[] | null;
  /** The children that are full, but may be leased a part in advance. */
  readonly full: FreeCapacity[];
  /** The child whose turn it is. */
  turn: number;
}

interface LeaseOptions {
  readonly most: number;
  readonly nowMs: number;
  readonly quotas: QuotaLookup;
  /** The keys of the demands for which this round has not decided whether they have to wait. */
  readonly undecided?: ReadonlySet<string>;
}

/**
 * Plans which waiting parts to lease to which children. `before` holds the earlier steps of the
 * same round, which release the leases of finished attempts.
 */
export function planLeases(
  queue: TaskQueue,
  children: readonly TaskChild[],
  before: readonly TaskStep[],
  { most, nowMs, quotas, undecided }: LeaseOptions,
): TaskStep[] {
  const freed = freedBy(queue, before);
  const rooms = children.map((child) =>
    freeCapacityOf(queue, child, freed.get(child.name) ?? ZERO),
  );
  const byName = new Map(rooms.map((room) => [room.child.name, room]));
  const lines = new FairShareQueue(linesOf(queue), queue.leases);
  const planned = new PlannedUse(quotas);
  const byNamespace = new Map<string | null, number>();
  let comparisons = 0;
  let count = 0;
  for (let line = lines.pop(); line && count < most; line = lines.pop()) {
    if (!planned.allows(line.first, line.first.demand.charge)) continue;
    if (line.rooms === null) {
      const { key, namespace, place } = line.first.demand;
      // A part without a place only has to wait if no child could be leased it anyway.
      if (place !== undefined && undecided?.has(key)) continue;
      const own = byNamespace.get(namespace) ?? 0;
      if (comparisons >= COMPARISONS_MAX && own >= taskLimits.taskComparisons) continue;
      const cost = place ? 1 : rooms.length;
      comparisons += cost;
      byNamespace.set(namespace, own + cost);
      line.rooms = roomsFor(line.first.demand, rooms, byName);
    }
    if (!leaseFirst(line)) {
      // The remaining parts of this line do not fit either.
      if (nowMs - line.first.run.createdAtMs > RESERVE_AFTER_MS) reserveChild(line.first, byName);
      continue;
    }
    planned.add(line.first, line.first.demand.charge);
    lines.countLease(line);
    count += 1;
    const next = line.rest.next();
    if (next.done) continue;
    line.first = next.value;
    lines.push(line);
  }
  return rooms.flatMap(({ attempts, child }): TaskStep[] =>
    attempts.length > 0 ? [{ do: 'lease', child: child.name, attempts }] : [],
  );
}

function freedBy(
  queue: TaskQueue,
  steps: readonly TaskStep[],
): ReadonlyMap<string, ResourceVector> {
  const freed = new Map<string, ResourceVector>();
  for (const step of steps) {
    if (step.do !== 'record') continue;
    const { parts } = queue.leases.of(step.child);
    for (const { id } of step.reports) {
      const one = parts.get(id);
      if (one) freed.set(step.child, add(freed.get(step.child) ?? ZERO, queue.demandOf(one).need));
    }
  }
  return freed;
}

function freeCapacityOf(queue: TaskQueue, child: TaskChild, freed: ResourceVector): FreeCapacity {
  const { free, taskRoom = ZERO } = child.summary;
  const all = add(free, taskRoom);
  const { need, parts } = queue.leases.of(child.name);
  const leased = subtract(need, freed);
  // Estimates how many of the child's leased parts are still waiting for resources.
  const waiting = parts.size * (1 - 1 / Math.max(1, loadOf(leased, all)));
  const ahead = Math.max(0, child.ahead - waiting);
  return { child, all, free: subtract(all, leased), ahead, attempts: [] };
}

/**
 * Whether the child may be tried. A part waits for a faulty node, where it would use up its
 * attempts. A site still gets the parts that are bound to it, and holds them back itself.
 */
function isOpenTo(child: TaskChild, { place, refusedBy, runtime }: TaskDemand): boolean {
  if (refusedBy?.includes(child.name)) return false;
  return (child.kind === 'cluster' && child.name === place) || !isFaultyFor(child.summary, runtime);
}

function roomsFor(
  demand: TaskDemand,
  rooms: readonly FreeCapacity[],
  byName: ReadonlyMap<string, FreeCapacity>,
): FreeCapacity[] {
  const { place } = demand;
  const possible = place ? [byName.get(place) ?? []].flat() : rooms;
  const open = possible.filter(({ child }) => isOpenTo(child, demand));
  if (place) return open;
  return open.filter(
    ({ child }) =>
      !child.isCordoned &&
      (place !== OWN_NODES || child.kind === 'node') &&
      meetsDemand(child, demand),
  );
}

function linesOf(queue: TaskQueue): Line[] {
  const lines: Line[] = [];
  for (const heap of queue.waiting.heaps()) {
    const rest = heap.inOrder()[Symbol.iterator]();
    const first = rest.next();
    if (!first.done)
      lines.push({ at: -1, rest, first: first.value, rooms: null, full: [], turn: 0 });
  }
  return lines;
}

/** Leases the first part of the line to the next child that has capacity for it. */
function leaseFirst(line: Line): boolean {
  const { first, full, rooms } = line;
  const { need } = first.demand;
  while (rooms && rooms.length > 0) {
    const turn = line.turn % rooms.length;
    const room = must(rooms[turn], 'a room');
    if (fits(need, room.free)) {
      room.free = subtract(room.free, need);
      leaseTo(room, first);
      line.turn = turn + 1;
      return true;
    }
    rooms.splice(turn, 1);
    full.push(room);
    line.turn = turn;
  }
  const quick = full.find(({ ahead, all }) => ahead >= 1 && fits(need, all));
  if (!quick) return false;
  quick.ahead -= 1;
  leaseTo(quick, first);
  return true;
}

function leaseTo({ attempts }: FreeCapacity, part: WaitingPart): void {
  attempts.push(attemptId(part, part.part.attempt + 1));
}

/**
 * Reserves a child for a part that has waited too long, so that smaller parts cannot keep
 * overtaking it.
 */
function reserveChild({ demand }: WaitingPart, rooms: ReadonlyMap<string, FreeCapacity>): void {
  const possible = demand.place ? [rooms.get(demand.place) ?? []].flat() : [...rooms.values()];
  const able = possible.find(
    ({ all, child }) =>
      fits(demand.need, all) &&
      (!!demand.place || !child.isCordoned) &&
      isOpenTo(child, demand) &&
      meetsDemand(child, demand),
  );
  if (!able) return;
  able.free = ZERO;
  able.ahead = 0;
}

export function hasVolumesFor(child: TaskChild, { volumes }: TaskDemand): boolean {
  return volumes?.every(child.hasVolume) ?? true;
}

export function reachesUsesOf(child: TaskChild, { uses }: TaskDemand): boolean {
  return uses === undefined || child.reaches(uses);
}

export function meetsDemand(child: TaskChild, demand: TaskDemand): boolean {
  const { need, runtime, select, since } = demand;
  return (
    since <= child.protocol &&
    hasVolumesFor(child, demand) &&
    reachesUsesOf(child, demand) &&
    admits(child.dedication, demand.namespace) &&
    (!demand.isConfidential || isConfirmedFor(select, child)) &&
    child.summary.groups.some(
      (group) =>
        (group.runtimes.includes(runtime) || group.runtimes.includes(UNCLEAR)) &&
        !(group.lacksEngine && demand.enginePurpose) &&
        !findLackingGuard(group, demand) &&
        fits(need, group.largest) &&
        mayMatch(select, group, child),
    )
  );
}

export function findLackingGuard(
  { lacksGuards }: SummaryGroup,
  { guards }: TaskDemand,
): GuardLack | undefined {
  return guards && lacksGuards?.find(({ guard }) => guards.some((one) => one === guard));
}
