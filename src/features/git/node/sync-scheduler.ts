/** Decides when the leader syncs each source, and records the outcomes that are new. */
import { backOffMs } from '../../../core/base/back-off.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { TokenBucket } from '../../../core/base/token-bucket.ts';
import { areAllHeld } from '../../../core/orchestrator/children/children.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { SyncOptions } from '../api/schemas.ts';
import { findDrift, shouldRevert } from '../core/drift.ts';
import { gitLimits } from '../core/limits.ts';
import { needsRecord, type RecordGitSync } from '../core/requests.ts';
import { type GitSource, listActiveSources, type SyncOutcome } from '../core/state.ts';

/** Often enough to keep a leadership on demand for the length of a sync. */
const CHECK_MS = 500;
/** A commit can fail for a passing reason, such as an image that CI has yet to push. */
const RETRY_MIN_MS = 10_000;
const RETRY_MAX_MS = 600_000;

export interface SyncOrder {
  readonly source: GitSource;
  /** Applies the commit even if it is unchanged or was rolled back. */
  readonly isForced: boolean;
  /** The commits to which the branch may have been force-pushed. */
  readonly acceptedCommitIds: readonly string[];
  /** A commit that has failed, and whose back-off has not ended. */
  readonly skippedCommitId: string | undefined;
  readonly signal: AbortSignal;
}

interface SyncSchedulerComponents {
  readonly clock: Clock;
  readonly state: OrchestratorState;
  /** Whether this replica leads. With leadership on demand, each call also asks to lead. */
  readonly claimLead: () => boolean;
  readonly sync: (order: SyncOrder) => Promise<SyncOutcome | null>;
  readonly record: (request: RecordGitSync) => Promise<{ readonly ok: boolean }>;
}

interface SyncWaiter extends SyncOptions {
  readonly resolve: (isFinished: boolean) => void;
}

/** The schedule for one revision of a source, on the monotonic clock. */
class SourceSchedule {
  startedAtMs = -Infinity;
  retryAtMs = 0;
  failures = 0;
  isRequested = false;
  /** Each new drift causes one sync, so a revert that does not help cannot loop. */
  lastDrift: string | undefined;
  readonly waiters = new Set<SyncWaiter>();

  dueAtMs({ problem, spec }: GitSource): number {
    const earliestMs = this.startedAtMs + gitLimits.gitPollGapMs;
    if (this.isRequested) return earliestMs;
    const retryMs = problem ? Math.max(earliestMs, this.retryAtMs) : Infinity;
    return Math.min(this.startedAtMs + spec.interval, retryMs);
  }
}

/** What the sources of one namespace have used. */
class NamespaceUsage {
  /** The number of the last sync that the namespace has started. */
  lastTurn = 0;
  /** A server can respond to each poll with a new commit or a new error. */
  readonly records = new TokenBucket({
    burst: gitLimits.gitRecords,
    oneEachMs: gitLimits.gitRecordMs,
    nowMs: 0,
  });
}

interface RunningSync {
  readonly source: GitSource;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

export class SyncScheduler {
  readonly #components: SyncSchedulerComponents;
  /** By the revision of the source. */
  readonly #schedules = new Map<number, SourceSchedule>();
  readonly #running = new Map<string, RunningSync>();
  readonly #usages = new Map<string, NamespaceUsage>();
  #turns = 0;
  #cancelTimer: (() => void) | null = null;
  #isStopped = false;

  constructor(components: SyncSchedulerComponents) {
    this.#components = components;
  }

