/**
 * Measures the machine with /proc and statfs. One sample of the load takes a few microseconds, so
 * every report can contain it.
 */

import { readFileSync, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { availableParallelism, hostname, loadavg, totalmem } from 'node:os';
import { freeBytesOf } from '../../core/base/free-space.ts';
import type { ConditionFindings } from '../../core/model/conditions.ts';
import { LOAD_MAX_PERCENT, type NodeUse } from '../../core/model/messages/node-use.ts';
import type { ResourceUse } from '../../core/model/spec/self-organising.ts';
import type { Position } from '../../core/model/spec/service.ts';
import { readField } from '../../formats/proc-fields.ts';
import { readNameServers } from '../../io/name-servers.ts';
import type { DiskMeter, MachineInventory, Meter } from '../../ports/meter.ts';
import { findGpu } from './find-gpu.ts';
import type { GpuMeter } from './gpu-meter.ts';
import type { LoadFile } from './load-file.ts';
import { MachineInspector } from './machine-inspector.ts';
import type { PositionFile } from './position-file.ts';

export interface CpuTimes {
  readonly busyTicks: number;
  readonly totalTicks: number;
}

/** The weights of CPU and memory in the load of the machine (Messina, section 4.1). */
export interface LoadWeights {
  readonly cpu: number;
  readonly memory: number;
}

export const CPU_ONLY: LoadWeights = { cpu: 1, memory: 0 };

const NONE: CpuTimes = { busyTicks: 0, totalTicks: 0 };

/** Maps Node's architecture names to the GOARCH names that OCI images use, where they differ. */
const ARCHITECTURES: Readonly<Record<string, string>> = {
  x64: 'amd64',
  ia32: '386',
  ppc64: 'ppc64le',
};

export interface OsMeterInit {
  /** The measured disk is the file system that contains this directory. */
  readonly directory: string;
  readonly load?: LoadWeights | undefined;
  /** If set, the load is read from this file instead of being measured. */
  readonly loadFile?: LoadFile | undefined;
  /** The source of the machine's position, if the machine moves. */
  readonly positionFile?: PositionFile | undefined;
}

export class OsMeter implements Meter {
  readonly #directory: string;
  readonly #weights: LoadWeights;
  readonly #file: LoadFile | undefined;
  readonly #positionFile: PositionFile | undefined;
  readonly #inspector: MachineInspector;
  #last = readCpuTimes();
  /** Separate previous samples for `resourceUse` and `nodeUse`. */
  #lastResourceUse = this.#last;
  #lastNodeUse = this.#last;
  #gpu: GpuMeter | null = null;

  constructor({ directory, load = CPU_ONLY, loadFile, positionFile }: OsMeterInit) {
    this.#directory = directory;
    this.#inspector = new MachineInspector(directory);
    this.#weights = load;
    this.#file = loadFile;
    this.#positionFile = positionFile;
  }

  async inventory(): Promise<MachineInventory> {
    const disk = await statfs(this.#directory);
    return {
      architecture: this.#file?.read().architecture ?? ARCHITECTURES[process.arch] ?? process.arch,
      cores: availableParallelism(),
      memoryBytes: usableMemoryBytes(totalmem(), process.constrainedMemory()),
      // Report the free space as the capacity, because space that other programs occupy is not
      // available to instances.
      diskBytes: disk.bavail * disk.bsize,
      hostname: hostname(),
      os: process.platform,
      gpu: findGpu(),
    };
  }

  readonly disk: DiskMeter = {
    space: () => {
      try {
        const stats = statfsSync(this.#directory);
        const totalBytes = stats.blocks * stats.bsize || Number.POSITIVE_INFINITY;
        return { freeBytes: freeBytesOf(stats), totalBytes };
      } catch {
        return { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
      }
    },
    measure: async (places) =>
      (await import('./disk-use.ts')).measurePlaces(this.#directory, places),
  };

  freeDiskBytes(): number {
    return this.disk.space().freeBytes;
  }

  load(): number {
    const now = readCpuTimes();
    const given = this.#file?.read();
    const load = given?.cpu ?? loadBetween(this.#last, now);
    this.#last = now;
    const { cpu, memory } = this.#weights;
    if (memory === 0) return load; // the other file is not read then
    return (cpu * load + memory * (given?.memory ?? readMemoryUse())) / (cpu + memory);
  }

  async resourceUse(): Promise<ResourceUse> {
    const now = readCpuTimes();
    const use = this.#useSince(this.#lastResourceUse, now);
    this.#lastResourceUse = now;
    this.#gpu ??= new (await import('./gpu-meter.ts')).GpuMeter();
    const gpu = this.#file?.read().gpu ?? this.#gpu.use();
    return gpu === null ? use : { ...use, gpu: Math.round(gpu * 100) };
  }

  nodeUse(): NodeUse {
    const now = readCpuTimes();
    const use = this.#useSince(this.#lastNodeUse, now);
    this.#lastNodeUse = now;
    const load = this.#file?.read().cpu ?? (loadavg()[0] ?? 0) / availableParallelism();
    return { ...use, load: Math.min(LOAD_MAX_PERCENT, Math.round(load * 100)) };
  }

  inspect(): ConditionFindings {
    return this.#inspector.inspect(readMemoryUse(), Date.now());
  }

  nameServers(): readonly string[] {
    return readNameServers();
  }

  position(): Position | undefined {
    return this.#positionFile?.read();
  }

  #useSince(before: CpuTimes, now: CpuTimes): NodeUse {
    const given = this.#file?.read();
    return {
      cpu: Math.round((given?.cpu ?? loadBetween(before, now)) * 100),
      memory: Math.round((given?.memory ?? readMemoryUse()) * 100),
      disk: Math.round((given?.disk ?? readDiskUse(this.#directory)) * 100),
    };
  }
}

/**
 * Returns the machine's memory, capped by the control group's limit. `constrainedBytes` is that
 * limit: 0 if it is unknown, and more than the machine's memory if there is none.
 */
export function usableMemoryBytes(totalBytes: number, constrainedBytes: number): number {
  return constrainedBytes > 0 ? Math.min(totalBytes, constrainedBytes) : totalBytes;
}

/**
 * Parses the first line of /proc/stat: user nice system idle iowait irq softirq steal. The guest
 * times after them are already included in user and nice.
 */
export function parseCpuTimes(stat: string): CpuTimes {
  const [, ...fields] = stat.slice(0, stat.indexOf('\n')).split(/ +/);
  const ticks = fields.slice(0, 8).map(Number);
  const totalTicks = ticks.reduce((sum, each) => sum + each, 0);
  // Count iowait as idle time, because other programs can use the core during it.
  return { totalTicks, busyTicks: totalTicks - (ticks[3] ?? 0) - (ticks[4] ?? 0) };
}

/** The load of all cores, from 0 to 1; 0 if no time has passed. */
export function loadBetween(before: CpuTimes, after: CpuTimes): number {
  const totalTicks = after.totalTicks - before.totalTicks;
  if (totalTicks <= 0) return 0;
  // Clamp the result, because the iowait counter can decrease (proc(5)).
  return Math.min(1, Math.max(0, (after.busyTicks - before.busyTicks) / totalTicks));
}

/**
 * The share of memory that is not available to new programs without swapping, from 0 to 1 (proc(5),
 * MemAvailable); 0 if the kernel does not report it.
 */
export function memoryUseIn(meminfo: string): number {
  const amount = (name: string) => Number.parseInt(readField(meminfo, name) ?? '', 10);
  const use = 1 - amount('MemAvailable') / amount('MemTotal');
  return Number.isFinite(use) ? Math.min(1, Math.max(0, use)) : 0;
}

export function readMemoryUse(): number {
  try {
    return memoryUseIn(readFileSync('/proc/meminfo', 'utf8'));
  } catch {
    return 0;
  }
}

/** Disk usage as `df` shows it, excluding the blocks that only root can use. */
function readDiskUse(directory: string): number {
  try {
    const { bavail, bfree, blocks } = statfsSync(directory);
    const used = blocks - bfree;
    return used + bavail > 0 ? used / (used + bavail) : 0;
  } catch {
    return 0;
  }
}

export function readCpuTimes(): CpuTimes {
  try {
    return parseCpuTimes(readFileSync('/proc/stat', 'utf8'));
  } catch {
    // Some sandboxes hide /proc/stat. The load is then unknown, and placement uses only
    // reservations.
    return NONE;
  }
}
