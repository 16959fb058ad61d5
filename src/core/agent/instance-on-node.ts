/**
 * The record of one instance on a node: what the parent wants, what the runtime has, and the
 * instance's state.
 */

import type { LoadSample } from '../../services/autoscaling/core/load-monitor.ts';
import type { InstanceMigration } from '../../services/live-migration/core/migration-orders.ts';
import type { InstanceUsers } from '../../services/self-organising/core/instance-users.ts';
import type { ClockHistory } from '../base/clock-history.ts';
import { isEqual } from '../base/equal.ts';
import type { InstanceLoad } from '../model/autoscale.ts';
import { assertFollows, type InstanceState } from '../model/instance-state.ts';
import type { MigrationReport } from '../model/messages/live-migration.ts';
import {
  type Assignment,
  type Endpoint,
  type InstanceReport,
  reportedReason,
} from '../model/messages/messages.ts';
import { isRestricted } from '../model/spec/fields.ts';
import type { InstanceUsage } from '../model/spec/self-organising.ts';
import { isSameProcess } from '../model/spec/spec-change.ts';
import type { DependencyRule, DependencyWait } from './dependencies.ts';
import type { InstanceHealth } from './health.ts';
import type { FinalExit } from './restart.ts';
import type { Withdrawal } from './withdrawal.ts';

const PROGRESS_TEXTS_MAX = 1_000;

export class InstanceOnNode {
  #assignment: Assignment;
  #runtimeAssignment: Assignment | null = null;
  #isOutdated = false;
  /** Whether the desired state contains the instance. */
  isWanted = true;
  /** Set if the instance is no longer wanted but may still have users. */
  withdrawal: Withdrawal | null = null;
  /**
   * Whether this node stopped the instance because the parent was offline for `stopOnNodeAfter`.
   */
  isSuspended = false;
  /**
   * Whether an effect on the instance is in progress, whose outcome will arrive as an input
   * (agent/one-effect-per-instance).
   */
  isBusy = false;
  /**
   * Why this node refuses the instance. Reported once the save with this number has finished
   * (agent/durable-refusal).
   */
  refusal: { readonly reason: string; readonly saveNumber: number } | null = null;
  /** Set while the instance's process is running, as far as this node knows. */
  health: InstanceHealth | null = null;
  /** The users of a self-organising service's instance, while it is running. */
  users: InstanceUsers | null = null;
  /** The latest sample of an autoscaled instance, since it has been ready. */
  loadSample: LoadSample | null = null;
  /** The reason for a restart, if a device has disappeared since the last start began. */
  lostDevice: string | null = null;
  /** The reason for a restart that is not a failure, if its surroundings have changed. */
  machineChange: string | null = null;
  /** Set while a live migration may have paused its guest. */
  migration: InstanceMigration | null = null;
  /** The download for this assignment, if it is running or has succeeded (staging.ts). */
  stage: { readonly assignment: Assignment; readonly isDone: boolean } | null = null;
  /**
   * Whether its last start or staging has failed because a volume is missing
   * (volumes/no-substitute-folder).
   */
  isVolumeMissing = false;
  /** Whether its last start has failed because its image or an artifact did not arrive. */
  isDownloadInterrupted = false;
  /** The progress that downloads have reported. Null until there is any. */
  #downloadProgress: Set<string> | null = null;
  /** Whether the running program has to restart, because a dependency has been replaced. */
  isRestartDue = false;
  /** Why the instance was restarted. */
  restartReason = '';
  /** A warning about something that this node cannot provide for the instance. */
  warning = '';
  #diskWarning = '';
  #hasRun = false;
  /** How many times in a row tendril crashed while starting this instance. */
  startCrashes = 0;
  /**
   * Whether the runtime has written the files of `runtimeAssignment`. False after a restart of
   * tendril, which may have exited before they were written.
   */
  areFilesWritten = true;
  isChangingFiles = false;
  /** Consecutive failures, which determine the back-off before the next start. */
  failures = 0;
  startedAtMs = 0;
  nextStartAtMs = 0;
  /** How many times the restart policy has restarted the program. */
  attempts = 0;
  /** Set once the program has exited and its policy does not restart it. */
  finalExit: FinalExit | null = null;
  dependencyRule: DependencyRule;
  /** Whether an earlier assignment had `isStaging`, since tendril started. */
  wasStaged = false;
  /** Whether another instance waits for this one to complete. It is not ready before that. */
  isAwaited = false;
  /** What `MigratedData` knows about this run of a migration. */
  notedRun: 'started' | 'completed' | null = null;
  /** For each dependency with `restart`: the instances that the running program started with. */
  readonly knownDependencies = new Map<string, readonly string[]>();
  readonly #clock: ClockHistory;
  #report: InstanceReport;

