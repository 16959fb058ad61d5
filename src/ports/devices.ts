/** The devices of the machine, and who may open their files (docs/how-to/host-access.md). */

export interface Device {
  readonly kind: string;
  /** The file that programs open. It identifies the device on its node. */
  readonly path: string;
  /** `path`, and the other files that belong to the device. */
  readonly files: readonly string[];
  /** The model name reported by the kernel. May be empty. */
  readonly model: string;
  /** The UUID of a GPU with NVIDIA's driver, whose libraries select GPUs by it. */
  readonly nvidiaId?: string | undefined;
}

export interface DeviceFile {
  readonly path: string;
  /** A device that is plugged in again has a new inode, even if it has the same path. */
  readonly inode: number;
  readonly gid: number;
  readonly mode: number;
}

export interface MachineDevices {
  /** Whether the result of `list` may have changed since its last call. Takes microseconds. */
  mayHaveChanged(): boolean;
  /** Lists the devices in the order in which they are allocated to instances. */
  list(): readonly Device[];
  /** Returns null if there is no device file at this path. */
  inspect(path: string): DeviceFile | null;
  /**
   * Describes the device that `path` leads to by its type and number, or with `isRecursive` each
   * device in that folder. Empty if there is none.
   */
  identify(path: string, isRecursive: boolean): Promise<readonly string[]>;
  /** Lets the group read and write the file. */
  allow(file: DeviceFile, gid: number): void;
  /** Restores the file's group and mode, unless the file is gone or has been replaced. */
  restore(file: DeviceFile): void;
}

/** The devices of one instance. */
export interface ClaimedDevices {
  readonly list: readonly Device[];
  /** Lets the group open the device files until the instance is removed. */
  allow(gid: number): void;
}
