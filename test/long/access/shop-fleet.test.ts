/** The shop journey on boxes that boot systemd from one image with the Debian package. */
import { test } from 'vitest';
import { runFleet } from '../../journeys/shops/fleet.ts';
import { JOURNEY_LIMIT_MS, runJourney } from '../../journeys/shops/journey.ts';
import { findRestorableSeed } from '../../journeys/shops/plan.ts';

test(
  'one image becomes three shops that outlast a rotation, and the files of a revoked shop open nothing',
  () => runJourney(findRestorableSeed(), { opening: runFleet, onlyRounds: [] }),
  2 * JOURNEY_LIMIT_MS,
);
