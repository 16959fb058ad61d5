/** The interface of a benchmark, and how it summarises its samples. */
import { assert } from '../src/core/base/assert.ts';

export interface Figure {
  readonly name: string;
  /** The median of the samples, unless the name says otherwise. */
  readonly value: number;
  readonly unit: string;
  /** For example `≤ 60`. Empty if there is no goal. */
  readonly goal: string;
  /** Another system's figure for the same work, or a note. Never one for different work. */
  readonly comparison: string;
  /** null if there is no goal. */
  readonly met: boolean | null;
  /** The lowest and the highest sample. For a mean, its confidence interval of 95 %. */
  readonly spread: readonly [number, number];
  readonly isMean?: boolean;
  readonly runs: number;
}

/** A bound for the value. */
export type Goal = { readonly atMost: number } | { readonly atLeast: number };

export interface BenchContext {
  /** Prints a line on standard error while the benchmark runs. */
  readonly logProgress: (line: string) => void;
  /** Whether to run a small version, which only shows that the benchmark works. */
  readonly isQuick: boolean;
  /** Whether the results will replace the recorded ones. */
  readonly isRecorded: boolean;
  /** How long `footprint` measures idle processes. */
  readonly idleMinutes: number;
  /** Number of replicas of the orchestrator in the second part of `footprint`. */
  readonly replicas: number;
  /** Number of sites in `upgrade`. */
  readonly sites: number;
  /** The most nodes in `scale`. */
  readonly nodes: number;
  /** Number of instances that `peers` starts at once. */
  readonly instances: number;
  /** The size of the database in `volumes`. */
  readonly megabytes: number;
  /** Saves a plot as `NAME.svg`. The results page shows it below the table. */
  readonly savePlot: (name: string, title: string, svg: string) => void;
}

export interface Bench {
  readonly run: (context: BenchContext) => Promise<readonly Figure[]>;
}

export interface FigureDescription {
  readonly name: string;
  readonly unit: string;
  readonly goal?: Goal | undefined;
  readonly comparison?: string | undefined;
}

/** The value is the median of the samples, unless `summarise` computes another one. */
export function figure(
  description: FigureDescription,
  samples: readonly number[],
  summarise = median,
): Figure {
  assert(samples.length > 0, `${description.name} was not measured`);
  const value = round(summarise(samples));
  const { goal } = description;
  return {
    name: description.name,
    value,
    unit: description.unit,
    goal: goal === undefined ? '' : 'atMost' in goal ? `≤ ${goal.atMost}` : `≥ ${goal.atLeast}`,
    comparison: description.comparison ?? '',
    met:
      goal === undefined ? null : 'atMost' in goal ? value <= goal.atMost : value >= goal.atLeast,
    spread: [round(Math.min(...samples)), round(Math.max(...samples))],
    runs: samples.length,
  };
}

export interface RatioDescription {
  readonly name: string;
  readonly peer: string;
  /** The unit of the samples. */
  readonly unit: string;
  readonly atMost?: number | undefined;
}

/** The ratio of two medians. Its spread is that of the pairs of samples, which ran in turns. */
export function ratioFigure(
  { atMost, name, peer, unit }: RatioDescription,
  own: readonly number[],
  other: readonly number[],
): Figure {
  const [ownText, otherText] = [own, other].map((one) => `${round(median(one))} ${unit}`);
  return figure(
    {
      name,
      unit: `× ${peer}`,
      goal: atMost === undefined ? undefined : { atMost },
      comparison: `${ownText} against ${otherText}`,
    },
    own.map((sample, run) => sample / (other[run] ?? Number.NaN)),
    () => median(own) / median(other),
  );
}

/** The mean of the samples, with its confidence interval of 95 % (normal approximation). */
export function meanFigure(description: FigureDescription, samples: readonly number[]): Figure {
  const mean = samples.reduce((sum, each) => sum + each, 0) / samples.length;
  const variance =
    samples.reduce((sum, each) => sum + (each - mean) ** 2, 0) / Math.max(1, samples.length - 1);
  const halfWidth = 1.96 * Math.sqrt(variance / samples.length);
  return {
    ...figure(description, samples, () => mean),
    spread: [round(mean - halfWidth), round(mean + halfWidth)],
    isMean: true,
  };
}

export function median(samples: readonly number[]): number {
  return percentile(samples, 0.5);
}

export function p95(samples: readonly number[]): number {
  return percentile(samples, 0.95);
}

export function p99(samples: readonly number[]): number {
  return percentile(samples, 0.99);
}

/**
 * The percentile by nearest rank: always one of the samples. For an even number of samples, the
 * median is the lower of the two in the middle.
 */
function percentile(samples: readonly number[], share: number): number {
  const sorted = samples.toSorted((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(sorted.length * share) - 1)] ?? Number.NaN;
}

/** In milliseconds. */
export async function timeOf(run: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await run();
  return performance.now() - startMs;
}

/** More than three digits would be noise. */
function round(value: number): number {
  return Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(3));
}
