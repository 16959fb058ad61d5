/** The memory, disk use and open files of each process of a soak run, over time. */
import { appendFileSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readUsage } from '../../bench/process-usage.ts';
import { must } from '../../src/core/base/assert.ts';
import type { TendrilProcess } from '../rig/tendril-process.ts';
import { measureGrowth, WARM_UP_SHARE } from './growth.ts';
import { readLiveBytes } from './heap.ts';
import { RESTARTED } from './tree.ts';

interface Quantity {
  readonly name: string;
  readonly unit: string;
  /** The rise that is allowed within these hours. */
  readonly tolerance: (hours: number) => number;
  readonly survivesRestart: boolean;
  readonly read: (node: TendrilProcess) => number;
}

const QUANTITIES: readonly Quantity[] = [
  {
    // It follows the allocator and LevelDB's buffers, which can hide a slow leak.
    name: 'memory',
    unit: 'MB',
    tolerance: () => 16,
    survivesRestart: false,
    read: ({ pid }) => readUsage(pid).residentBytes / 1e6,
  },
  {
    name: 'live heap',
    unit: 'MB',
    tolerance: (hours) => 2 * hours,
    survivesRestart: false,
    read: (node) => must(readLiveBytes(node), 'a garbage collection') / 1e6,
  },
  {
    // The log grows by up to 8 MB between two snapshots.
    name: 'disk',
    unit: 'MB',
    tolerance: () => 16,
    survivesRestart: true,
    read: ({ directory }) => measureFolder(directory) / 1e6,
  },
  {
    name: 'open files',
    unit: 'files',
    tolerance: () => 4,
    survivesRestart: false,
    read: ({ pid }) => readdirSync(`/proc/${pid}/fd`).length,
  },
];

export interface SoakVerdict {
  /** One for each series. Empty if the run was too short. */
  readonly lines: readonly string[];
  readonly leaks: readonly string[];
}

export class SoakSamples {
  readonly #file: string;
  readonly #series: readonly { node: TendrilProcess; quantity: Quantity; values: number[] }[];

  /** Each sample is also appended to `file`, as CSV. */
  constructor(nodes: readonly TendrilProcess[], file: string) {
    this.#file = file;
    this.#series = nodes.flatMap((node) =>
      QUANTITIES.filter(
        ({ survivesRestart }) => survivesRestart || !RESTARTED.includes(node.name),
      ).map((quantity) => ({ node, quantity, values: [] })),
    );
    const names = this.#series.map(({ node, quantity }) => `${node.name} ${quantity.name}`);
    appendFileSync(file, `seconds,${names.join(',')}\n`);
  }

  take(seconds: number): void {
    for (const { node, quantity, values } of this.#series) values.push(quantity.read(node));
    const row = this.#series.map(({ values }) => values.at(-1)?.toFixed(2));
    appendFileSync(this.#file, `${Math.round(seconds)},${row.join(',')}\n`);
  }

  judge(durationMs: number): SoakVerdict {
    const hours = ((1 - WARM_UP_SHARE) * durationMs) / 3_600_000;
    const judged = this.#series.flatMap(({ node, quantity, values }) => {
      const tolerance = quantity.tolerance(hours);
      const growth = measureGrowth(values, tolerance);
      if (growth === null) return [];
      const line =
        `${node.name}, ${quantity.name}: ${values.at(-1)?.toFixed(1)} ${quantity.unit}, ` +
        `trend ${growth.rise.toFixed(1)} (at most ${tolerance.toFixed(1)})`;
      return [{ line, isLeak: growth.isLeak }];
    });
    return {
      lines: judged.map(({ line }) => line),
      leaks: judged.filter(({ isLeak }) => isLeak).map(({ line }) => line),
    };
  }
}

/** Allocated bytes, as du(1) counts them. The node may remove files meanwhile. */
function measureFolder(path: string): number {
  try {
    const status = lstatSync(path);
    const names = status.isDirectory() ? readdirSync(path) : [];
    return names.reduce((sum, name) => sum + measureFolder(join(path, name)), status.blocks * 512);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}
