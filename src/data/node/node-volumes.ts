/** The volumes of a node. Tells the agent when one appears, disappears or returns. */

import { must } from '../../core/base/assert.ts';
import { isEqual } from '../../core/base/equal.ts';
import { levelOf } from '../../core/base/ids.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { BackupReport, VolumeReport } from '../../core/model/messages/volume-ids.ts';
import {
  fullVolumeName,
  ownerOfVolume,
  possibleVolumesOf,
  volumeOwner,
} from '../../core/model/spec/volume.ts';
import type { RunningWorkload } from '../../drivers/agent/workload-driver.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  DataAssignment,
  PlacedSeed,
  PlacedVolume,
  VolumeFiles,
  VolumeFolders,
} from '../../ports/volume-folders.ts';
import { dataUserOf } from '../core/application-data.ts';
import { accessOf } from '../core/holds.ts';
import { SizeTracker } from '../core/size-tracker.ts';
import { findVolumeOfOtherLevel } from '../core/volume-check.ts';

export interface NodeVolumesComponents {
  readonly clock: Pick<Clock, 'elapsedMs'>;
  readonly folders: VolumeFolders;
  readonly assignments: () => readonly Assignment[];
  readonly workloads?: () => readonly RunningWorkload[];
  readonly changed: (reports: readonly VolumeReport[]) => void;
}

export class NodeVolumes {
  readonly #components: NodeVolumesComponents;
  #reports: readonly VolumeReport[] = [];
  readonly #sizes = new SizeTracker();
  #isMeasuring = false;
  #isListing = false;
  #isListDue = false;
  findBackupStatus: (report: VolumeReport) => BackupReport | undefined = () => undefined;

  constructor(components: NodeVolumesComponents) {
    this.#components = components;
  }

