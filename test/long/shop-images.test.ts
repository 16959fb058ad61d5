/** The shop journey on boxes that have no container engine, and no registry to pull from. */
import { test } from 'vitest';
import { JOURNEY_LIMIT_MS, runJourney } from '../journeys/shops/journey.ts';
import { planJourney } from '../journeys/shops/plan.ts';
import { MAIN_SEED, parseNumbers } from '../journeys/shops/seeds.ts';
import { releaseOverThinLinks } from '../journeys/shops/thin-links.ts';

/** Deploys the Compose project, and updates all sites at once. */
const COMPOSE_SEED = (() => {
  for (let seed = 1; ; seed += 2) if (planJourney(seed).settings.maxParallel === 3) return seed;
})();
const seeds = parseNumbers(process.env.TENDRIL_JOURNEY_SEEDS) ?? [COMPOSE_SEED, MAIN_SEED];
const onlyRounds = parseNumbers(process.env.TENDRIL_JOURNEY_ROUNDS);
const containers = 'builtin';

test(
  'the tills get new images over 256 kbit/s links that are cut again and again, and lose no sale',
  () => runJourney(COMPOSE_SEED, { containers, onlyRounds: [], ending: releaseOverThinLinks }),
  2 * JOURNEY_LIMIT_MS,
);

test.each(seeds)(
  'shops without an engine survive all operations and faults, with seed %i',
  (seed) => runJourney(seed, { containers, onlyRounds }),
  2 * JOURNEY_LIMIT_MS,
);
