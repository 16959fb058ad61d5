/**
 * The snapshot before a migration or, with `backup.beforeUpdate`, before every update. The node
 * takes one while it stages the new version, so that a failure stops nothing. Just before the new
 * version starts, it replaces that snapshot with one that also has the latest changes.
 *
 *  - backups/default-never-fails-release: Without that setting, a snapshot neither fails a
 *    release nor uses up its deadline. If it fails, the migration reports a warning.
 */

import { SerialQueue } from '../../../async/serial-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import type { StartRequest } from '../../../ports/runtime.ts';
import { backupLimits } from '../core/limits.ts';
import { listStagedMigrations } from '../core/policy.ts';
import { addUndoPoint } from '../core/undo-points.ts';
import { digestProgram, type LocalApplication } from './application.ts';
import { toCodedError, UNWATCHED } from './job.ts';
import { type SnapshotOrder, takeSnapshot } from './take-snapshot.ts';

/** A snapshot from staging that is older than this is worth some downtime to replace. */
const STALE_MS = 30 * 60_000;
const BUSY_WAIT_MS = 60_000;
const BUSY_CHECK_MS = 500;

export class UpdateSnapshots {
  readonly #application: LocalApplication;
  /** The members of an application stage and start at the same time, and share one snapshot. */
  readonly #queue = new SerialQueue();
  /** For the migrations that start without a snapshot, by instance. */
  #warnings: ReadonlyMap<string, string> = new Map();

  constructor(application: LocalApplication) {
    this.#application = application;
  }

  report(): Pick<VolumeReport, 'beforeUpdate'> {
    const { name, snapshots } = this.#application;
    if (!snapshots.all.some(({ trigger }) => trigger === 'before-update')) return {};
    const found = this.#application.findUndoSnapshot();
    const undo = found && { id: found.id.slice(0, 8), createdAtMs: found.createdAtMs };
    return { beforeUpdate: { application: splitLevel(name).name, undo } };
  }

  /** With `backup.beforeUpdate`, rejects with a CodedError, which fails the update. */
  stage({ id: instance, isRollback }: Assignment): Promise<void> {
    return this.#queue.run(async () => {
      const { members, policy, snapshots } = this.#application;
      if (isRollback || snapshots.index.update?.instances.includes(instance)) return;
      const programs = members
        .filter(({ id, isStaging }) => !isStaging && id !== instance)
        .map(digestProgram);
      // A restart migrates no data, and may be what frees a full disk.
      const isNew = (one: Assignment) => !programs.includes(digestProgram(one));
      const migrations = listStagedMigrations(members).filter(isNew);
      if (!(policy.beforeUpdate ?? migrations.some(({ id }) => !this.#warnings.has(id)))) return;
      try {
        const snapshot = await this.#take();
        if (snapshot === undefined) {
          if (await this.#application.findData(true))
            this.#warn(migrations, 'its data is excluded from backups');
          return;
        }
        const staging = this.#application.members.flatMap(({ id, isStaging }) =>
          isStaging ? id : [],
        );
        await snapshots.change((index) => {
          index.update = { instances: [instance, ...staging], programs, snapshot };
        });
        void this.#application.components.agent.volumes.refresh();
      } catch (error) {
        const { code, details, message } = toCodedError(error);
        if (!policy.beforeUpdate) return this.#warn(migrations, message);
        const starting = this.#application.members.filter(
          ({ id, isStaging }) => isStaging || id === instance,
        );
        if (programs.length > 0 && !starting.some(isNew)) return;
        const what = `${withoutTitle(code, message)} (in the snapshot for backup.beforeUpdate)`;
        throw new CodedError(code, what.trimStart(), details, error);
      }
    });
  }

  #warn(migrations: readonly Assignment[], cause: string): void {
    const warning = `no snapshot was taken before this migration: ${cause}`;
    this.#warnings = new Map(migrations.map(({ id }) => [id, warning]));
  }

  /** Never rejects, because the old version has already stopped. */
  async prepare({ assignment: { id: instance }, onWarning }: StartRequest): Promise<void> {
    const { components, name, snapshots } = this.#application;
    const warning = this.#warnings.get(instance);
    if (warning) onWarning?.(warning);
    if (!snapshots.index.update?.instances.includes(instance)) return;
    await this.#queue
      .run(async () => {
        const { update } = snapshots.index;
        if (!update) return;
        const starting = this.#application.members.map(digestProgram);
        const point = { programs: update.programs, snapshot: update.snapshot };
        try {
          const { createdAtMs = 0 } = snapshots.all.find(({ id }) => id === update.snapshot) ?? {};
          await this.#waitIfStale(createdAtMs);
          // Other work may take long, or may itself be waiting for this start to end.
          if (!this.#application.isBusy)
            point.snapshot = (await this.#take(createdAtMs)) ?? point.snapshot;
          if (point.snapshot !== update.snapshot) await snapshots.unlist([update.snapshot]);
        } finally {
          await snapshots.change((index) => {
            delete index.update;
            index.undoPoints = addUndoPoint(index.undoPoints, point, starting);
          });
        }
      })
      .catch((error: unknown) => {
        const details = { application: name, code: toCodedError(error).code };
        components.logger.warn(details, 'keeping the snapshot from when the update was staged');
      });
  }

  /** A version may be staged days before its window, in which the nightly backup runs too. */
  async #waitIfStale(createdAtMs: number): Promise<void> {
    const { components, referenceMs } = this.#application;
    if (referenceMs - createdAtMs < STALE_MS) return;
    for (let ms = 0; ms < BUSY_WAIT_MS && this.#application.isBusy; ms += BUSY_CHECK_MS)
      await sleep(components.clock, BUSY_CHECK_MS);
  }

  #take(refreshesMs?: number): Promise<string | undefined> {
    const application = this.#application;
    const { components, members, policy } = application;
    const take = (bounds?: Pick<SnapshotOrder, 'freezeMs' | 'signal'>) =>
      application.runExclusively(async () => {
        bounds?.signal?.throwIfAborted();
        const folders = await application.findData();
        if (folders === null) return undefined;
        const order = { folders, progress: UNWATCHED, trigger: 'before-update' } as const;
        return (await takeSnapshot(application, { ...order, ...bounds, refreshesMs })).id;
      });
    if (policy.beforeUpdate) return take();
    // backups/default-never-fails-release
    const limitMs = Math.min(...members.map(({ spec }) => spec.update.deadline)) / 2;
    const aborter = new AbortController();
    const signal = AbortSignal.any([aborter.signal, components.signal]);
    return new Promise((resolve, reject) => {
      const cancelTimer = components.clock.startTimer(limitMs, () => {
        aborter.abort(
          new CodedError('volume_failed', 'it needs more than half of update.deadline'),
        );
        reject(signal.reason);
      });
      take({ freezeMs: backupLimits.defaultFreezeMs, signal })
        .then(resolve, reject)
        .finally(cancelTimer);
    });
  }
}
