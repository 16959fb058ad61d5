/**
 * The runs of an orchestrator, as a part of its replicated state. Only steps.ts and requests of
 * clients change it, one entry of the log at a time.
 *
 * Invariants (`assertTasks` checks them in simulation):
 *  - tasks/one-result: Each part ends once, with one result. Only a late result replaces it.
 *  - tasks/late-result-counts: An attempt is never stopped because its child was offline, unless
 *    another child has taken over the part. Its result is recorded whenever it arrives.
 *  - tasks/one-state-per-part: A part that has not ended waits, is leased to exactly one child,
 *    pauses after a failure, is parked, or is held until other parts have succeeded.
 *  - tasks/unique-attempts: An attempt runs on one child, and its number is never used again.
 *  - tasks/no-lost-run: A run that was accepted ends, or still exists.
 *  - tasks/rolling-limit: With `rolling`, no more parts have begun at the same time. A cluster runs
 *    as many on its own nodes, so its part counts as all of them. A parked part does not count.
 */

import { assert, must } from '../../../core/base/assert.ts';
import { idPrefixOf } from '../../../core/base/namespaces.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { StatePart } from '../../../core/orchestrator/state/state.ts';
import { assertTasks } from './assert-tasks.ts';
import type { TaskChanges } from './changes.ts';
import { LargeResults } from './large-results.ts';
import { Leases } from './leases.ts';
import { taskLimits } from './limits.ts';
import { type QueueOrder, RANKS } from './orders.ts';
import {
  attemptId,
  countBegun,
  isOutstanding,
  isParked,
  OWN_NODES,
  type PartEnd,
  type PartOfRun,
  type PartRecord,
  parseAttemptId,
  queueOf,
  type RunPlaces,
  type TaskRun,
} from './records.ts';
import { type StoppedAttempt, StoppedRuns } from './stopped-runs.ts';
import type { TaskReport, TaskWork } from './task-messages.ts';
import { type StoredTrigger, TaskTriggers } from './triggers.ts';
import { demandOf, type TaskDemand, type WaitingPart, WaitingParts } from './waiting-parts.ts';
import { type StoredWorks, sizeOfVariables, type WorkRecord, Works } from './works.ts';

export interface NewRun {
  readonly id: string;
  readonly name: string;
  readonly work: TaskWork;
  readonly isDeclared?: true | undefined;
  readonly isOfParent?: true | undefined;
  readonly env?: TaskRun['env'];
  readonly series?: string | undefined;
  readonly trace?: TaskRun['trace'];
}

interface KeptAttempt {
  readonly id: string;
  /** The child that has the attempt, if its final result is still outstanding. */
  readonly overdue?: string | undefined;
  readonly revision?: number | undefined;
}

interface StoredTasks {
  readonly nextRun: number;
  readonly works: StoredWorks;
  readonly runs: readonly TaskRun[];
  readonly triggers: readonly StoredTrigger[];
  /** The ordering policy of each queue that does not use first in, first out. */
  readonly orders: readonly (readonly [string, QueueOrder])[];
  readonly stopped?: readonly (readonly [string, StoppedAttempt])[] | undefined;
}

/** The assumed duration of a task about which nothing is known. */
const UNKNOWN_MS = 60_000;

export class TaskQueue implements StatePart {
  readonly runs = new Map<string, TaskRun>();
  readonly triggers = new TaskTriggers();
  readonly stopped = new StoppedRuns();
  readonly #works = new Works();
  readonly #orders = new Map<string, QueueOrder>();
  nextRun = 1;

