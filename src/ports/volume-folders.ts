/** The folders in which a node keeps volumes (docs/how-to/volumes.md). */
import type { Assignment } from '../core/model/messages/messages.ts';
import type { VolumeReport } from '../core/model/messages/volume-ids.ts';

export interface PlacedVolume {
  /** Relative to the working folder of a process; absolute in a container. */
  readonly path: string;
  /** The folder on this machine. */
  readonly source: string;
}

export interface VolumeFolders {
  /** Rejects as `place` would, and creates nothing. */
  check(assignment: Assignment): Promise<void>;
  /**
   * The volumes of an instance. A new one is empty, and any of its users can write to it. Rejects
   * with `volume_missing`, and creates nothing, if a used volume or host folder is not there.
   */
  place(assignment: Assignment): Promise<readonly PlacedVolume[]>;
  /** Records on disk that the instance has used its volumes and host folders. Never rejects. */
  markUsed(assignment: Assignment): Promise<void>;
  /** The volumes that have been used here or have data here, sorted by name. Never rejects. */
  list(): Promise<readonly VolumeReport[]>;
  /** Deletes a volume with its data. `owner`: see `volumeOwner`. */
  remove(owner: string, name: string): Promise<void>;
}
