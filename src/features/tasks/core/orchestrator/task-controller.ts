/**
 * The leader's decisions about tasks: records results, and leases waiting parts to children with
 * free capacity. As with services (orchestrator/one-round-in-flight), only one round is in flight
 * at a time, so a busy leader decides about many tasks at once.
 */

import { isPending } from '../../../../core/base/clock-history.ts';
import type { DesiredMessage, Hello, Report } from '../../../../core/model/messages/messages.ts';
import type { PeerReport } from '../../../../core/model/messages/peer-report.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { ControllerInput } from '../../../../core/orchestrator/contract.ts';
import type { FeatureController } from '../../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../../core/orchestrator/state/changes.ts';
import type { Command } from '../../../../core/orchestrator/state/commands.ts';
import { TaskChanges } from '../changes.ts';
import { taskLimits } from '../limits.ts';
import { planLeases } from '../plan-leases.ts';
import { attemptId } from '../records.ts';
import { firstThatFit } from '../result-size.ts';
import type { BeginTask, TaskStep } from '../steps.ts';
import { retryBackOffMs } from '../steps.ts';
import type { TaskReport } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';
import { ComparisonBudget, type DemandCursors } from './comparison-budget.ts';
import { planWaits } from './plan-waits.ts';
import { quotaLookup } from './quota-lookup.ts';
import { type KnownChild, partsToGiveUp, placesOfRun, taskChildren } from './task-places.ts';
import { TaskSchedules } from './task-schedules.ts';
import { TaskSessions } from './task-sessions.ts';

/**
 * The window over which a child's throughput is measured. A fast child is leased as many tasks in
 * advance as it finished within this window.
 */
const AHEAD_MS = 250;
/** A child counts as quick if it finished this many tasks within the window. */
const AHEAD_FROM = 4;

interface Pace {
  sinceMs: number;
  ended: number;
  before: number;
}

