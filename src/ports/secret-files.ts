/**
 * Keeps the files with secrets of the instances on this node. They are in memory, never on a disk,
 * and outlast this program but not a reboot.
 */
import type { InstanceFile } from '../core/model/spec/service.ts';

export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

export interface SecretFolder {
  /** As the service names it. */
  readonly path: string;
  /** Where it is on this machine. It stays there as long as the instance exists. */
  readonly source: string;
}

export interface WrittenSecrets {
  readonly folders: readonly SecretFolder[];
  readonly changed: readonly InstanceFile[];
}

export interface SecretFiles {
  /**
   * Replaces all files of the instance. Only `owner` can read them. null: only this program's user,
   * and a container that has the folder as a mount. Throws `node_unsuitable` if the machine has no
   * file system in memory.
   */
  write(instance: string, files: readonly InstanceFile[], owner: FileOwner | null): WrittenSecrets;
  /** Removes the files of all other instances. */
  keepOnly(instances: ReadonlySet<string>): void;
  remove(instance: string): void;
}
