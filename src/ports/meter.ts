/** Measures the capacity and the load of the machine. */

import type { ConditionFindings } from '../core/model/conditions.ts';
import type { DiskCapacity, DiskUse } from '../core/model/messages/disk-use.ts';
import type { NodeUse } from '../core/model/messages/node-use.ts';
import type { ResourceUse } from '../core/model/spec/self-organising.ts';
import type { Position } from '../core/model/spec/service.ts';
import type { WritablePlace } from './runtime.ts';

export type GpuVendor = 'nvidia' | 'amd' | 'intel';

export interface MachineInventory {
  /** Uses Docker's names: amd64, arm64, arm, riscv64 ... */
  readonly architecture: string;
  readonly cores: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
  readonly hostname: string;
  /** The operating system, such as `linux`. */
  readonly os: string;
  /** The vendor of the machine's GPU, or null if it has no usable GPU. */
  readonly gpu: GpuVendor | null;
}

/** Measures the disk of the data directory. */
export interface DiskMeter {
  /**
   * Returns the size of the disk and its free space. Cheap to call. Both values are infinite if
   * they cannot be measured.
   */
  space(): DiskCapacity;
  /**
   * Measures disk usage by walking the folders, which can be slow. Relative paths are resolved
   * against the data directory.
   */
  measure(places: readonly WritablePlace[]): Promise<DiskUse>;
}

export interface Meter {
  /** Missing on simulated nodes, whose instances have no files. */
  readonly disk?: DiskMeter;
  inventory(): Promise<MachineInventory>;
  /** The share of all cores in use since the last call, 0 to 1. Cheap: called at every report. */
  load(): number;
  /** The free space on the node's disk; infinite if it cannot be measured. */
  freeDiskBytes(): number;
  /**
   * The usage of each resource since the last call. Called while a self-organising service runs.
   */
  resourceUse(): Promise<ResourceUse>;
  /**
   * Like `resourceUse`, but without the GPU and since the last call of this method. Called once a
   * minute.
   */
  nodeUse(): NodeUse;
  /** The conditions that the kernel reports. Cheap, and writes nothing: called every 10 s. */
  inspect?(): ConditionFindings;
  /** The addresses of the machine's name servers. Cheap, like `inspect`. */
  nameServers?(): readonly string[];
  /** Where the machine is now, if it moves. */
  position?(): Position | undefined;
}