  // Indexes, which `restore` rebuilds.
  readonly leases = new Leases();
  readonly waiting = new WaitingParts();
  /** Parts that have a `wait` and no lease. */
  readonly parked = new WaitingParts();
  /** Ended parts whose result can still arrive. */
  readonly overdue = new Map<PartRecord, PartOfRun>();
  /** The parts in `waiting` and in `parked`. */
  readonly #waitingParts = new Map<PartRecord, WaitingPart>();
  /** Parts that are backing off after a failure. */
  readonly paused = new Map<PartRecord, PartOfRun>();
  /** Runs with one part per place whose parts have not been created yet. */
  readonly unplaced = new Set<TaskRun>();
  /** Finished runs, oldest first, excluding runs leased by the parent. */
  readonly #ended = new Set<TaskRun>();
  #largeResults = new LargeResults();
  #variablesBytes = 0;
  #openParts = 0;
  /** Reused, because a new iterator would scan the slots of all previously deleted entries. */
  #oldestEnded = this.#ended.values();
  /** The most recent run of each declared task. */
  readonly #lastRuns = new Map<string, TaskRun>();

  /** The number of unfinished runs. */
  get open(): number {
    return this.runs.size - this.#ended.size;
  }

  workOf(run: TaskRun): WorkRecord {
    return this.#works.get(run.work);
  }

  findWork(work: TaskWork): WorkRecord | undefined {
    return this.#works.find(work);
  }

  /** The size of the works and variables of all runs. */
  get storedBytes(): number {
    return this.#works.bytes + this.#variablesBytes;
  }

  /** The parts of all unfinished runs, whatever their state. */
  get openParts(): number {
    return this.#openParts;
  }

  works(): Iterable<WorkRecord> {
    return this.#works.all();
  }

  demandOf(one: PartOfRun): TaskDemand {
    return demandOf(one.run, this.workOf(one.run), one.part);
  }

  /**
   * Looks up the part that an attempt belongs to, even if the attempt is not the latest. Returns
   * null if the run no longer exists.
   */
  find(id: string): (PartOfRun & { readonly attempt: number }) | null {
    const parsed = parseAttemptId(id);
    if (!parsed) return null;
    const { attempt, index, runId } = parsed;
    const run = this.runs.get(runId);
    const part = run?.parts[index];
    return run && part ? { run, part, index, attempt } : null;
  }

  /** Returns the task's most recent run, or null if its result is no longer kept. */
  lastRunOf(task: string): TaskRun | null {
    const last = this.#lastRuns.get(task);
    return last && this.runs.get(last.id) === last ? last : null;
  }

  openRunsOf(task: string): TaskRun[] {
    return [...this.runs.values()].filter(
      ({ endedAtMs, isDeclared, name }) => isDeclared && name === task && endedAtMs === undefined,
    );
  }

  /** Generates an id for a run that starts without a client request. */
  newRunId(task: string): string {
    let number = this.nextRun;
    while (this.runs.has(`${idPrefixOf(task)}-${number}`)) number += 1;
    return `${idPrefixOf(task)}-${number}`;
  }

  add(added: NewRun, atMs: number, changes: TaskChanges): void {
    const { env, id, isDeclared, isOfParent, name, series, trace, work } = added;
    assert(!this.runs.has(id), `run ${id} exists already`);
    if (series !== undefined) this.#replaceSeries(series, atMs, changes);
    const { parallel } = work.rules;
    const number = this.nextRun++;
    const run: TaskRun = {
      id,
      number,
      name,
      isDeclared,
      isOfParent,
      env,
      series,
      trace,
      work: this.#works.keep(work).number,
      createdAtMs: atMs,
      parts: [],
      open: 0,
    };
    this.runs.set(id, run);
    this.#variablesBytes += sizeOfVariables(env);
    if (isDeclared) this.#lastRuns.set(name, run);
    changes.runs.add(id);
    if (trace) changes.traced.push({ run, hasEnded: false });
    // A run leased by the parent gets a single part, because the parent has already split the work.
    if (typeof parallel === 'number')
      this.#addParts(run, isOfParent ? 1 : parallel, { places: [] });
    else this.unplaced.add(run);
  }

