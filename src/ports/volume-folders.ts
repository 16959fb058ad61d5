/** The folders in which a node keeps volumes (docs/how-to/volumes.md). */
import type { Assignment } from '../core/model/messages/messages.ts';
import type { VolumeReport } from '../core/model/messages/volume-ids.ts';
import type { FolderFile } from '../core/model/spec/artifact.ts';

export interface PlacedVolume {
  /**
   * Where the instance sees the volume: relative to the working folder of a process, or absolute in
   * a container.
   */
  readonly path: string;
  /** The folder on this machine. */
  readonly source: string;
  /** Only for a shared volume: the folder with the service's own volumes, which may not exist. */
  readonly serviceFolder?: string | undefined;
}

/** The files that the volume at `path` starts with. `source` is the folder that contains them. */
export interface PlacedSeed extends Pick<PlacedVolume, 'path' | 'source'> {
  readonly files: readonly FolderFile[];
}

export interface VolumeFolders {
  /**
   * A dry run of `place` before an update. It creates nothing, and also rejects if the update could
   * not be rolled back.
   */
  check(assignment: Assignment): Promise<void>;
  /**
   * Returns the folders of an instance's volumes, creating new ones empty and writable by any of
   * its users. Rejects with `volume_missing`, without creating anything, if a previously used
   * volume or host folder is gone, and with `conflict` if a process may still have access to the
   * volumes of a container. An empty volume gets all files of its seed, once.
   */
  place(assignment: Assignment, seeds?: readonly PlacedSeed[]): Promise<readonly PlacedVolume[]>;
  /** Records on disk that the instance has used its volumes and host folders. Never rejects. */
  markUsed(assignment: Assignment): Promise<void>;
  /** The volumes that have been used here or have data here, sorted by name. Never rejects. */
  list(): Promise<readonly VolumeReport[]>;
  /** Whether the file system of a volume has not responded for a while. */
  isAnyHung?(): boolean;
  /** Deletes a volume and its data. See `volumeOwner` for the format of `owner`. */
  remove(owner: string, name: string): Promise<void>;
}
