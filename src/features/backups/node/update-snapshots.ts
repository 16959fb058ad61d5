/**
 * Carries out `backup.beforeUpdate`. The node takes a snapshot while it stages the new version, so
 * that a failure stops nothing. Just before the new version starts, it replaces that snapshot with
 * one that also has the latest changes.
 */

import { SerialQueue } from '../../../async/serial-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { addUndoPoint } from '../core/undo-points.ts';
import { digestProgram, type LocalApplication } from './application.ts';
import { toCodedError, UNWATCHED } from './job.ts';
import { takeSnapshot } from './take-snapshot.ts';

/** A snapshot from staging that is older than this is worth some downtime to replace. */
const STALE_MS = 30 * 60_000;
const BUSY_WAIT_MS = 60_000;
const BUSY_CHECK_MS = 500;

export class UpdateSnapshots {
  readonly #application: LocalApplication;
  /** The members of an application stage and start at the same time, and share one snapshot. */
  readonly #queue = new SerialQueue();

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

  /** Rejects with a CodedError, which fails the update. */
  stage(instance: string): Promise<void> {
    return this.#queue.run(async () => {
      const { snapshots } = this.#application;
      if (snapshots.index.update?.instances.includes(instance)) return;
      const programs = this.#application.members
        .filter(({ id, isStaging }) => !isStaging && id !== instance)
        .map(digestProgram);
      try {
        const snapshot = await this.#take();
        if (snapshot === undefined) return;
        const staging = this.#application.members.flatMap(({ id, isStaging }) =>
          isStaging ? id : [],
        );
        await snapshots.change((index) => {
          index.update = { instances: [instance, ...staging], programs, snapshot };
        });
        void this.#application.components.agent.volumes.refresh();
      } catch (error) {
        // A restart migrates no data, and may be what frees a full disk.
        const starting = this.#application.members.filter(
          ({ id, isStaging }) => isStaging || id === instance,
        );
        if (programs.length > 0 && starting.every((one) => programs.includes(digestProgram(one))))
          return;
        const { code, details, message } = toCodedError(error);
        const what = `${withoutTitle(code, message)} (in the snapshot for backup.beforeUpdate)`;
        throw new CodedError(code, what.trimStart(), details, error);
      }
    });
  }

  /** Never rejects, because the old version has already stopped. */
  async prepare(instance: string): Promise<void> {
    const { components, name, snapshots } = this.#application;
    if (!snapshots.index.update?.instances.includes(instance)) return;
    await this.#queue
      .run(async () => {
        const { update } = snapshots.index;
        if (!update) return;
        const starting = this.#application.members.map(digestProgram);
        const point = { programs: update.programs, snapshot: update.snapshot };
        try {
          await this.#waitIfStale(update.snapshot);
          // Other work may take long, or may itself be waiting for this start to end.
          if (!this.#application.isBusy) point.snapshot = (await this.#take()) ?? point.snapshot;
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
  async #waitIfStale(snapshot: string): Promise<void> {
    const { components, referenceMs, snapshots } = this.#application;
    const { createdAtMs = 0 } = snapshots.all.find(({ id }) => id === snapshot) ?? {};
    if (referenceMs - createdAtMs < STALE_MS) return;
    for (let ms = 0; ms < BUSY_WAIT_MS && this.#application.isBusy; ms += BUSY_CHECK_MS)
      await sleep(components.clock, BUSY_CHECK_MS);
  }

  #take(): Promise<string | undefined> {
    const application = this.#application;
    return application.runExclusively(async () => {
      const folders = await application.findData();
      if (folders === null) return undefined;
      const order = { folders, progress: UNWATCHED, trigger: 'before-update' } as const;
      return (await takeSnapshot(application, order)).id;
    });
  }
}
