/** Follows the backup policy of one application: takes, copies, verifies and expires snapshots. */

import { nextStart } from '../../../adapters/cron/next-start.ts';
import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import { detectRestic } from '../../../adapters/native/linux/restic-version.ts';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError, type ErrorCode, withoutTitle } from '../../../core/model/errors.ts';
import type { ReportedBackup, VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { COPY_DESTINATIONS, type CopyDestination } from '../../../core/model/spec/volume.ts';
import { type BackupSchedule, findExemption } from '../../../data/core/backup-settings.ts';
import { COPY_LOST } from '../../../data/core/backup-status.ts';
import { backupLimits } from '../core/limits.ts';
import { continueOrder, findExpired } from '../core/policy.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';
import { isBackup } from '../core/snapshot-choice.ts';
import { Timetable } from '../core/timetable.ts';
import type { LocalApplication } from './application.ts';
import { reportBackup, STORE_IS_LOCAL } from './backup-report.ts';
import { type JobProgress, toCodedError, UNWATCHED } from './job.ts';
import type { SnapshotIndex } from './local-snapshots.ts';
import { verifySnapshot } from './restore.ts';
import { whileSendingAhead } from './send-ahead.ts';
import { type DataSurvey, folderOf, surveyData } from './survey.ts';
import { takeSnapshot } from './take-snapshot.ts';

/**
 * The shortest and longest back-off. A snapshot freezes the application, so it is retried rarely.
 */
const BACK_OFF_MS = {
  snapshot: [60_000, 6 * 3_600_000],
  verify: [3_600_000, 24 * 3_600_000],
  cleanup: [600_000, 6 * 3_600_000],
  survey: [60_000, 3_600_000],
  recheck: [60_000, 900_000],
  store: [15_000, 900_000],
  peer: [15_000, 900_000],
} as const;
type Activity = keyof typeof BACK_OFF_MS;

/** These failures end by themselves, so they count only once the backup is overdue. */
const PASSING: readonly ErrorCode[] = [
  ...(['unreachable', 'unavailable', 'too_slow', 'not_leading', 'no_quorum'] as const),
  ...(['conflict', 'volume_missing'] as const),
];
/** Each retry of a refused default copy costs a connection, which may be metered. */
const REFUSED_COPY_MS = 6 * 3_600_000;
/** How often the node looks at mounts and at restic, normally and while it has found a fault. */
const SURVEY_MS = { usual: 3_600_000, faulty: 60_000 };
const CHANGE_CHECK_MS = 100;
const DAY_MS = 86_400_000;

export class BackupRunner {
  readonly #application: LocalApplication;
  readonly #timetables = { snapshot: new Timetable(nextStart), verify: new Timetable(nextStart) };
  readonly #running = new Set<Activity>();
  readonly #failures = new Map<Activity, { count: number; retryAtMs: number; problem: string }>();
  /** A full disk cannot store them in the index. */
  readonly #unsavedObstacles = new Map<Activity, string>();
  readonly #uploads = new KeyedQueue();
  /** While this is above 0, no file of a repository may be deleted. */
  #uploading = 0;
  /** Gives a node that cannot write its index a deadline, too. */
  readonly #startMs: number;
  #checked: { schedules: readonly BackupSchedule[]; problem: string | undefined } | undefined;
  #reports: readonly VolumeReport[] = [];
  #survey: DataSurvey | undefined;
  #surveyed = { subject: '', dueMs: 0 };
  /** Undefined until restic has been looked for, and null once it has been found. */
  #resticProblem: string | null | undefined;
  /** The value of `lostCopies` at the last check of the store. */
  #checkedLosses: number | undefined;
  #isCopyLost = false;
  #defaultSnapshot: AbortController | undefined;

  constructor(application: LocalApplication) {
    this.#application = application;
    this.#startMs = application.referenceMs;
  }

  /** Starts whatever is due. `reports` has all data of the node. */
  check(reports: readonly VolumeReport[]): void {
    const { components, orders, policy, snapshots } = this.#application;
    this.#application.claimData();
    const own = reports.filter((one) => this.#application.owns(one));
    this.#reports = reports;
    if (own.length === 0 && !snapshots.index.orders) return;
    const subject = JSON.stringify([orders, own.map(({ id, state }) => [id, state])]);
    const isNew = subject !== this.#surveyed.subject;
    if (isNew || components.clock.elapsedMs() > this.#surveyed.dueMs)
      this.#attempt('survey', () => this.#look(subject, reports));
    if (this.#resticProblem !== null) return;
    this.#followSchedule('snapshot', () => this.#takeScheduled());
    this.#followSchedule('verify', async () => {
      const latest = snapshots.all.find(isBackup);
      if (latest) await this.verify(latest.id, UNWATCHED);
    });
    const isReady = this.#application.findUnready() === null;
    // A manual rollback takes a snapshot too, which must not displace the one that it will offer.
    const needed = snapshots.index.undoPoints.slice(-2).map(({ snapshot }) => snapshot);
    const expired = findExpired(snapshots.all, { isReady, keep: policy.keep }).filter(
      (one) => !needed.includes(one.id) && one !== this.#application.findUndoSnapshot(),
    );
    if ((expired.length > 0 || snapshots.index.isPruneDue) && this.#uploading === 0)
      this.#attempt('cleanup', () => this.remove(expired));
    // A new policy may exclude data that is waiting to be copied.
    for (const to of isEqual(orders, snapshots.index.orders) ? COPY_DESTINATIONS : []) {
      const candidates = policy.copyTo.includes(to) ? snapshots.all : [];
      const next = candidates.find((one) => this.#needsCopy(one, to) && !expired.includes(one));
      if (next) this.#attempt(to, () => this.#upload(next, to, UNWATCHED), this.#isUnasked(next));
      else this.#failures.delete(to);
    }
    const { assignments } = components.agent.core;
    const losses = Math.max(0, ...assignments.map((one) => one.backup?.[0]?.order.lostCopies ?? 0));
    if (losses !== this.#checkedLosses && policy.copyTo.includes('store'))
      this.#attempt('recheck', () => this.#checkStore(losses));
  }

  /** Stores the policy with the data, and finds out in advance what cannot be backed up. */
  async #look(subject: string, reports: readonly VolumeReport[]): Promise<void> {
    const { components, orders, referenceMs, snapshots } = this.#application;
    if (this.#resticProblem !== null) {
      const { available, detail } = await detectRestic(components.signal).catch((error) => ({
        available: false,
        detail: toCodedError(error).message,
      }));
      this.#resticProblem = available ? null : detail;
    }
    const { data: before, orders: earlier } = snapshots.index;
    const own = reports.filter((one) => this.#application.owns(one));
    const data = [...new Set(own.map(({ name }) => name))];
    const hasNewOrders = !isEqual(orders, earlier);
    const hasNewData = data.some((name) => !before.includes(name));
    // A copy has all files of its repository, so excluded data needs a new one.
    const exempt = own.filter((one) => findExemption(this.#application.policy, one)).map(folderOf);
    const wouldSendExempt = snapshots.all.some(
      (one) =>
        this.#needsCopy(one, 'store') &&
        [...one.volumes, ...one.hostFolders].some((folder) => exempt.includes(folder)),
    );
    if (hasNewOrders || hasNewData)
      await snapshots.change((index) => {
        index.orders = [...orders];
        index.data = [...new Set([...before, ...data])].slice(-limits.reportedVolumes);
        if (earlier) index.scheduledSinceMs = referenceMs;
        // The new policy may be the remedy, so a night that has failed is repeated at once.
        const hasFailed = index.obstacles.snapshot || wouldSendExempt;
        if (hasNewOrders && wouldSendExempt) delete index.current;
        if (hasNewOrders && hasFailed && index.lastRunMs.snapshot)
          index.lastRunMs.snapshot -= DAY_MS;
        if (hasNewOrders) index.obstacles = {};
      });
    if (hasNewOrders) for (const one of [this.#failures, this.#unsavedObstacles]) one.clear();
    this.#survey = await surveyData(this.#application, reports);
    const isFaulty = this.#resticProblem !== null || this.#survey.gaps.size > 0;
    const dueMs = components.clock.elapsedMs() + SURVEY_MS[isFaulty ? 'faulty' : 'usual'];
    this.#surveyed = { subject, dueMs };
  }

  /** Runs at each start, and when an orchestrator has found that its store lacks a copy. */
  async #checkStore(losses: number): Promise<void> {
    const { components, name, snapshots } = this.#application;
    const { copies, stored } = snapshots.index;
    const copied = snapshots.all.filter(({ id }) => copies[id]?.includes('store'));
    const isExpired = stored && !copied.some(({ id }) => id === stored.snapshot.id);
    for (const snapshot of isExpired ? [...copied, stored.snapshot] : copied) {
      const store = await components.openCopies();
      const depth = await store.findStored(name, snapshot.id, components.signal);
      if (depth === null || snapshot.id !== stored?.snapshot.id)
        await this.#recordCopy(snapshot, 'store', depth);
      this.#isCopyLost ||= depth === null;
      if (depth !== null) break;
    }
    this.#checkedLosses = losses;
    if (this.#isCopyLost) this.#failures.delete('store');
  }

  statusOf(data: VolumeReport): ReportedBackup | undefined {
    const { components, policy, snapshots } = this.#application;
    if (!this.#application.owns(data)) return undefined;
    // The schedule follows this node's clock, but the orchestrators judge by the root's.
    const { clockSkewMs } = components.agent;
    const isResending =
      this.#isCopyLost && snapshots.all.some((one) => this.#needsCopy(one, 'store'));
    return reportBackup(this.#application, data, {
      survey: this.#survey,
      obstacle:
        this.#resticProblem ??
        this.#findScheduleProblem() ??
        [...this.#unsavedObstacles.values()][0] ??
        (isResending && !snapshots.index.obstacles.store ? COPY_LOST : undefined),
      problem: this.#findScheduleProblem() ?? [...this.#failures.values()][0]?.problem,
      sinceMs: snapshots.index.scheduledSinceMs ?? this.#startMs,
      findDeadline: (lastMs) => {
        const { snapshot: timetable } = this.#timetables;
        const deadlineMs = timetable.findDeadline(policy.schedules.snapshot, lastMs + clockSkewMs);
        return deadlineMs === undefined ? undefined : deadlineMs - clockSkewMs;
      },
    });
  }

  /** The orchestrator checks the schedules of a manifest, but not those with a site's values. */
  #findScheduleProblem(): string | undefined {
    const { components, policy } = this.#application;
    const schedules = [...policy.schedules.snapshot, ...policy.schedules.verify];
    // Parsing a schedule is too slow for every report.
    if (!isEqual(schedules, this.#checked?.schedules)) {
      const [first] = schedules.flatMap(
        (one) => scheduleProblem(one, components.clock.nowMs()) ?? [],
      );
      this.#checked = { schedules, problem: first && `schedule: ${first.message}` };
    }
    return this.#checked?.problem;
  }

  /** Takes a snapshot for an operator, and makes one attempt at each copy. */
  async snapshotNow(progress: JobProgress): Promise<void> {
    const application = this.#application;
    const { components, node, policy } = application;
    const { gaps, snapshot } = await application.runExclusively(async () => {
      const folders = (await application.findData()) ?? (await application.findData(true));
      if (folders === null) {
        const [gap] = this.#survey?.gaps.values() ?? [];
        const advice = 'on a replacement box, run tendril volume restore';
        throw new CodedError(
          'conflict',
          gap ?? `the application has no data on ${node} yet; ${advice}`,
        );
      }
      const order = { folders, progress, trigger: 'manual' } as const;
      const take = () => takeSnapshot(application, order);
      const isSent = policy.copyTo.includes('store');
      const snapshot = await (isSent ? whileSendingAhead(application, take) : take());
      return { gaps: folders.gaps, snapshot };
    });
    await this.#noteOutcome('snapshot', undefined);
    const name = `snapshot ${snapshot.id.slice(0, 8)}`;
    const failures: CodedError[] = [];
    for (const to of policy.copyTo)
      await this.#upload(snapshot, to, progress).catch((error: unknown) => {
        const { code, message } = toCodedError(error);
        const outcome = `${name} is on the node, which will retry the copy to the ${to}`;
        failures.push(new CodedError(code, `${withoutTitle(code, message)}; ${outcome}`));
      });
    if (failures[0]) throw failures[0];
    for (const [folder, gap] of gaps)
      throw new CodedError('volume_failed', `${name} lacks files of ${folder}: ${gap}`);
    if (isEqual(policy.copyTo, ['store']) && components.isStoreLocal())
      progress.warn(STORE_IS_LOCAL);
  }

  /** Discards a default snapshot that is being taken (backups/default-is-harmless). */
  giveWay(): void {
    this.#defaultSnapshot?.abort(new CodedError('conflict', 'the snapshot gave way to a change'));
  }

  /** Checks a snapshot, has its copies checked where they are, and repairs damaged ones. */
  async verify(id: string, progress: JobProgress): Promise<void> {
    const { snapshots } = this.#application;
    try {
      await this.#checkSnapshot(id, progress);
    } catch (error) {
      const { code, message } = toCodedError(error);
      // A lost link or another running check says nothing about the snapshot.
      const isPostponed = ['unreachable', 'unavailable', 'conflict'].includes(code);
      if (!isPostponed && snapshots.all.some((one) => one.id === id))
        await snapshots.change((index) => {
          index.verifyProblem = `snapshot ${id.slice(0, 8)}: ${message}`.slice(
            0,
            limits.backupProblemLength,
          );
          if (code === 'snapshot_damaged' || code === 'not_found')
            index.damaged = [...new Set([...index.damaged, id])];
        });
      throw error;
    }
    this.#failures.delete('verify');
    await snapshots.change((index) => {
      index.verifiedAtMs = this.#application.referenceMs;
      index.verifyProblem = undefined;
      index.damaged = index.damaged.filter((one) => one !== id);
    });
  }

  async #checkSnapshot(id: string, progress: JobProgress): Promise<void> {
    const { components, name, policy, snapshots } = this.#application;
    await verifySnapshot(this.#application, id, progress);
    const snapshot = snapshots.all.find((one) => one.id === id);
    for (const to of policy.copyTo) {
      if (!snapshot || !snapshots.index.copies[id]?.includes(to)) continue;
      progress.step(`checking the copy in the ${to}`);
      if (await (await components.openCopies()).check(to, name, id, components.signal)) continue;
      progress.warn(`the copy in the ${to} was damaged or missing, so it is sent again`);
      await this.#recordCopy(snapshot, to, null);
      await this.#upload(snapshot, to, progress);
    }
  }

  remove(removed: readonly VolumeSnapshot[]): Promise<void> {
    const { components, snapshots } = this.#application;
    return this.#application.runExclusively(async () => {
      if (this.#uploading > 0) await snapshots.unlist(removed.map(({ id }) => id));
      else await snapshots.remove(removed, components.signal);
    });
  }

  async #takeScheduled(): Promise<void> {
    const application = this.#application;
    const { components, members, policy } = application;
    const { isDefault, restoreMaxAgeMs } = policy;
    const hasSchedule = application.orders.some(({ schedule }) => schedule);
    const aborter = new AbortController();
    const order = {
      progress: UNWATCHED,
      trigger: 'schedule',
      signal: AbortSignal.any([aborter.signal, components.signal]),
      freezeMs: isDefault ? backupLimits.defaultFreezeMs : backupLimits.freezeMs,
      // An automatic restore goes by the age of the snapshot.
      skipsUnchanged: members.length === 0 || !(hasSchedule || restoreMaxAgeMs),
    } as const;
    if (isDefault) void this.#giveWayToChanges(aborter);
    try {
      await application.runExclusively(async () => {
        const folders = await application.findData();
        this.#surveyed.dueMs = 0;
        if (folders) await takeSnapshot(application, { ...order, folders });
      });
    } catch (error) {
      aborter.signal.throwIfAborted();
      // Another attempt would freeze the application again, perhaps while it has users.
      if (isDefault && !PASSING.includes(toCodedError(error).code))
        await application.snapshots
          .change(({ lastRunMs }) =>
            Object.assign(lastRunMs, { snapshot: components.clock.nowMs() }),
          )
          .catch(() => undefined);
      throw error;
    } finally {
      aborter.abort();
    }
  }

  /** The agent starts and stops no frozen instance, so the snapshot watches for changes. */
  async #giveWayToChanges(aborter: AbortController): Promise<void> {
    const describe = () =>
      this.#application.members.map(({ id, isStaging, stop }) => [id, isStaging, stop?.id]).join();
    const before = describe();
    this.#defaultSnapshot = aborter;
    while (!aborter.signal.aborted) {
      if (describe() !== before) this.giveWay();
      await sleep(this.#application.components.clock, CHANGE_CHECK_MS, aborter.signal);
    }
  }

  #needsCopy(snapshot: VolumeSnapshot, to: CopyDestination): boolean {
    const { components, snapshots } = this.#application;
    const { copies, current } = snapshots.index;
    if (!isBackup(snapshot) || snapshot.repository !== current) return false;
    if (copies[snapshot.id]?.includes(to) || !this.#application.policy.copyTo.includes(to))
      return false;
    const isNothingWanted = this.#survey?.volumes.length === 0 && !this.#survey.hostFolders[0];
    if (snapshot.trigger === 'schedule' && isNothingWanted) return false;
    // Such a copy would only take the space of the services.
    return !(to === 'store' && this.#isUnasked(snapshot) && components.isStoreLocal());
  }

  #isUnasked({ trigger }: VolumeSnapshot): boolean {
    return trigger === 'schedule' && this.#application.policy.isDefault;
  }

  /** An upload may take hours, so only the listing of its files excludes other work. */
  #upload(snapshot: VolumeSnapshot, to: CopyDestination, progress: JobProgress): Promise<void> {
    const { components, policy, snapshots } = this.#application;
    const step = `snapshot ${snapshot.id.slice(0, 8)} is on the node; copying to the ${to}`;
    const onProgress = (bytes: number, totalBytes: number) =>
      progress.step(`${step}: ${roundBytes(bytes)} of ${roundBytes(totalBytes)}`);
    progress.step(step);
    return this.#uploads.run(to, async () => {
      if (snapshots.index.copies[snapshot.id]?.includes(to)) return;
      const repository = await snapshots.openRepository(snapshot.repository);
      const { directory, password } = repository;
      try {
        const all = await this.#application.runExclusively(() => {
          this.#uploading += 1;
          return repository.listFiles();
        });
        const files = all.filter(
          ({ path }) => !path.startsWith('snapshots/') || path.endsWith(snapshot.id),
        );
        const allowance = this.#isUnasked(snapshot) && { monthlyBudget: policy.monthlyBudget };
        const transfer = { directory, onProgress, signal: components.signal };
        const copy = { files, password, snapshot: await this.#continueOrder(snapshot, to) };
        const store = await components.openCopies();
        const depth = await store.upload(to, copy, {
          ...transfer,
          ...(allowance && { allowance }),
        });
        await this.#recordCopy(copy.snapshot, to, depth);
        if (to === 'store') this.#isCopyLost = false;
        await this.#noteOutcome(to, undefined);
      } catch (error) {
        if (toCodedError(error).code === 'snapshot_damaged')
          await snapshots.retire(snapshot.repository);
        throw error;
      } finally {
        this.#uploading -= 1;
      }
    });
  }

  /** Returns the snapshot with its final `order`. */
  async #continueOrder(snapshot: VolumeSnapshot, to: CopyDestination): Promise<VolumeSnapshot> {
    const { components, name, snapshots } = this.#application;
    if (!snapshots.index.continuesOrder) {
      const copies = await components.openCopies();
      const { items, problems } = await copies.list(name, components.signal);
      await snapshots.change((index) => {
        const isCopied = ({ id }: VolumeSnapshot) => index.copies[id]?.includes(to) === true;
        index.snapshots = continueOrder(index.snapshots, isCopied, items);
        index.continuesOrder = problems.length === 0;
      });
    }
    return snapshots.all.find(({ id }) => id === snapshot.id) ?? snapshot;
  }

  /** `depth` is null if the destination lacks the copy. */
  #recordCopy(snapshot: VolumeSnapshot, to: CopyDestination, depth: number | null): Promise<void> {
    const { components, referenceMs, snapshots } = this.#application;
    const { id, order } = snapshot;
    return snapshots.change((index) => {
      const { copies, stored } = index;
      const others = copies[id]?.filter((one) => one !== to) ?? [];
      if (index.snapshots.some((one) => one.id === id))
        copies[id] = depth === null ? others : [...others, to];
      if (to !== 'store') return;
      if (depth === null && stored?.snapshot.id === id) delete index.stored;
      if (depth === null || order < (stored?.snapshot.order ?? 0)) return;
      index.stored = { snapshot, depth, atMs: referenceMs + 1, isLocal: components.isStoreLocal() };
    });
  }

  /** Remembers a lasting failure across restarts, or forgets all failures of the activity. */
  async #noteOutcome(activity: Activity, obstacle: string | undefined): Promise<void> {
    const { snapshots } = this.#application;
    if (obstacle === undefined) this.#failures.delete(activity);
    this.#unsavedObstacles.delete(activity);
    if (!isEssential(activity) || snapshots.index.obstacles[activity] === obstacle) return;
    await snapshots
      .change(({ obstacles }) => Object.assign(obstacles, { [activity]: obstacle }))
      .catch(() => obstacle && this.#unsavedObstacles.set(activity, obstacle));
  }

  #followSchedule(activity: 'snapshot' | 'verify', run: () => Promise<unknown>): void {
    const { components, policy, snapshots } = this.#application;
    const { clock } = components;
    const schedules = policy.schedules[activity];
    const lastRunMs = snapshots.index.lastRunMs[activity];
    if (schedules.length === 0) {
      this.#failures.delete(activity);
      return;
    }
    const timetable = this.#timetables[activity];
    const correctedMs = timetable.correct(lastRunMs, clock.nowMs(), clock.elapsedMs());
    if (correctedMs === null && !timetable.isDue(schedules, lastRunMs ?? 0, clock.nowMs())) return;
    this.#attempt(activity, async () => {
      if (correctedMs === null) await run().then(() => timetable.noteRun(clock.elapsedMs()));
      await snapshots.change((index) => {
        index.lastRunMs[activity] = correctedMs ?? clock.nowMs();
        index.scheduledSinceMs = Math.min(
          index.scheduledSinceMs ?? Infinity,
          this.#application.referenceMs,
        );
      });
    });
  }

  #attempt(activity: Activity, work: () => Promise<void>, isDefaultCopy = false): void {
    const { agent, clock, logger, signal } = this.#application.components;
    const { count = 0, retryAtMs = 0 } = this.#failures.get(activity) ?? {};
    if (signal.aborted || this.#running.has(activity) || clock.elapsedMs() < retryAtMs) return;
    this.#running.add(activity);
    const failed = async (error: unknown) => {
      const { code, message } = toCodedError(error);
      // The message may contain the names of files, which only the service's users may see.
      logger.warn({ application: this.#application.name, activity, code }, 'a backup step failed');
      const [minMs, maxMs] = BACK_OFF_MS[activity];
      const isLasting = !PASSING.includes(code) && !signal.aborted;
      const waitMs = isLasting && isDefaultCopy ? REFUSED_COPY_MS : backOffMs(count, minMs, maxMs);
      const problem = `${activity}: ${message}`;
      this.#failures.set(activity, {
        count: count + 1,
        retryAtMs: clock.elapsedMs() + waitMs,
        problem,
      });
      if (isLasting) await this.#noteOutcome(activity, problem);
    };
    void work()
      .then(() => this.#noteOutcome(activity, undefined), failed)
      .then(() => {
        this.#running.delete(activity);
        this.check(this.#reports);
        return agent.volumes.refresh();
      });
  }
}

/** Whether the data has no backup while the activity fails. */
function isEssential(activity: Activity): activity is keyof SnapshotIndex['obstacles'] {
  return activity === 'snapshot' || activity === 'store' || activity === 'peer';
}
