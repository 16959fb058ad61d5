/**
 * Stores the secret files of this node's instances. The files are kept in memory, never on a disk,
 * and survive a restart of this program but not a reboot.
 */
import type { InstanceFile } from '../core/model/spec/service.ts';

export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

export interface SecretFolder {
  /** The path as written in the service's spec. */
  readonly path: string;
  /** The file's location on this machine, which stays the same for the lifetime of the instance. */
  readonly source: string;
}

export interface WrittenSecrets {
  readonly folders: readonly SecretFolder[];
  readonly changed: readonly InstanceFile[];
}

export interface SecretFiles {
  /**
   * Replaces all files of the instance. Only `owner` can read them, or if `owner` is null, only
   * this program's user. Throws `node_unsuitable` if the machine has no in-memory file system.
   */
  write(instance: string, files: readonly InstanceFile[], owner: FileOwner | null): WrittenSecrets;
  /** Instead of `write`: returns a private folder for the files that a container mounts. */
  createFolder(instance: string): string;
  /** Removes the files of all other instances. */
  keepOnly(instances: ReadonlySet<string>): void;
  remove(instance: string): void;
}