  /** Call `refresh` after `files.replace`. */
  get files(): VolumeFiles {
    return must(this.#components.folders.files, 'volumes with files');
  }

  /** The volumes as they were last reported. */
  get reported(): readonly VolumeReport[] {
    return this.#reports;
  }

  /** The volumes as they are on the disk now. */
  list(): Promise<readonly VolumeReport[]> {
    return this.#components.folders.list();
  }

  /** Lists the volumes again. Only one listing runs at a time, because a disk may hang. */
  async refresh(): Promise<void> {
    this.#isListDue = true;
    if (this.#isListing) return;
    this.#isListing = true;
    while (this.#isListDue) {
      this.#isListDue = false;
      const reports = (await this.list()).map((report) => {
        const backup = this.findBackupStatus(report);
        const sizeBytes = this.#sizes.sizeOf(report);
        return {
          ...report,
          ...backup,
          ...(sizeBytes !== undefined && { sizeBytes }),
        };
      });
      if (isEqual(reports, this.#reports)) continue;
      this.#reports = reports;
      this.#components.changed(reports);
    }
    this.#isListing = false;
    void this.#measure();
  }

  /** Measures the volumes that are due, one at a time, and then reports their sizes together. */
  async #measure(): Promise<void> {
    const { clock, folders } = this.#components;
    const findDue = () =>
      folders.isAnyHung?.() ? undefined : this.#sizes.findDue(this.#reports, clock.elapsedMs());
    if (!folders.measure || this.#isMeasuring || !findDue()) return;
    this.#isMeasuring = true;
    for (let due = findDue(); due; due = findDue()) {
      const startMs = clock.elapsedMs();
      const bytes = await folders.measure(due).catch(() => undefined);
      this.#sizes.record(due, bytes, startMs, clock.elapsedMs());
    }
    this.#isMeasuring = false;
    await this.refresh();
  }

  async check(assignment: DataAssignment): Promise<void> {
    await this.#refuseOtherLevel(assignment);
    await this.#components.folders.check(assignment);
  }

  async place(
    assignment: DataAssignment,
    seeds?: readonly PlacedSeed[],
  ): Promise<readonly PlacedVolume[]> {
    await this.#refuseOtherLevel(assignment);
    return this.#components.folders.place(assignment, seeds);
  }

  /**
   * Like `place`, for a task that was declared `level` levels above. Rejects with `volume_missing`
   * unless a service has used each volume here (volumes/no-substitute-folder).
   */
  async lend(
    { id: task, service, spec }: Assignment,
    level: number,
  ): Promise<readonly PlacedVolume[]> {
    const id = `task${'.0'.repeat(level)}`; // the id of an instance at that level
    const reports = await this.list();
    // With a known id, `place` never creates the volume.
    const knownVolumes = spec.volumes.map(({ name, owner }) => {
      const volume = fullVolumeName(volumeOwner(id, service), { name, owner });
      const report = reports.find((one) => one.name === volume && one.state === 'present');
      if (!report) throw new CodedError('volume_missing', `the node does not have ${volume}`);
      // volumes/no-process-beside-container would keep the service from starting again.
      if (this.#usersOf(volume).some((user) => user.spec.runtime !== 'container'))
        throw new CodedError('conflict', `the service of ${volume} does not run in a container`);
      return { name, owner, id: report.id };
    });
    const placed = await this.#components.folders.place(
      { id, service, spec, knownVolumes },
      [],
      true,
    );
    this.#components.folders.watch?.(
      task,
      accessOf(dataUserOf({ id, service, spec })).written.volumes,
    );
    return placed;
  }

  #usersOf(volume: string): Assignment[] {
    return this.#components
      .assignments()
      .filter(({ id, service, spec }) =>
        possibleVolumesOf(spec).some(
          (one) => fullVolumeName(volumeOwner(id, service), one) === volume,
        ),
      );
  }

  async markUsed(assignment: DataAssignment): Promise<void> {
    await this.#components.folders.markUsed(assignment);
    void this.refresh();
  }

  /** Tells of the instances that were already running when tendril started. */
  async resume(running: readonly Assignment[]): Promise<void> {
    for (const assignment of running) await this.#components.folders.resume?.(assignment);
    await this.refresh();
  }

  /** Call this when the program of an instance or a task has ended. Never rejects. */
  async programEnded(id: string): Promise<void> {
    await this.#components.folders.markUnused?.(id);
  }

  /**
   * Deletes a volume. Rejects with `conflict` while a program is using it. See `volumeOwner` for
   * the format of `owner`.
   */
  async remove(owner: string, name: string): Promise<void> {
    const volume = `${owner}/${name}`;
    const user =
      this.#usersOf(volume)[0] ??
      this.#components.workloads?.().find(({ access }) => access?.mounted.includes(volume));
    if (user) throw new CodedError('conflict', `volume ${volume} is used by ${user.id}`);
    await this.#components.folders.remove(owner, name);
    void this.refresh();
  }

  /**
   * Rejects with `volume_missing` if the volume was created before the site moved in the tree,
   * because the instance would otherwise start with an empty one (volumes/no-substitute-folder).
   */
  async #refuseOtherLevel({ id, service, spec }: Assignment): Promise<void> {
    const user = volumeOwner(id, service);
    const added = spec.volumes.filter(
      (volume) => !this.#reports.some(({ name }) => name === fullVolumeName(user, volume)),
    );
    if (levelOf(id) === 0 || added.length === 0) return;
    const reports = await this.#components.folders.list(); // the first listing may not be done
    const owners = this.#components.assignments().flatMap((one) => {
      const own = volumeOwner(one.id, one.service);
      return [own, ...one.spec.volumes.map((volume) => ownerOfVolume(own, volume))];
    });
    for (const volume of added) {
      const owner = ownerOfVolume(user, volume);
      const former = findVolumeOfOtherLevel(owner, volume.name, reports, owners);
      if (former === null) continue;
      const [formerOwner] = former.split('/');
      throw new CodedError(
        'volume_missing',
        `the node has ${former} from another orchestrator in the hierarchy; to use it, rename volumes/${formerOwner} to volumes/${owner} in the data directory; otherwise delete that volume`,
      );
    }
  }
}
