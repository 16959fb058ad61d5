/** One application on this node: its instances, its folders and its snapshots. */

import { createHash } from 'node:crypto';
import { realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { listMountPoints, requireResponsive } from '../../../adapters/native/host-folder-probe.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { expectsHostFolders, type VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { isOnInnerMount, overlaps } from '../../../core/model/spec/host-folders.ts';
import { programOf } from '../../../core/model/spec/spec-change.ts';
import { HOST_FOLDERS } from '../../../core/model/spec/volume.ts';
import {
  applicationOfUser,
  type DataFolders,
  dataUserOf,
  foldersOfApplication,
} from '../../../data/core/application-data.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { backupLimits } from '../core/limits.ts';
import { type BackupPolicy, isBackup, policyOf } from '../core/policy.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';
import { findUndoPoint } from '../core/undo-points.ts';
import type { SnapshotCopies } from '../ports/snapshot-copies.ts';
import type { LocalSnapshots } from './local-snapshots.ts';

export interface BackupComponents {
  readonly agent: AgentDriver;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly openCopies: () => Promise<SnapshotCopies>;
  /** Aborts when tendril stops. */
  readonly signal: AbortSignal;
}

export class LocalApplication {
  readonly components: BackupComponents;
  readonly snapshots: LocalSnapshots;
  readonly name: string;
  readonly node: string;
  readonly #queue = new SerialQueue();
  #queued = 0;

  constructor(
    components: BackupComponents,
    init: Pick<LocalApplication, 'name' | 'node' | 'snapshots'>,
  ) {
    this.components = components;
    this.snapshots = init.snapshots;
    this.name = init.name;
    this.node = init.node;
  }

  get members(): readonly Assignment[] {
    return this.#wanted.filter((one) => applicationOfUser(dataUserOf(one)) === this.name);
  }

  /** The instances of all other applications on this node. */
  get neighbours(): readonly Assignment[] {
    return this.#wanted.filter((one) => applicationOfUser(dataUserOf(one)) !== this.name);
  }

  get #wanted(): readonly Assignment[] {
    const { core } = this.components.agent;
    const ids = new Set(core.assignments.map(({ id }) => id));
    return [...ids].flatMap((id) => core.assignmentsOf(id).slice(0, 1));
  }

  get policy(): BackupPolicy {
    return policyOf(this.members);
  }

  get folders(): DataFolders {
    return foldersOfApplication(this.members.map(dataUserOf));
  }

  /** Why the application is not ready on this node, or null if it is. */
  findUnready(): string | null {
    const members = this.members.filter(({ isStaging }) => !isStaging);
    for (const { id } of members) {
      const { ready, reason, state } = this.components.agent.core.reports.get(id) ?? {};
      if (state === 'COMPLETED' || (state === 'RUNNING' && ready !== false)) continue;
      return `${id} is not ready: ${reason || state}`;
    }
    return members.length > 0 ? null : `the application does not run on ${this.node}`;
  }

  /** The root's time, so that ages are right even if this node's clock is wrong. */
  get referenceMs(): number {
    return Math.max(
      0,
      Math.round(this.components.clock.nowMs() - this.components.agent.clockSkewMs),
    );
  }

  /** After a rollback: the snapshot from when the current version last ran. */
  findUndoSnapshot(): VolumeSnapshot | undefined {
    const { members, snapshots } = this;
    const { undoPoints } = snapshots.index;
    if (undoPoints.length === 0 || members.some(({ isStaging }) => isStaging)) return undefined;
    const point = findUndoPoint(undoPoints, members.map(digestProgram));
    return snapshots.all.find(({ id }) => id === point?.snapshot);
  }

  get isBusy(): boolean {
    return this.#queued > 0;
  }

  /** Runs one operation on the application's repositories at a time. */
  runExclusively<T>(work: () => Promise<T>): Promise<T> {
    this.#queued += 1;
    return this.#queue.run(work).finally(() => {
      this.#queued -= 1;
    });
  }

  /**
   * The folders that belong in a snapshot, or null if there are none yet. Rejects with
   * `volume_missing`, because snapshots of a part of the data would displace the complete ones.
   */
  async findData(): Promise<DataFolders | null> {
    const { folders, members, policy } = this;
    const names = [...folders.volumes, ...(policy.hostFolders ? members.map(hostVolumeOf) : [])];
    const all = await this.components.agent.volumes.list();
    const reports = all.filter(({ name }) => names.includes(name));
    const missing = reports.find(({ state }) => state === 'missing');
    if (missing) throw new CodedError('volume_missing', missing.name);
    // On a replacement box, an empty host folder may exist before its data has been restored.
    for (const expected of policy.hostFolders
      ? members.filter(expectsHostFolders).map(hostVolumeOf)
      : [])
      if (!reports.some(({ name }) => name === expected))
        throw new CodedError('volume_missing', expected);
    const unattended = this.#findUnattended(all, await listMountPoints());
    const merge = (own: readonly string[], others: readonly string[]) =>
      [...own, ...others].slice(0, Math.max(own.length, backupLimits.snapshotFolders));
    return this.keepExisting({
      volumes: merge(
        reports.map(({ name }) => name),
        unattended.volumes,
      ),
      hostFolders: merge(policy.hostFolders ? folders.hostFolders : [], unattended.hostFolders),
    });
  }

  /**
   * The folders of the previous backup that belong to a member without an instance, such as one
   * scaled to 0. They must not drop out of the backups.
   */
  #findUnattended(reports: readonly VolumeReport[], mountPoints: readonly string[]): DataFolders {
    const { folders, members, policy } = this;
    const saved = policy.hostFolders ? folders.hostFolders : [];
    const previous = members.length > 0 ? this.snapshots.all.find(isBackup) : undefined;
    // A host folder that a running service has stopped mounting is left out on purpose.
    const attended = this.components.agent.core.assignments.map(hostVolumeOf);
    const kept = reports.filter(
      ({ name, state }) => state !== 'missing' && !attended.includes(name),
    );
    return {
      volumes: (previous?.volumes ?? []).filter(
        (name) => !folders.volumes.includes(name) && kept.some((one) => one.name === name),
      ),
      hostFolders: (previous?.hostFolders ?? []).filter(
        (path) =>
          !folders.hostFolders.includes(path) &&
          // An outer folder would stand for a folder in use, without containing its files.
          !saved.some((own) => isOnInnerMount(own, path, mountPoints)) &&
          kept.some((one) => one.folders?.includes(path)),
      ),
    };
  }

  /** The folders and host files that exist, without nested ones. Null if there are none. */
  async keepExisting(folders: DataFolders): Promise<DataFolders | null> {
    const { files } = this.components.agent.volumes;
    const ignoreAbsence = (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    };
    await requireResponsive(folders.hostFolders);
    const [volumes, hostFolders]: [string[], string[]] = [[], []];
    for (const volume of folders.volumes)
      if (await files.locate(volume).catch(ignoreAbsence)) volumes.push(volume);
    for (const path of folders.hostFolders.toSorted()) {
      if (hostFolders.some((outer) => overlaps(outer, path))) continue;
      const found = await stat(path).catch(ignoreAbsence);
      if (found?.isDirectory() || found?.isFile()) hostFolders.push(path);
    }
    await this.refuseOwnFolders(hostFolders);
    return volumes.length + hostFolders.length > 0 ? { volumes, hostFolders } : null;
  }

  /** A snapshot must neither contain nor replace the node's keys and other volumes. */
  async refuseOwnFolders(hostFolders: readonly string[]): Promise<void> {
    const own = await realpath(dirname(dirname(this.snapshots.directory)));
    const path = hostFolders.find((one) => overlaps(one, own));
    if (path) throw new CodedError('conflict', `${path} overlaps the data directory of the node`);
  }
}

/** The name under which the node records the host folders of an instance. */
export function hostVolumeOf(assignment: Assignment): string {
  return `${dataUserOf(assignment).owner}/${HOST_FOLDERS}`;
}

/** Leaves out the secrets, which may have been rotated before a rollback. */
export function digestProgram({ service, spec }: Assignment): string {
  const sortKeys = (_key: string, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  const text = JSON.stringify([service, programOf({ ...spec, sealed: undefined })], sortKeys);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
