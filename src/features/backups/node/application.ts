/**
 * One application on this node: its instances, its folders and its snapshots.
 *
 *  - backups/no-partial-snapshot: No snapshot is taken while some of the application's data is
 *    missing, because it would displace the complete ones.
 */

import { createHash } from 'node:crypto';
import { realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { requireResponsive } from '../../../adapters/native/host-folder-probe.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BackupOrder } from '../../../core/model/messages/backup-orders.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { isExpected, type VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { overlaps } from '../../../core/model/spec/host-folders.ts';
import { describeProgram } from '../../../core/model/spec/spec-change.ts';
import { fullVolumeName, HOST_FOLDERS } from '../../../core/model/spec/volume.ts';
import {
  applicationOfUser,
  type DataFolders,
  dataUserOf,
  foldersOfApplication,
} from '../../../data/core/application-data.ts';
import { type BackupPolicy, findExemption, policyOf } from '../../../data/core/backup-settings.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { backupLimits } from '../core/limits.ts';
import { orderOf } from '../core/policy.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';
import { findUndoPoint } from '../core/undo-points.ts';
import type { SnapshotCopies } from '../ports/snapshot-copies.ts';
import type { LocalSnapshots } from './local-snapshots.ts';
import { type DataSurvey, folderOf, surveyData } from './survey.ts';

const MAX_FOLDERS = backupLimits.snapshotFolders;

export interface BackupComponents {
  readonly agent: AgentDriver;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly openCopies: () => Promise<SnapshotCopies>;
  /** Whether the copies for the store would stay on this machine. */
  readonly isStoreLocal: () => boolean;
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
  #knownPolicy: { readonly inputs: readonly unknown[]; readonly policy: BackupPolicy } | undefined;
  #dataNames: ReadonlySet<string>;

  constructor(
    components: BackupComponents,
    init: Pick<LocalApplication, 'name' | 'node' | 'snapshots'>,
  ) {
    this.components = components;
    this.snapshots = init.snapshots;
    this.name = init.name;
    this.node = init.node;
    this.#dataNames = new Set(init.snapshots.index.data);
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

  /** The orders of the members or, while there are none, those that the last ones had. */
  get orders(): readonly BackupOrder[] {
    const { members, snapshots } = this;
    if (members.length === 0) return snapshots.index.orders ?? [];
    // The site's own applications get no orders from above, but share its clock and its link.
    const { monthlyBudget, timeZone } = this.#findSiteOrder();
    const site = { ...(monthlyBudget && { monthlyBudget }), ...(timeZone && { timeZone }) };
    const orders = members.map((one) => {
      const { lostCopies: _, ...order } = orderOf(one);
      return JSON.stringify(levelOf(one.id) === 0 ? { ...site, ...order } : order);
    });
    return [...new Set(orders)].sort().map((text) => JSON.parse(text));
  }

  #findSiteOrder(): BackupOrder {
    const inherited = this.neighbours.filter(({ id }) => levelOf(id) > 0).map(orderOf);
    return inherited.find(({ monthlyBudget, timeZone }) => monthlyBudget ?? timeZone) ?? {};
  }

  /** Cached, because the status of each volume needs it, and it depends on every member. */
  get policy(): BackupPolicy {
    const [inputs, known] = [[this.snapshots.index.orders, ...this.#wanted], this.#knownPolicy];
    if (
      known?.inputs.length === inputs.length &&
      inputs.every((one, at) => one === known.inputs[at])
    )
      return known.policy;
    this.#knownPolicy = { inputs, policy: policyOf(this.orders) };
    return this.#knownPolicy.policy;
  }

  /** Whether the data is the application's, as of the last call of `claimData`. */
  owns({ name }: Pick<VolumeReport, 'name'>): boolean {
    return this.#dataNames.has(name);
  }

  /** Data stays the application's while its member has no instance, until another mounts it. */
  claimData(): void {
    const own = listDataNames(this.members);
    // The index learns of new data only with the next survey.
    const known = [...this.snapshots.index.data, ...this.#dataNames];
    const left = known.filter((name) => !own.includes(name));
    const taken = left.length > 0 ? listDataNames(this.neighbours) : [];
    this.#dataNames = new Set([...own, ...left.filter((name) => !taken.includes(name))]);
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
   * The folders that belong in a snapshot, or null if there are none. Rejects with
   * `volume_missing` (backups/no-partial-snapshot).
   */
  async findData(includesExempt = false): Promise<DataSurvey | null> {
    const { folders, members, policy } = this;
    const reports = await this.components.agent.volumes.list();
    this.claimData();
    const used = [...folders.volumes, ...folders.hostFolders];
    const missing = reports.find(
      (one) =>
        one.state === 'missing' && used.includes(folderOf(one)) && !findExemption(policy, one),
    );
    if (missing) throw new CodedError('volume_missing', missing.name);
    // A replacement box has no record of the data that has yet to be restored.
    for (const data of members.flatMap(listExpectedData))
      if (!reports.some((one) => one.name === data.name) && !findExemption(policy, data))
        throw new CodedError('volume_missing', data.name);
    const survey = await surveyData(this, reports, includesExempt);
    const existing = await this.keepExisting(survey);
    if (existing && Object.values(existing).some(({ length }) => length > MAX_FOLDERS))
      throw new CodedError('limit_reached', `a snapshot has at most ${MAX_FOLDERS} folders`);
    return existing && { ...survey, ...existing };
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

  findOwnDirectory(): Promise<string> {
    return realpath(dirname(dirname(this.snapshots.directory)));
  }

  /** A snapshot must neither contain nor replace the node's keys and other volumes. */
  async refuseOwnFolders(hostFolders: readonly string[]): Promise<void> {
    const own = await this.findOwnDirectory();
    const path = hostFolders.find((one) => overlaps(one, own));
    if (path) throw new CodedError('conflict', `${path} overlaps the data directory of the node`);
  }
}

function listExpectedData(member: Assignment): Pick<VolumeReport, 'folders' | 'name'>[] {
  return (member.knownVolumes ?? []).filter(isExpected).map(({ folder, ...volume }) => ({
    name: fullVolumeName(dataUserOf(member).owner, volume),
    ...(folder && { folders: [folder] }),
  }));
}

/** The name under which the node records the host folders of an instance. */
function hostVolumeOf(assignment: Assignment): string {
  return `${dataUserOf(assignment).owner}/${HOST_FOLDERS}`;
}

/** The names under which the node may report the data of these members of an application. */
export function listDataNames(members: readonly Assignment[]): string[] {
  return [...foldersOfApplication(members.map(dataUserOf)).volumes, ...members.map(hostVolumeOf)];
}

export function digestProgram({ service, spec }: Assignment): string {
  return createHash('sha256').update(describeProgram(service, spec)).digest('hex').slice(0, 16);
}
