/** Follows the backup policy of one application: takes, copies, verifies and expires snapshots. */
import { nextStart } from '../../../adapters/cron/next-start.ts';
import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BackupStatus } from '../../../core/model/messages/volume-ids.ts';
import { COPY_DESTINATIONS, type CopyDestination } from '../../../core/model/spec/volume.ts';
import { type BackupSchedule, continueOrder, findExpired, isBackup } from '../core/policy.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';
import { Timetable } from '../core/timetable.ts';
import { hostVolumeOf, type LocalApplication } from './application.ts';
import { type JobProgress, toCodedError, UNWATCHED } from './job.ts';
import { verifySnapshot } from './restore.ts';
import { takeSnapshot } from './take-snapshot.ts';

/**
 * The shortest and longest back-off. A snapshot freezes the application, so it is retried rarely.
 */
const BACK_OFF_MS = {
  snapshot: [60_000, 6 * 3_600_000],
  verify: [3_600_000, 24 * 3_600_000],
  cleanup: [600_000, 6 * 3_600_000],
  store: [15_000, 900_000],
  peer: [15_000, 900_000],
} as const;
/** Each check costs a connection, which may be metered. */
const STORE_CHECK_MS = 6 * 3_600_000;
type Activity = keyof typeof BACK_OFF_MS;

export class BackupRunner {
  readonly #application: LocalApplication;
  readonly #timetables = { snapshot: new Timetable(nextStart), verify: new Timetable(nextStart) };
  readonly #running = new Set<Activity>();
  readonly #failures = new Map<Activity, { count: number; retryAtMs: number; problem: string }>();
  readonly #uploads = new KeyedQueue();
  /** While this is above 0, no file of a repository may be deleted. */
  #uploading = 0;
  /** Gives a node that cannot write its index a deadline, too. */
  #scheduleSeenMs: number | undefined;
  /** What the latest scheduled snapshot lacks, which only the status can show. */
  #warning: string | undefined;
  #checked: { schedules: readonly BackupSchedule[]; problem: string | undefined } | undefined;
  #storeCheckAtMs = 0;

  constructor(application: LocalApplication) {
    this.#application = application;
  }