  /** Call this when a source may have been added. */
  wake(): void {
    if (!this.#cancelTimer) this.#check();
  }

  /** Any number of calls during a sync cause one more poll. */
  pollSoon(source: GitSource): void {
    const schedule = this.#scheduleOf(source);
    if (schedule.isRequested) return;
    schedule.isRequested = true;
    this.#check();
  }

  /** Resolves to true once the next sync has started and ended, or to false after `waitMs`. */
  syncNow(source: GitSource, options: SyncOptions, waitMs: number): Promise<boolean> {
    const { waiters } = this.#scheduleOf(source);
    return new Promise((respond) => {
      // A forced sync that has not begun expires, so that it cannot undo a later rollback.
      const resolve = (isFinished: boolean) => {
        cancelTimer();
        waiters.delete(waiter);
        respond(isFinished);
      };
      const waiter = { ...options, resolve };
      const cancelTimer = this.#components.clock.startTimer(waitMs, () => resolve(false));
      waiters.add(waiter);
      this.pollSoon(source);
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#check();
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }

  #scheduleOf({ revision }: GitSource): SourceSchedule {
    const schedule = this.#schedules.get(revision) ?? new SourceSchedule();
    this.#schedules.set(revision, schedule);
    return schedule;
  }

  #usageOf({ name }: GitSource): NamespaceUsage {
    const usage = this.#usages.get(namespaceOf(name)) ?? new NamespaceUsage();
    this.#usages.set(namespaceOf(name), usage);
    return usage;
  }

  #check(): void {
    const { claimLead, clock, state } = this.#components;
    // An unaccepted restore may be only a test, and its review must not change meanwhile.
    const sources = this.#isStopped || areAllHeld(state) ? [] : listActiveSources(state);
    this.#cancelTimer?.();
    this.#cancelTimer = sources.length > 0 ? clock.startTimer(CHECK_MS, () => this.#check()) : null;
    const revisions = new Set(sources.map(({ revision }) => revision));
    for (const [revision, { waiters }] of this.#schedules)
      if (!revisions.has(revision)) {
        for (const { resolve } of waiters) resolve(false);
        this.#schedules.delete(revision);
      }
    const namespaces = new Set(sources.map(({ name }) => namespaceOf(name)));
    for (const name of this.#usages.keys()) if (!namespaces.has(name)) this.#usages.delete(name);
    const due = this.#findDue(sources.filter(({ name }) => !this.#running.has(name)));
    const leads = !this.#isStopped && due.length + this.#running.size > 0 && claimLead();
    for (const { abort, source } of this.#running.values())
      if (!leads || !revisions.has(source.revision)) abort.abort();
    for (const source of leads ? due : []) if (this.#hasCapacity(source)) this.#start(source);
  }

  /** Namespaces take turns. Within one, the source that has waited longest comes first. */
  #findDue(sources: readonly GitSource[]): GitSource[] {
    const { clock, state } = this.#components;
    for (const source of sources) {
      const schedule = this.#scheduleOf(source);
      const drift = shouldRevert(state, source) ? findDrift(state, source)?.reason : undefined;
      schedule.isRequested ||= drift !== undefined && drift !== schedule.lastDrift;
      schedule.lastDrift = drift;
    }
    const dueAtMs = (source: GitSource) => Math.max(0, this.#scheduleOf(source).dueAtMs(source));
    return sources
      .filter((one) => dueAtMs(one) <= clock.elapsedMs())
      .filter((one) => this.#usageOf(one).records.waitMs(clock.elapsedMs()) === 0)
      .sort(
        (a, b) => this.#usageOf(a).lastTurn - this.#usageOf(b).lastTurn || dueAtMs(a) - dueAtMs(b),
      );
  }

  #hasCapacity({ name, spec }: GitSource): boolean {
    const own = [...this.#running.values()].filter(
      ({ source }) =>
        namespaceOf(source.name) === namespaceOf(name) || source.spec.user === spec.user,
    );
    return this.#running.size < gitLimits.gitSyncs && own.length < gitLimits.gitSyncs / 2;
  }

  #start(source: GitSource): void {
    const schedule = this.#scheduleOf(source);
    const waiters = [...schedule.waiters];
    const abort = new AbortController();
    this.#turns += 1;
    this.#usageOf(source).lastTurn = this.#turns;
    schedule.isRequested = false;
    schedule.startedAtMs = this.#components.clock.elapsedMs();
    const isBackingOff = waiters.length === 0 && schedule.startedAtMs < schedule.retryAtMs;
    const order = {
      source,
      isForced: waiters.some(({ force }) => force),
      acceptedCommitIds: waiters.flatMap(({ accept }) => accept ?? []),
      skippedCommitId: isBackingOff ? source.problem?.commitId : undefined,
      signal: abort.signal,
    };
    const ended = this.#sync(order, schedule).then((isFinished) => {
      for (const { resolve } of waiters) resolve(isFinished);
      schedule.isRequested ||= abort.signal.aborted;
      this.#running.delete(source.name);
      this.#check();
    });
    this.#running.set(source.name, { source, abort, ended });
  }

  async #sync(order: SyncOrder, schedule: SourceSchedule): Promise<boolean> {
    const { clock, record, sync } = this.#components;
    const { name, problem, revision } = order.source;
    const outcome = await sync(order);
    if (outcome === null || order.signal.aborted) return false;
    const isRepeated = problem && problem.commitId === outcome.problem?.commitId;
    schedule.failures = isRepeated ? schedule.failures + 1 : 0;
    schedule.retryAtMs =
      clock.elapsedMs() + backOffMs(schedule.failures, RETRY_MIN_MS, RETRY_MAX_MS);
    if (!needsRecord(order.source, outcome)) return true;
    this.#usageOf(order.source).records.take(clock.elapsedMs());
    return (await record({ type: 'recordGitSync', name, revision, ...outcome })).ok;
  }
}
