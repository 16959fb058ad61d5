/** The search through the seeds of several simulations, which share a time budget equally. */
import { inspect } from 'node:util';
import type { Print } from '../../src/core/raft/testing/digest.ts';

export interface Simulation {
  readonly description: string;
  /** An option of `npm run sim` that chooses one of these values. Without it, all of them run. */
  readonly variants?: { readonly option: string; readonly values: readonly string[] };
  /** Throws if a check fails. The same seed gives the same result. */
  run(seed: number, print: Print, variant?: string): Promise<object>;
}

export interface SearchComponents {
  readonly elapsedMs: () => number;
  readonly log: (line: string) => void;
}

export interface SearchInit {
  readonly simulations: Readonly<Record<string, Simulation>>;
  readonly firstSeed: number;
  /** The most seeds of each simulation and variant. */
  readonly seeds: number;
  /** No seed begins after this time. */
  readonly budgetMs: number;
  readonly isTraced: boolean;
  readonly runsTwice: boolean;
  readonly keepsGoing: boolean;
}

const PROGRESS_MS = 30_000;
/** One seed in so many always runs twice. */
const SEEDS_PER_REPEAT = 50;
/** The fields of a result that count faults and events. */
const COUNTERS = ['fired', 'seen', 'ended'];

/** The arguments of `npm run sim` that choose exactly this simulation and variant. */
export function labelOf(name: string, { variants }: Simulation, variant?: string): string {
  return variants ? `${name} --${variants.option} ${variant}` : name;
}

export function replayCommand(label: string, seed: number): string {
  return `npm run sim -- ${label} --seed ${seed}`;
}

/** The consecutive seeds of one simulation and variant. */
class SeedSeries {
  readonly label: string;
  readonly failed: number[] = [];
  readonly counts = new Map<string, number>();
  done = 0;
  spentMs = 0;
  readonly #simulation: Simulation;
  readonly #variant: string | undefined;

  constructor(name: string, simulation: Simulation, variant: string | undefined) {
    this.label = labelOf(name, simulation, variant);
    this.#simulation = simulation;
    this.#variant = variant;
  }

  /** Variants divide the share of their simulation. */
  get chargedMs(): number {
    return this.spentMs * (this.#simulation.variants?.values.length ?? 1);
  }

  async runNext({ elapsedMs, log }: SearchComponents, init: SearchInit): Promise<void> {
    const [seed, startMs] = [init.firstSeed + this.done, elapsedMs()];
    const run = (print: Print) => this.#simulation.run(seed, print, this.#variant);
    try {
      const result = await run(init.isTraced ? log : null);
      const first = JSON.stringify(result);
      if (init.seeds === 1) log(`${this.label}, seed ${seed}: ${first}`);
      for (const [field, counts] of Object.entries(result))
        for (const [what, times] of COUNTERS.includes(field) ? Object.entries(counts) : [])
          this.counts.set(what, (this.counts.get(what) ?? 0) + Number(times));
      if (init.runsTwice || seed % SEEDS_PER_REPEAT === 0) {
        const second = JSON.stringify(await run(null));
        if (second !== first) throw new Error(`the result is ${first} first, and then ${second}`);
      }
    } catch (error) {
      this.failed.push(seed);
      log(describeFailure(error));
      log(`seed ${seed} FAILED: ${replayCommand(this.label, seed)}`);
    }
    this.done += 1;
    this.spentMs += elapsedMs() - startMs;
  }
}

/** The message of a failed `expect` abbreviates the values. */
function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (!('actual' in error && 'expected' in error)) return error.stack ?? error.message;
  const { actual, expected } = error;
  return `${error.stack}\n${inspect({ actual, expected }, { depth: null })}`;
}

/** Returns whether all seeds passed. */
export async function search(components: SearchComponents, init: SearchInit): Promise<boolean> {
  const { elapsedMs, log } = components;
  const all = Object.entries(init.simulations).flatMap(([name, simulation]) =>
    (simulation.variants?.values ?? [undefined]).map(
      (one) => new SeedSeries(name, simulation, one),
    ),
  );
  const failures = () =>
    all.flatMap(({ failed, label }) => failed.map((seed) => replayCommand(label, seed)));
  const startMs = elapsedMs();
  let reportedMs = startMs;
  log(`first seed: ${init.firstSeed}`);
  while (elapsedMs() - startMs < init.budgetMs) {
    const [next] = all
      .filter(({ done, failed }) => done < init.seeds && (init.keepsGoing || failed.length === 0))
      .sort((a, b) => a.chargedMs - b.chargedMs);
    if (!next) break;
    await next.runNext(components, init);
    if (elapsedMs() - reportedMs < PROGRESS_MS) continue;
    reportedMs = elapsedMs();
    const seeds = all.reduce((sum, { done }) => sum + done, 0);
    log(
      `${Math.round((reportedMs - startMs) / 1_000)} s: ${seeds} seeds, ${failures().length} failed`,
    );
  }
  for (const { counts, done, failed, label, spentMs } of all) {
    const each = done > 0 ? `, ${Math.round(spentMs / done)} ms each` : '';
    log(`${label}: ${done} seeds, ${failed.length} failed${each}`);
    if (all.length === 1) log(`faults and events: ${JSON.stringify(Object.fromEntries(counts))}`);
  }
  for (const command of failures()) log(`FAILED: ${command}`);
  return failures().length === 0;
}
