/** The folders in which a node keeps volumes (docs/how-to/volumes.md). */
import { splitLevel } from '../core/base/ids.ts';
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

/** The folder, beside the volumes of a node, in which new data is prepared. */
export const DRAFTS = '.drafts';

/**
 * Where a volume or a host folder is in a draft or a snapshot: `volumes/db/data` or `host/srv/db`.
 * The level is left out, so that the data can be used anywhere in the tree.
 */
export function draftPathOf(name: string): string {
  if (name.startsWith('/')) return `host${name}`;
  const [owner = '', volume] = name.split('/');
  return `volumes/${splitLevel(owner).name}/${volume}`;
}

export interface VolumeReplacement {
  /** The application whose draft has the new data. */
  readonly application: string;
  /** Full names, such as `db.1/data`. */
  readonly volumes: readonly string[];
  readonly hostFolders: readonly string[];
  /** Host folders whose data was left out. They stay missing, even inside one of `hostFolders`. */
  readonly omittedFolders?: readonly string[] | undefined;
  /** The host folders of each service, as `db.1/host-folders`, for a node that has never run it. */
  readonly hostVolumes?:
    | readonly { readonly name: string; readonly folders: readonly string[] }[]
    | undefined;
  /** The volumes that have had their seed on another node (volumes/seed-once). */
  readonly seeded?: readonly string[] | undefined;
  /** A file that is created once the data is in place, even if that happens after a restart. */
  readonly receipt?: string | undefined;
}

/** The contents of volumes. A simulated node has none. */
export interface VolumeFiles {
  /** The path of a volume's folder, without symbolic links. */
  locate(volume: string): Promise<string>;
  /**
   * Calls `work` with an empty, private folder for the application's new data, and deletes the
   * folder afterwards. Rejects with `conflict` if the application already has a draft.
   */
  withDraft<T>(application: string, work: (draft: string) => Promise<T>): Promise<T>;
  /**
   * Replaces the folders with their counterparts in the draft (see `draftPathOf`), and marks the
   * volumes as used. Call it within `withDraft`, under a hold that has stopped their users.
   */
  replace(replacement: VolumeReplacement): Promise<void>;
  /** Finishes the application's replacement, if a crash has interrupted one. */
  finishReplacement(application: string): Promise<void>;
}

/** An instance, with the `VOLUME`s of its image once its runtime has named them. */
export interface DataAssignment extends Assignment {
  readonly imagePaths?: readonly string[] | undefined;
}

export interface VolumeFolders {
  readonly files?: VolumeFiles;
  /**
   * A dry run of `place` before an update. It creates nothing, and also rejects if the update could
   * not be rolled back.
   */
  check(assignment: DataAssignment): Promise<void>;
  /**
   * Returns the folders of an instance's volumes, creating new ones empty and writable by any of
   * its users. Rejects with `volume_missing`, without creating anything, if a previously used
   * volume or host folder is gone or other data may be meant, and with `conflict` if a process may
   * still have access to the volumes of a container. An empty volume gets all files of its seed,
   * once. `isBorrowed`: a task mounts the volumes, which does not make them shared.
   */
  place(
    assignment: DataAssignment,
    seeds?: readonly PlacedSeed[],
    isBorrowed?: boolean,
  ): Promise<readonly PlacedVolume[]>;
  /** Records on disk that the instance has used its volumes and host folders. Never rejects. */
  markUsed(assignment: DataAssignment): Promise<void>;
  /** Watches the volumes of a running program, which may empty them, until `markUnused`. */
  watch?(id: string, volumes: readonly string[]): void;
  /** Like `markUsed`, for an instance that was already running. Accepts no other folder. */
  resume?(assignment: Assignment): Promise<void>;
  /** The program has ended, so a volume that becomes empty from now on is not its doing. */
  markUnused?(id: string): Promise<void>;
  /** The volumes that have been used here or have data here, sorted by name. Never rejects. */
  list(): Promise<readonly VolumeReport[]>;
  /** The disk space of a volume, or of its host folders. Rejects unless all files can be seen. */
  measure?(volume: VolumeReport): Promise<number>;
  /** Whether the file system of a volume has not responded for a while. */
  isAnyHung?(): boolean;
  /** Deletes a volume and its data. See `volumeOwner` for the format of `owner`. */
  remove(owner: string, name: string): Promise<void>;
}