export class TaskController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #sessions: TaskSessions;
  readonly #schedules: TaskSchedules;
  readonly #paces = new Map<string, Pace>();
  #cursors: DemandCursors = new Map();
  /** Whether anything has changed since the last round. */
  #isDirty = true;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#sessions = new TaskSessions(context);
    this.#schedules = new TaskSchedules(context);
    const touch = () => this.recheck();
    context.feed.subscribe({
      childChanged: touch,
      childrenChanged: touch,
      capacityFreed: touch, // also after each request
      observationsReset: touch,
    });
  }

  get isAnyDue(): boolean {
    const cursors = this.#cursors;
    const isDue = this.#steps().length > 0;
    // The round that follows has to examine the same demands.
    if (isDue) this.#cursors = cursors;
    return isDue;
  }

  decide(): Command | null {
    if (!this.#isDirty && this.#sessions.results.size === 0) return null;
    this.#isDirty = false;
    const steps = this.#steps();
    for (const step of steps)
      if (step.do === 'record') this.#notePace(step.child, step.reports.filter(hasRun).length);
    return steps.length > 0 ? { type: 'tasks', steps } : null;
  }

  recheck(): void {
    this.#isDirty = true;
  }

  entryApplied(changes: AppliedChanges): void {
    this.#isDirty = true;
    this.#sessions.changed(changes.part(TaskChanges));
  }

  stateRestored(): void {
    this.#sessions.forParent.reset();
  }

  inputReceived(input: ControllerInput): void {
    if (input.type === 'outputsFetched') this.#sessions.outputsFetched(input.child, input.report);
  }

  checkChildren(): readonly string[] {
    return this.#sessions.takeNewlyLeased();
  }

  helloReceived(child: string, hello: Hello): void {
    if (!hello.isRecovering) this.#sessions.helloReceived(child, hello.tasks ?? []);
  }

  reportReceived(child: string, report: Report): void {
    if (report.tasks) this.#sessions.reported(child, report.tasks);
  }

  statusForParent() {
    return { tasks: this.#sessions.forParent.reports };
  }

  commandForOrders(messages: readonly DesiredMessage[]): Command | null {
    const steps = messages.flatMap(({ tasks: orders }): TaskStep[] =>
      orders ? [{ do: 'obey', orders }] : [],
    );
    return steps.length > 0 ? { type: 'tasks', steps } : null;
  }

  completePeerReport(report: PeerReport): PeerReport {
    return { ...report, tasks: this.#sessions.resultsForPeers };
  }

  peerReported(report: PeerReport): void {
    this.#sessions.peerReported(report.tasks ?? []);
  }

  #steps(): readonly (TaskStep | BeginTask)[] {
    const { open, overdue } = this.#context.state.part(TaskQueue);
    const begin = this.#schedules.due();
    return open === 0 && overdue.size === 0 ? begin : [...begin, ...this.#stepsOfRuns()];
  }

  #stepsOfRuns(): readonly TaskStep[] {
    const { nowMs, state } = this.#context;
    const tasks = state.part(TaskQueue);
    const steps = [...this.#resultsToRecord(), ...this.#resultsLost(), ...this.#pausesThatEnd()];
    if (tasks.open === 0) return steps;
    const known = taskChildren(this.#context, (child) => this.#aheadOf(child));
    const budget = new ComparisonBudget(this.#cursors);
    this.#cursors = budget.nextCursors;
    const { undecided, waits } = planWaits(this.#context, known, budget);
    // A part that has to wait must not be leased, so all waits are decided before any lease.
    const isCutOff = waits.length >= taskLimits.taskLeases;
    if (isCutOff || (tasks.waiting.size === 0 && tasks.unplaced.size === 0))
      return [...steps, ...waits];
    const connected = known.filter(({ isConnected }) => isConnected);
    return [
      ...steps,
      ...waits,
      ...this.#runsToPlace(known),
      ...planLeases(tasks, connected, steps, {
        most: taskLimits.taskLeases,
        nowMs,
        quotas: quotaLookup(state),
        undecided,
      }),
      ...partsToGiveUp(this.#context, known, budget), // of those that are not leased now
    ];
  }

  #resultsToRecord(): TaskStep[] {
    const byChild = new Map<string, TaskReport[]>();
    const ready = this.#schedules.withoutEarlySuccesses(this.#sessions.results.values());
    const next = firstThatFit(ready, ({ report }) => report);
    for (const { child, report } of next.slice(0, taskLimits.taskLeases)) {
      const reports = byChild.get(child) ?? [];
      byChild.set(child, reports);
      reports.push(report);
    }
    return [...byChild].map(([child, reports]) => ({
      do: 'record',
      child,
      reports,
      checksWriters: true,
    }));
  }

  /** Stops expecting late results from children that were removed. */
  #resultsLost(): TaskStep[] {
    const { state } = this.#context;
    return [...state.part(TaskQueue).overdue.values()].flatMap((one): TaskStep[] => {
      const child = one.part.overdue;
      if (child === undefined || state.children.has(child)) return [];
      const reason = `${child} was removed`;
      return [
        { do: 'record', child, reports: [{ id: attemptId(one), outcome: 'missed', reason }] },
      ];
    });
  }

  #pausesThatEnd(): TaskStep[] {
    const { nowMs, state } = this.#context;
    const tasks = state.part(TaskQueue);
    const attempts = [...tasks.paused.values()]
      .filter(
        (one) => !isPending(one.part.pausedUntilMs ?? 0, nowMs, 2 * retryBackOffMs(tasks, one)),
      )
      .map((one) => attemptId(one))
      .slice(0, taskLimits.taskLeases);
    return attempts.length > 0 ? [{ do: 'resume', attempts }] : [];
  }

  #runsToPlace(known: readonly KnownChild[]): TaskStep[] {
    const { state } = this.#context;
    if (state.part(TaskQueue).unplaced.size === 0) return [];
    const isKnown =
      this.#context.areChildrenKnown &&
      !known.some(({ isConnected, summary }) => isConnected && summary.isIncomplete);
    // Each step lists its places, and one log entry has to hold all steps.
    const most = Math.max(1, Math.floor(taskLimits.taskParts / (known.length + 1)));
    const runs = isKnown ? [...state.part(TaskQueue).unplaced].slice(0, most) : [];
    return runs.map((run) => ({
      do: 'place',
      run: run.id,
      ...placesOfRun(this.#context, run, known),
    }));
  }

  #notePace(child: string, ended: number): void {
    const { clock, nowMs } = this.#context;
    const pace = this.#paces.get(child) ?? { sinceMs: nowMs, ended: 0, before: 0 };
    this.#paces.set(child, pace);
    const ageMs = clock.ageOf(pace.sinceMs);
    if (ageMs >= AHEAD_MS) {
      pace.before = ageMs < 2 * AHEAD_MS ? pace.ended : 0;
      pace.ended = 0;
      pace.sinceMs = nowMs;
    }
    pace.ended += ended;
  }

  #aheadOf(child: string): number {
    const pace = this.#paces.get(child);
    if (!pace || this.#context.clock.ageOf(pace.sinceMs) > 2 * AHEAD_MS) return 0;
    const ended = Math.max(pace.before, pace.ended);
    return ended < AHEAD_FROM ? 0 : ended;
  }
}

/** Whether the child ran the program to completion. */
function hasRun({ outcome }: TaskReport): boolean {
  return outcome === 'succeeded' || outcome === 'failed' || outcome === 'timedOut';
}