  constructor(assignment: Assignment, clock: ClockHistory) {
    this.#clock = clock;
    this.dependencyRule = assignment.isRollback ? 'resume' : 'all';
    this.#assignment = assignment;
    this.#report = {
      id: assignment.id,
      state: 'SCHEDULED_NODE',
      reason: '',
      node: '',
      endpoints: [],
      restarts: 0,
      sinceMs: clock.toWallMs(clock.steadyMs),
      exitCode: null,
      variant: assignment.spec.variant,
    };
  }

  get id(): string {
    return this.#assignment.id;
  }

  /** The assignment that the parent wants this instance to run. */
  get assignment(): Assignment {
    return this.#assignment;
  }

  set assignment(assignment: Assignment) {
    this.wasStaged ||= this.#assignment.isStaging === true;
    const isRolledBack = assignment.isRollback && !this.#assignment.isRollback;
    if (isRolledBack && this.dependencyRule === 'all') this.dependencyRule = 'resume';
    this.#assignment = assignment;
    this.#compare();
    if (this.stage && !isSameProcess(this.stage.assignment.spec, assignment.spec)) {
      this.stage = null;
      this.#report = { ...this.#report, isStaged: undefined };
    }
    this.retryIfVolumeMissing();
    if (!assignment.spec.selfOrganising && this.#report.usage) this.reportUsage(undefined);
    if (!assignment.spec.autoscale && this.loadSample) {
      this.loadSample = null;
      this.reportLoad(undefined);
    }
  }

  /**
   * The assignment that the runtime currently has for this instance, or null if nothing is left of
   * it there.
   */
  get runtimeAssignment(): Assignment | null {
    return this.#runtimeAssignment;
  }

  set runtimeAssignment(assignment: Assignment | null) {
    this.#runtimeAssignment = assignment;
    this.#compare();
  }

  /**
   * Whether the runtime has a different program from the one that the parent wants. A parent that
   * has lost its state can reuse an id.
   */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  #compare(): void {
    const atRuntime = this.#runtimeAssignment;
    this.#isOutdated = atRuntime !== null && !isSameProcess(atRuntime.spec, this.#assignment.spec);
  }

  get state(): InstanceState {
    return this.#report.state;
  }

  get endpoints(): readonly Endpoint[] {
    return this.#report.endpoints;
  }

  /** Moves the ports that listen on all addresses to `address` (agent/current-address). */
  followAddress(address: string): void {
    const isStale = (endpoint: Endpoint) => {
      if (endpoint.address === address) return false;
      const port = this.#assignment.spec.ports.find(({ name }) => name === endpoint.name);
      return !!port && !isRestricted(port) && (port.hostAddress ?? '0.0.0.0') === '0.0.0.0';
    };
    if (!this.endpoints.some(isStale)) return;
    const endpoints = this.endpoints.map((one) => (isStale(one) ? { ...one, address } : one));
    this.#report = { ...this.#report, endpoints };
    if (this.health) this.health.endpoints = endpoints;
  }

  /**
   * The report for the parent. Each change creates a new object, so that changes are cheap to
   * detect.
   */
  get report(): InstanceReport {
    return this.#report;
  }

  /** The restart reason and the warnings that are reported as long as the instance is running. */
  get notice(): string {
    return [this.restartReason, this.warning, this.#diskWarning].filter(Boolean).join('; ');
  }

  /**
   * Sets the instance's disk warning. `warning` is empty while its files are within
   * `resources.disk`.
   */
  reportDiskUse(warning: string): void {
    if (warning === this.#diskWarning) return;
    this.#diskWarning = warning;
    if (this.isReady) this.reportUsage(this.#report.usage);
  }

  /** Whether users can be sent to the instance. */
  get isReady(): boolean {
    return this.#report.state === 'RUNNING' && this.#report.ready === undefined;
  }

  setState(
    state: InstanceState,
    nowMs: number,
    changes: Partial<
      Pick<InstanceReport, 'reason' | 'endpoints' | 'restarts' | 'exitCode' | 'ready' | 'isStaged'>
    > = {},
  ): void {
    const before = this.#report;
    assertFollows(before.state, state, this.id);
    this.#hasRun ||= this.isProcessRunning;
    if (state !== 'STARTING' && state !== 'RUNNING') this.health = null;
    this.isRestartDue &&= this.isProcessRunning;
    const isUnready = state === 'STARTING' || state === 'FAILED' || changes.ready === false;
    const isSame = state === before.state && changes.ready === before.ready;
    if (!isSame) this.users = this.loadSample = null;
    const reason = reportedReason(changes.reason ?? '');
    const atMs = this.#clock.toWallMs(nowMs);
    this.#report = {
      ...before,
      ...changes,
      ...(state === 'FAILED' && { lastFailure: { reason, atMs } }),
      reason,
      state,
      ready: changes.ready,
      isStaged: changes.isStaged,
      isDeferred: this.isVolumeMissing || undefined,
      isFinal: (state === 'FAILED' && this.finalExit !== null) || undefined,
      isQueued: undefined,
      isDownloading: undefined,
      problem: undefined,
      hasRun: (isUnready && this.#hasRun) || undefined,
      usage: isSame ? before.usage : undefined,
      load: isSame ? before.load : undefined,
      sinceMs: isSame ? before.sinceMs : atMs,
    };
  }

  reportFinalExit({ exitCode, reason }: FinalExit, nowMs: number): void {
    // A one-off step may never be reported as running, which is when others show their warning.
    const said = [exitCode === 0 ? '' : reason, this.warning].filter(Boolean).join('; ');
    const state = exitCode === 0 ? 'COMPLETED' : 'FAILED';
    this.setState(state, nowMs, { exitCode, reason: said, endpoints: [] });
  }

  /**
   * A download that advances pauses the deadline of the rollout and resets the back-off, because a
   * slow link says nothing about the version. A retry that gets no further does neither.
   */
  reportDownload(progress: string, nowMs: number): void {
    this.#downloadProgress ??= new Set();
    if (this.#downloadProgress.has(progress)) return;
    if (this.#downloadProgress.size === PROGRESS_TEXTS_MAX) this.#downloadProgress.clear();
    this.#downloadProgress.add(progress);
    this.failures = 0;
    this.setState(this.state, nowMs, { reason: progress });
    const sinceMs = this.assignment.isStaging ? this.#clock.toWallMs(nowMs) : this.#report.sinceMs;
    this.#report = { ...this.#report, isQueued: true, isDownloading: true, sinceMs };
  }

  /** Reports that the instance waits for a dependency, so that no deadline runs for it. */
  reportWait(wait: DependencyWait, nowMs: number): void {
    const reason = reportedReason(wait.reason);
    if (this.#report.isQueued && this.#report.reason === reason) return;
    this.setState('SCHEDULED_NODE', nowMs, { reason });
    // Like an instance that fits no node, a blocked one needs an operator, but has not failed.
    const problem = { kind: 'unplaced', reason, isPartial: false } as const;
    this.#report = {
      ...this.#report,
      isQueued: true,
      problem: wait.isBlocked ? problem : undefined,
    };
  }

  /**
   * Updates the usage in the instance's report. `problem` explains why its users could not be
   * measured.
   */
  reportUsage(usage: InstanceUsage | undefined, problem = this.notice): void {
    const reason = reportedReason(problem);
    if (usage === this.#report.usage && reason === this.#report.reason) return;
    this.#report = { ...this.#report, usage, reason };
  }

  /** Adds to the ports that the program has opened at any of its starts. */
  reportOpenPorts(ports: readonly string[]): void {
    const known = this.#report.openPorts ?? [];
    const added = ports.filter((port) => !known.includes(port));
    if (added.length > 0) this.#report = { ...this.#report, openPorts: [...known, ...added] };
  }

  reportLoad(load: InstanceLoad | undefined): void {
    this.#report = { ...this.#report, load };
  }

  reportLock(lock: InstanceReport['lock']): void {
    if (!isEqual(lock, this.#report.lock)) this.#report = { ...this.#report, lock };
  }

  reportMigration(migration: MigrationReport | undefined): void {
    if (migration !== this.#report.migration) this.#report = { ...this.#report, migration };
  }

  get isProcessRunning(): boolean {
    return this.health !== null;
  }

  /**
   * Ends the back-off if the last start failed because of a missing volume. The data may be back,
   * or its loss may have been accepted.
   */
  retryIfVolumeMissing(): void {
    if (this.isVolumeMissing) this.nextStartAtMs = this.failures = 0;
  }

  forgetFailures(nowMs: number): void {
    if (this.isReady || this.finalExit !== null || !this.isWanted) return;
    this.nextStartAtMs = this.failures = 0;
    const isBackingOff = this.state === 'FAILED' && !this.isBusy && !this.isSuspended;
    if (isBackingOff) this.setState('SCHEDULED_NODE', nowMs, { endpoints: this.#report.endpoints });
    this.#report = { ...this.#report, restarts: 0 };
  }

  /** Whether the instance is in its restart back-off. */
  isPaused(nowMs: number): boolean {
    return nowMs < this.nextStartAtMs;
  }

  /**
   * The time at which the instance stops once the parent no longer wants it. It may keep serving
   * users until then.
   */
  endsAtMs(nowMs: number): number {
    if (this.state !== 'RUNNING' || this.withdrawal === null) return nowMs;
    const graceMs = this.users?.areConnected ? this.assignment.spec.stopGrace : 0;
    return this.withdrawal.endsAtMs(graceMs);
  }

  /** Whether the instance counts against the node's resources. A refused instance does not. */
  get reservesResources(): boolean {
    return this.refusal === null;
  }
}