  /** Starts whatever is due. */
  check(): void {
    const { folders, members, policy, snapshots } = this.#application;
    if (members.length === 0) return;
    this.#followSchedule('snapshot', () => this.#takeScheduled());
    this.#followSchedule('verify', async () => {
      const latest = snapshots.all.find(isBackup);
      if (latest) await this.verify(latest.id, UNWATCHED);
    });
    const isReady = this.#application.findUnready() === null;
    // A manual rollback takes a snapshot too, which must not displace the one that it will offer.
    const needed = snapshots.index.undoPoints.slice(-2).map(({ snapshot }) => snapshot);
    const expired = findExpired(snapshots.all, {
      isReady,
      keep: policy.keep,
      folders: [...folders.volumes, ...folders.hostFolders],
    }).filter((one) => !needed.includes(one.id) && one !== this.#application.findUndoSnapshot());
    if ((expired.length > 0 || snapshots.index.isPruneDue) && this.#uploading === 0)
      this.#attempt('cleanup', () => this.remove(expired));
    for (const to of COPY_DESTINATIONS) {
      const next = snapshots.all.find((one) => this.#needsCopy(one, to) && !expired.includes(one));
      if (next && policy.copyTo.includes(to))
        this.#attempt(to, () => this.#upload(next, to, UNWATCHED));
      else this.#failures.delete(to);
    }
    if (policy.copyTo.includes('store')) void this.#checkStore();
  }

  /** A store can be lost or replaced, for example with the root's disk, and nodes are not told. */
  async #checkStore(): Promise<void> {
    const { components, name, snapshots } = this.#application;
    const nowMs = components.clock.elapsedMs();
    if (nowMs < this.#storeCheckAtMs) return;
    this.#storeCheckAtMs = nowMs + STORE_CHECK_MS;
    try {
      for (const { id } of snapshots.all) {
        if (!snapshots.index.copies[id]?.includes('store')) continue;
        if (await (await components.openCopies()).isStored(name, id, components.signal)) return;
        await this.#recordCopy(id, 'store', false);
      }
    } catch {
      this.#storeCheckAtMs = nowMs + BACK_OFF_MS.store[1]; // the site may be offline
    }
  }

  /** Undefined without a snapshot or any schedule so far, except for requested host folders. */
  statusOf(volume: string): BackupStatus | undefined {
    const { folders, members, policy, snapshots } = this.#application;
    const { copies, damaged, scheduledSinceMs, verifiedAtMs, verifyProblem } = snapshots.index;
    const isHost = members.some((one) => hostVolumeOf(one) === volume);
    const own = snapshots.all.filter((one) =>
      isHost ? one.hostFolders.length > 0 : one.volumes.includes(volume),
    );
    const isCovered = isHost ? policy.hostFolders : folders.volumes.includes(volume);
    const schedules = isCovered ? policy.schedules.snapshot : [];
    const hadSchedule = scheduledSinceMs !== undefined && (isCovered || (isHost && own.length > 0));
    if (own.length + schedules.length === 0 && !hadSchedule)
      return isHost && isCovered ? {} : undefined;
    const backups = own.filter((one) => isBackup(one) && !damaged.includes(one.id));
    const complete = backups.find(({ id }) =>
      policy.copyTo.every((to) => copies[id]?.includes(to)),
    );
    if (schedules.length > 0) this.#scheduleSeenMs ??= this.#application.referenceMs;
    const sinceMs = Math.max(
      complete?.createdAtMs ?? 0,
      scheduledSinceMs ?? this.#scheduleSeenMs ?? 0,
    );
    // The schedule follows this node's clock, but the orchestrators judge by the root's.
    const { clockSkewMs } = this.#application.components.agent;
    const deadlineMs = this.#timetables.snapshot.findDeadline(schedules, sinceMs + clockSkewMs);
    return {
      snapshotAtMs: backups[0]?.createdAtMs,
      copiedAtMs: backups.find(({ id }) => copies[id]?.length)?.createdAtMs,
      verifiedAtMs,
      ...(deadlineMs !== undefined && { overdueAtMs: deadlineMs - clockSkewMs }),
      ...((deadlineMs !== undefined || hadSchedule) && { deadlineFromMs: sinceMs }),
      verifyProblem: isCovered ? verifyProblem : undefined,
      problem:
        this.#findScheduleProblem() ?? [...this.#failures.values()][0]?.problem ?? this.#warning,
    };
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
      const problem = first && `schedule: ${first.message}`.slice(0, limits.backupProblemLength);
      this.#checked = { schedules, problem };
    }
    return this.#checked?.problem;
  }

  /** Takes a snapshot for an operator, and makes one attempt at each copy. */
  async snapshotNow(progress: JobProgress): Promise<void> {
    const snapshot = await this.#take('manual', progress);
    const { folders, node, policy } = this.#application;
    const omitted = policy.hostFolders ? '' : folders.hostFolders.join(', ');
    if (omitted) progress.warn(`to include ${omitted}, set backup.hostFolders: true`);
    if (snapshot === null)
      throw new CodedError(
        'conflict',
        `the application has no data on ${node} yet; on a replacement box, run tendril volume restore`,
      );
    this.#failures.delete('snapshot');
    for (const to of policy.copyTo)
      await this.#upload(snapshot, to, progress).catch((error: unknown) =>
        progress.warn(`not copied to the ${to} yet; the node will retry. ${toCodedError(error)}`),
      );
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
      await this.#recordCopy(id, to, false);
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
    const warnings: string[] = [];
    await this.#take('schedule', { ...UNWATCHED, warn: (text) => warnings.push(text) });
    this.#warning = warnings[0]?.slice(0, limits.backupProblemLength);
  }

  #take(trigger: VolumeSnapshot['trigger'], progress: JobProgress): Promise<VolumeSnapshot | null> {
    return this.#application.runExclusively(async () => {
      const folders = await this.#application.findData();
      return folders && takeSnapshot(this.#application, { folders, progress, trigger });
    });
  }

  #needsCopy(snapshot: VolumeSnapshot, to: CopyDestination): boolean {
    const { copies, current } = this.#application.snapshots.index;
    return (
      isBackup(snapshot) && snapshot.repository === current && !copies[snapshot.id]?.includes(to)
    );
  }

  /** An upload may take hours, so only the listing of its files excludes other work. */
  #upload(snapshot: VolumeSnapshot, to: CopyDestination, progress: JobProgress): Promise<void> {
    const { components, snapshots } = this.#application;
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
        const transfer = { directory, onProgress, signal: components.signal };
        const copy = { files, password, snapshot: await this.#continueOrder(snapshot, to) };
        await (await components.openCopies()).upload(to, copy, transfer);
        await this.#recordCopy(snapshot.id, to, true);
        this.#failures.delete(to);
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

  #recordCopy(id: string, to: CopyDestination, exists: boolean): Promise<void> {
    return this.#application.snapshots.change(({ copies }) => {
      const others = copies[id]?.filter((one) => one !== to) ?? [];
      copies[id] = exists ? [...others, to] : others;
    });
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

  #attempt(activity: Activity, work: () => Promise<void>): void {
    const { agent, clock, logger, signal } = this.#application.components;
    const { count = 0, retryAtMs = 0 } = this.#failures.get(activity) ?? {};
    if (signal.aborted || this.#running.has(activity) || clock.elapsedMs() < retryAtMs) return;
    this.#running.add(activity);
    const failed = (error: unknown) => {
      const { code, message } = toCodedError(error);
      // The message may contain the names of files, which only the service's users may see.
      logger.warn({ application: this.#application.name, activity, code }, 'a backup step failed');
      const [minMs, maxMs] = BACK_OFF_MS[activity];
      this.#failures.set(activity, {
        count: count + 1,
        retryAtMs: clock.elapsedMs() + backOffMs(count, minMs, maxMs),
        problem: `${activity}: ${message}`.slice(0, limits.backupProblemLength),
      });
    };
    void work()
      .then(() => this.#failures.delete(activity), failed)
      .then(() => {
        this.#running.delete(activity);
        this.check();
        return agent.volumes.refresh();
      });
  }
}
