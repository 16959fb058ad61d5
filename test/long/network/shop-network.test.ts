/** The shop journey restarts and upgrades Tendril under the tills, and opens each shop by HTTPS. */
import { test } from 'vitest';
import { JOURNEY_LIMIT_MS, runJourney } from '../../journeys/shops/journey.ts';
import { deployWithRoutes } from '../../journeys/shops/network.ts';

test.each([
  ['native manifests', 2],
  ['a Compose file', 1],
])(
  'with %s, the tills keep their database connections, and Chromium opens each shop',
  (_, seed) => runJourney(seed, { opening: deployWithRoutes, onlyRounds: [] }),
  2 * JOURNEY_LIMIT_MS,
);
