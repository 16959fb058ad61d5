/** The shop journey. README.md describes it. */
import { test, vi } from 'vitest';
import { series } from '../../rig/series.ts';
import { JOURNEY_LIMIT_MS, runJourney } from './journey.ts';
import { COMPOSE_SEED, MAIN_SEED, parseNumbers } from './seeds.ts';

const seeds = parseNumbers(process.env.TENDRIL_JOURNEY_SEEDS) ?? [series(MAIN_SEED, COMPOSE_SEED)];
const onlyRounds = parseNumbers(process.env.TENDRIL_JOURNEY_ROUNDS);
const cores = Number(process.env.TENDRIL_JOURNEY_CORES) || undefined;

// A journey mostly waits, so three fit on two cores.
vi.setConfig({ maxConcurrency: 3 });

test.concurrent.each(seeds)(
  'the shops keep selling and lose no sale, with seed %i',
  (seed) => runJourney(seed, { onlyRounds, cores }),
  2 * JOURNEY_LIMIT_MS,
);
