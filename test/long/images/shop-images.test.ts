/** The shop journey on boxes that have no container engine, and no registry to pull from. */
import { test } from 'vitest';
import {
  deploy,
  JOURNEY_LIMIT_MS,
  type Journey,
  runJourney,
} from '../../journeys/shops/journey.ts';
import { parseNumbers } from '../../journeys/shops/seeds.ts';
import { releaseOverThinLinks } from '../../journeys/shops/thin-links.ts';

const seeds = parseNumbers(process.env.TENDRIL_JOURNEY_SEEDS) ?? [1];
const onlyRounds = parseNumbers(process.env.TENDRIL_JOURNEY_ROUNDS);

/** Only the Compose project has its till in an image. A replay of single rounds skips the links. */
async function opening(journey: Journey): Promise<void> {
  await deploy(journey);
  if (journey.application.format === 'compose' && !onlyRounds) await releaseOverThinLinks(journey);
}

test.each(seeds)(
  'shops without an engine get images over failing 256 kbit/s links and lose no sale, with seed %i',
  (seed) => runJourney(seed, { containers: 'builtin', onlyRounds, opening }),
  4 * JOURNEY_LIMIT_MS,
);