  /** Ends the parts of earlier runs that have not started, so that stale runs do not pile up. */
  #replaceSeries(series: string, atMs: number, changes: TaskChanges): void {
    for (const run of [...this.runs.values()]) {
      if (run.series !== series || run.endedAtMs !== undefined) continue;
      if (this.unplaced.has(run)) this.place(run, { places: [OWN_NODES] }, changes);
      for (const [index, part] of run.parts.entries()) {
        if (part.end || part.child !== undefined) continue;
        const reason = `${part.wait?.reason ?? 'not started'}; replaced by the next run`;
        this.miss({ run, index, part }, reason, atMs, changes);
      }
    }
  }

  /** Creates the parts of a run that has one part per place. */
  place(run: TaskRun, where: RunPlaces, changes: TaskChanges): void {
    this.unplaced.delete(run);
    this.#addParts(run, where.places.length, where);
    changes.runs.add(run.id);
  }

  #addParts(run: TaskRun, count: number, where: RunPlaces): void {
    const { clusters, nodes, places, tentative } = where;
    const { rolling } = this.workOf(run).rules;
    for (let index = 0; index < count; index += 1) {
      const place = places[index];
      const part: PartRecord = { attempt: 0, place };
      if (place !== undefined && tentative?.includes(place)) part.isTentative = true;
      run.parts.push(part);
      this.#openParts += 1;
      run.open += 1;
      if (rolling === undefined) this.#queue({ run, index, part });
      else part.isHeld = true;
      if (place === undefined || !clusters?.includes(place)) continue;
      part.isCluster = true;
      part.nodes = nodes?.[place];
    }
    if (rolling !== undefined) this.#beginHeld(run, rolling);
  }

  /** Starts held parts, within the limit of tasks/rolling-limit. */
  #beginHeld(run: TaskRun, rolling: number): void {
    let begun = countBegun(run, rolling);
    for (const [index, part] of run.parts.entries()) {
      if (!part.isHeld) continue;
      begun += part.isCluster ? rolling : 1;
      if (begun > rolling) return;
      part.isHeld = undefined;
      this.#queue({ run, index, part });
    }
  }

  countWaitingIn(queue: string): number {
    return this.#waitingIn(queue).length;
  }

  /** Sets a queue's ordering policy, and re-ranks the parts that are already waiting. */
  setOrder(queue: string, order: QueueOrder): void {
    if (order === 'fifo') this.#orders.delete(queue);
    else this.#orders.set(queue, order);
    for (const one of this.#waitingIn(queue)) {
      this.#unqueue(one);
      this.#queue(one);
    }
  }

  #waitingIn(queue: string): WaitingPart[] {
    const waiting = [...this.#waitingParts.values()];
    return waiting.filter(({ run }) => queueOf(run, this.workOf(run)) === queue);
  }

  /** Leases a new attempt of the part to the child (tasks/unique-attempts). */
  lease(one: PartOfRun, child: string, changes: TaskChanges): void {
    const { part, run } = one;
    this.#unqueue(one);
    part.attempt += 1;
    part.child = child;
    this.leases.add(one, this.demandOf(one));
    changes.ordersFor(child).start.push(one);
    changes.runs.add(run.id);
  }

  /** Puts the part back in the queue for another attempt. */
  queueAgain(one: PartOfRun, changes: TaskChanges): void {
    this.#unqueue(one);
    this.#unlease(one);
    this.#queue(one);
    changes.runs.add(one.run.id);
  }

  /**
   * Takes the part back from an unresponsive child, so that another one gets it. The old attempt
   * may still succeed.
   */
  reclaim({ part }: PartOfRun): void {
    if (part.child === undefined) return;
    part.earlier = [...(part.earlier ?? []), { child: part.child, attempt: part.attempt }];
  }

  /** Sets or clears the reason for which a queued, parked or leased part waits. */
  setWait(one: PartOfRun, wait: PartRecord['wait'], changes: TaskChanges): void {
    const { part, run } = one;
    if (wait) part.isDelayed = true;
    if (wait && run.isOfParent) run.revision ??= 0;
    noteChange(run, changes);
    if (part.child !== undefined) {
      this.leases.remove(one, this.demandOf(one));
      part.wait = wait;
      this.leases.add(one, this.demandOf(one));
      return;
    }
    const { rolling } = this.workOf(run).rules;
    this.#unqueue(one);
    part.wait = wait;
    // A parked part has given up its turn, so it needs a new one.
    if (rolling !== undefined && !wait) part.isHeld = true;
    else this.#queue(one);
    if (rolling !== undefined) this.#beginHeld(run, rolling);
  }

  /** Stores the interim report of the cluster that has the lease. */
  setProgress({ part, run }: PartOfRun, report: TaskReport, changes: TaskChanges): void {
    part.progress = { places: report.places, reason: report.reason };
    part.revision = report.revision;
    noteChange(run, changes);
  }

  /** Stops waiting for the part. A leased attempt goes on (tasks/late-result-counts). */
  miss(one: PartOfRun, why: string, atMs: number, changes: TaskChanges): void {
    const { child, place, progress } = one.part;
    const missed = { outcome: 'missed', reason: reportedReason(why) } as const;
    const places = progress?.places?.map((result) =>
      isOutstanding(result) ? { ...result, ...missed } : result,
    );
    const end = { ...missed, state: 'MISSED', atMs, places, node: child ?? place } as const;
    if (child === undefined) this.end(one, end, changes);
    else this.end(one, end, changes, { id: attemptId(one), overdue: child });
  }

  /**
   * Replaces the result of an overdue part (tasks/late-result-counts). With a `revision`, the part
   * stays overdue.
   */
  revise(one: PartOfRun, end: PartEnd, revision: number | undefined, changes: TaskChanges): void {
    const { part, run } = one;
    assert(part.overdue !== undefined, `tasks/one-result: ${run.id}.${one.index} is overdue`);
    this.#largeResults.replace(run, part.end, end);
    part.end = end;
    part.revision = revision;
    if (revision === undefined) {
      part.overdue = undefined;
      this.overdue.delete(part);
    }
    noteChange(run, changes);
    noteSuccess(run, changes);
  }

  pause(one: PartOfRun, untilMs: number, changes: TaskChanges): void {
    this.#unqueue(one);
    this.#unlease(one);
    one.part.pausedUntilMs = untilMs;
    this.paused.set(one.part, one);
    changes.runs.add(one.run.id);
  }

  /**
   * Finishes the part (tasks/one-result). All attempts are stopped, except for `kept`, which has
   * finished the part or is overdue.
   */
  end(one: PartOfRun, end: PartEnd, changes: TaskChanges, kept?: KeptAttempt): void {
    this.#endAlone(one, end, changes, kept);
    if (one.run.open > 0) this.#roll(one, end, changes);
  }

  /** Skips `#roll`, which visits every part, for callers that end thousands of parts. */
  #endAlone(one: PartOfRun, end: PartEnd, changes: TaskChanges, kept?: KeptAttempt): void {
    const { part, run } = one;
    assert(part.end === undefined, `tasks/one-result: ${run.id}.${one.index} ends once`);
    this.#unqueue(one);
    for (const { attempt, child } of attemptsOf(part)) {
      const id = attemptId(one, attempt);
      if (id !== kept?.id) changes.ordersFor(child).stop.push(id);
    }
    part.earlier = undefined;
    this.#unlease(one);
    part.wait = undefined;
    part.end = end;
    if (kept?.overdue !== undefined) {
      part.overdue = kept.overdue;
      if (run.isOfParent) run.revision ??= 0;
      part.revision = kept.revision;
      this.overdue.set(part, one);
    }
    if (run.isDeclared && end.ranMs !== undefined) this.triggers.noteRan(run.name, end.ranMs);
    part.isHeld = undefined;
    part.refusals = undefined;
    run.open -= 1;
    noteChange(run, changes);
    if (run.open === 0) this.#runEnded(run, end.atMs, changes);
  }

  /**
   * With `rolling`, further parts start after a success, or if the part never started. An overdue
   * part stops the run like a failure, because the task may be why its child is offline.
   */
  #roll({ part: ended, run }: PartOfRun, end: PartEnd, changes: TaskChanges): void {
    const { rolling } = this.workOf(run).rules;
    if (rolling === undefined) return;
    if (end.state === 'SUCCEEDED' || (end.state === 'MISSED' && ended.overdue === undefined)) {
      this.#beginHeld(run, rolling);
      return;
    }
    const held = run.parts.flatMap((part, index) =>
      part.isHeld || isParked(part) ? { run, index, part } : [],
    );
    for (const one of held) {
      this.#unqueue(one);
      one.part.isHeld = undefined;
      one.part.wait = undefined;
    }
    const failure = end.state === 'CANCELLED' ? 'was cancelled' : 'failed';
    const what = end.state === 'MISSED' ? 'has not reported a result' : failure;
    const reason = `not run, because ${end.node ?? 'another part'} ${what}`;
    const cancelled = { state: 'CANCELLED', outcome: 'returned', atMs: end.atMs, reason } as const;
    for (const one of held) this.#endAlone(one, { ...cancelled, node: one.part.place }, changes);
  }

  #runEnded(run: TaskRun, atMs: number, changes: TaskChanges): void {
    if (run.endedAtMs === undefined) this.#openParts -= run.parts.length;
    run.endedAtMs = atMs;
    if (run.trace) changes.traced.push({ run, hasEnded: true });
    this.unplaced.delete(run);
    noteSuccess(run, changes);
    // Reinsert the run so that the map keeps finished runs in completion order, even across a
    // restart.
    this.runs.delete(run.id);
    this.runs.set(run.id, run);
    if (run.isOfParent) return;
    this.#ended.add(run);
    if (this.#ended.size > taskLimits.taskResults)
      this.remove(must(this.#oldestEnded.next().value, 'the oldest run'), changes);
    // The caller still uses this run, so it is counted only afterwards.
    this.removeLargeRuns(changes);
    this.#largeResults.add(run);
  }

  removeLargeRuns(changes: TaskChanges): void {
    for (const run of this.#largeResults.findSurplus(this.#ended)) this.remove(run, changes);
  }

  /** Cancels the unfinished and the overdue parts, which their children then stop. */
  cancel(run: TaskRun, atMs: number, changes: TaskChanges): void {
    if (run.open === 0 && run.endedAtMs === undefined) this.#runEnded(run, atMs, changes);
    // The end of the first part also ends all held parts.
    const first = run.parts.find(({ end }) => end === undefined);
    for (const [index, part] of run.parts.entries()) {
      const one = { run, index, part };
      const end = { state: 'CANCELLED', atMs, node: part.child } as const;
      if (part === first) this.end(one, end, changes);
      else if (part.end === undefined) this.#endAlone(one, end, changes);
      else if (part.overdue !== undefined) {
        changes.ordersFor(part.overdue).stop.push(attemptId(one));
        this.revise(one, { ...part.end, state: 'CANCELLED' }, undefined, changes);
      }
    }
  }

  /** Removes the run (see tasks/no-lost-run). */
  remove(run: TaskRun, changes: TaskChanges): void {
    assert(run.endedAtMs !== undefined, `tasks/no-lost-run: ${run.id} has ended`);
    for (const part of run.parts) this.overdue.delete(part);
    this.#ended.delete(run);
    this.#largeResults.delete(run);
    this.runs.delete(run.id);
    this.#works.release(run.work);
    this.#variablesBytes -= sizeOfVariables(run.env);
    changes.runs.add(run.id);
  }

  #queue(one: PartOfRun): void {
    const { index, part, run } = one;
    const work = this.workOf(run);
    const demand = demandOf(run, work, part);
    const waiting = { run, index, part, demand, rank: this.#rankOf(run, work), at: -1 };
    this.#waitingParts.set(part, waiting);
    (part.wait ? this.parked : this.waiting).add(waiting);
  }

  #rankOf(run: TaskRun, work: TaskWork): number {
    const [{ createdAtMs, isDeclared, name }, { rules }] = [run, work];
    const rank = RANKS[this.#orders.get(queueOf(run, work)) ?? 'fifo'];
    const learnedMs = isDeclared ? this.triggers.lastRanMsOf(name) : undefined;
    const expectedMs = rules.expected ?? learnedMs ?? UNKNOWN_MS;
    return rank({ createdAtMs, priority: rules.priority, expectedMs });
  }

  #unqueue({ part }: PartOfRun): void {
    const waiting = this.#waitingParts.get(part);
    if (waiting) (part.wait ? this.parked : this.waiting).remove(waiting);
    this.#waitingParts.delete(part);
    this.paused.delete(part);
    part.pausedUntilMs = undefined;
  }

  #unlease(one: PartOfRun): void {
    if (one.part.child === undefined) return;
    this.leases.remove(one, this.demandOf(one));
    one.part.child = undefined;
    one.part.wait = undefined;
    one.part.progress = undefined;
    one.part.revision = undefined;
  }

  skipNumbers(count: number): void {
    this.nextRun += count;
  }

  assert(): void {
    assertTasks(this);
  }

  toJSON(): StoredTasks {
    return {
      nextRun: this.nextRun,
      works: this.#works.toJSON(),
      runs: [...this.runs.values()],
      triggers: this.triggers.toJSON(),
      orders: [...this.#orders],
      stopped: this.stopped.toJSON(),
    };
  }

  restore(stored: StoredTasks = new TaskQueue().toJSON()): void {
    for (const all of [this.runs, this.#waitingParts, this.paused, this.overdue]) all.clear();
    this.parked.clear();
    for (const all of [this.leases, this.waiting, this.unplaced, this.#ended]) all.clear();
    this.#oldestEnded = this.#ended.values();
    this.#largeResults = new LargeResults();
    this.#openParts = 0;
    this.#works.restore(stored.works);
    this.#variablesBytes = stored.runs.reduce((sum, { env }) => sum + sizeOfVariables(env), 0);
    this.triggers.restore(stored.triggers);
    this.stopped.restore(stored.stopped);
    this.#lastRuns.clear();
    this.#orders.clear();
    for (const [queue, order] of stored.orders) this.#orders.set(queue, order);
    this.nextRun = stored.nextRun;
    for (const run of stored.runs) {
      this.runs.set(run.id, run);
      for (const [index, part] of run.parts.entries()) this.#restorePart({ run, index, part });
      const last = this.#lastRuns.get(run.name);
      if (run.isDeclared && (last?.number ?? 0) < run.number) this.#lastRuns.set(run.name, run);
      if (run.endedAtMs === undefined) this.#openParts += run.parts.length;
      if (run.endedAtMs === undefined && run.parts.length === 0) this.unplaced.add(run);
      if (run.endedAtMs === undefined || run.isOfParent) continue;
      this.#ended.add(run);
      this.#largeResults.add(run);
    }
  }

  #restorePart(one: PartOfRun): void {
    const { child, end, isHeld, overdue, pausedUntilMs } = one.part;
    if (overdue !== undefined) this.overdue.set(one.part, one);
    if (end || isHeld) return;
    if (child !== undefined) this.leases.add(one, this.demandOf(one));
    else if (pausedUntilMs !== undefined) this.paused.set(one.part, one);
    else this.#queue(one);
  }
}

/** The part's attempts that may still be running. */
export function attemptsOf({ attempt, overdue, child = overdue, earlier = [] }: PartRecord) {
  return child === undefined ? earlier : [...earlier, { attempt, child }];
}

function noteChange(run: TaskRun, changes: TaskChanges): void {
  if (run.revision !== undefined) run.revision += 1;
  changes.runs.add(run.id);
}

function noteSuccess({ isDeclared, name, parts }: TaskRun, changes: TaskChanges): void {
  if (isDeclared && parts.every(({ end }) => end?.state === 'SUCCEEDED'))
    changes.succeeded.push(name);
}
