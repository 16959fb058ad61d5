/** Measures the capacity and the load of the machine. */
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
  /** `linux`. */
  readonly os: string;
  /** Null if there is none that programs can use. */
  readonly gpu: GpuVendor | null;
}

/** Measures the disk of the data directory. */
export interface DiskMeter {
  /** Cheap. Both sizes are infinite if they cannot be measured. */
  space(): DiskCapacity;
  /** Walks the folders, which may take long. Relative paths begin at the data directory. */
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
  /** Where the machine is now, if it moves. */
  position?(): Position | undefined;
}
