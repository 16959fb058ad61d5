/**
 * The volumes of a simulated box. Each holds the numbers of the sales that were written to it. As
 * in adapters/native/volume-folders.ts, the core decides whether a folder may be used.
 */

import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { fullVolumeName, volumeOwner } from '../../core/model/spec/volume.ts';
import { checkVolume } from '../../data/core/volume-check.ts';
import type { PlacedVolume, VolumeFolders } from '../../ports/volume-folders.ts';
import type { MoveDrafts } from '../../services/volume-moves/node/node-transfer.ts';

interface SalesFolder {
  readonly id: string;
  readonly sales: number[];
}

export class VolumeDisk implements VolumeFolders {
  /** While false, the mount point is an ordinary folder without the data. */
  isMounted = true;
  readonly #newId: () => string;
  /** All three by volume, such as `db.1/data`. The used ids are on the system disk. */
  readonly #onDisk = new Map<string, SalesFolder>();
  readonly #underMountPoint = new Map<string, SalesFolder>();
  readonly #usedIds = new Map<string, string>();

  /** By move: the sales of each of its volumes. */
  readonly received = new Map<string, readonly number[][]>();
  readonly drafts: MoveDrafts = {
    install: async ({ id: move, volumes }, mark) => {
      if (!this.isMounted) throw new CodedError('conflict', 'the disk is not mounted');
      await mark();
      for (const [at, name] of volumes.entries()) {
        const id = this.#newId();
        this.#folders.set(name, { id, sales: this.received.get(move)?.[at] ?? [] });
        this.#usedIds.set(name, id);
      }
    },
    finishInstallation: async () => undefined,
    remove: async ({ id }) => void this.received.delete(id),
    emptyHostFolders: async () => undefined,
  };

  constructor(newId: () => string) {
    this.#newId = newId;
  }

  get #folders(): Map<string, SalesFolder> {
    return this.isMounted ? this.#onDisk : this.#underMountPoint;
  }

  /** Becomes the disk of a new box. Returns the function that restores the old volumes. */
  replace(): () => void {
    this.isMounted = false;
    this.#usedIds.clear();
    return () => {
      this.isMounted = true;
      for (const [name, { id }] of this.#onDisk) this.#usedIds.set(name, id);
    };
  }

  /** `source`: as in `PlacedVolume`. */
  salesIn(source: string): number[] {
    return this.#folders.get(source)?.sales ?? [];
  }

  copySales(source: string): number[] {
    if (!this.#folders.has(source)) throw new CodedError('conflict', `${source} is missing`);
    return [...this.salesIn(source)];
  }

  /** Whether the disk, mounted or not, has a volume of the service. */
  hasDataOf(service: string): boolean {
    return [...this.#onDisk.keys()].some((source) => source.startsWith(`${service}.`));
  }

  async check(assignment: Assignment): Promise<void> {
    this.#findNew(assignment);
  }

  async place(assignment: Assignment): Promise<readonly PlacedVolume[]> {
    for (const { source } of this.#findNew(assignment))
      this.#folders.set(source, { id: this.#newId(), sales: [] });
    return volumesOf(assignment).map(({ path, source }) => ({ path, source }));
  }

  /** The volumes that have to be created. Throws `volume_missing`. */
  #findNew(assignment: Assignment): readonly PlacedVolume[] {
    return volumesOf(assignment).filter(({ name, source }) => {
      const id = this.#folders.get(source)?.id ?? null;
      const verdict = checkVolume(
        { id, folder: id === null ? 'absent' : 'present' },
        this.#usedIds.get(source) ?? null,
        assignment.knownVolumes?.filter((known) => known.name === name && !known.paths) ?? [],
      );
      if (verdict.action === 'wait')
        throw new CodedError('volume_missing', `${source} ${verdict.problem}`);
      return verdict.action === 'create';
    });
  }

  async markUsed(assignment: Assignment): Promise<void> {
    for (const { source } of volumesOf(assignment)) {
      const folder = this.#folders.get(source);
      if (folder) this.#usedIds.set(source, folder.id);
    }
  }

  async list(): Promise<readonly VolumeReport[]> {
    return [...this.#usedIds].sort().map(([name, id]) => {
      const state = this.#folders.get(name)?.id === id ? 'present' : 'missing';
      return { name, id, state };
    });
  }

  async remove(owner: string, name: string): Promise<void> {
    this.#folders.delete(`${owner}/${name}`);
    this.#usedIds.delete(`${owner}/${name}`);
  }
}

function volumesOf({ id, service, spec }: Assignment) {
  return spec.volumes.map((one) => ({
    ...one,
    source: fullVolumeName(volumeOwner(id, service), one),
  }));
}
