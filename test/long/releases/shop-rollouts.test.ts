/** The shop journey releases from a Git repository, through waves, windows and update locks. */
import { test } from 'vitest';
import { JOURNEY_LIMIT_MS, runJourney } from '../../journeys/shops/journey.ts';
import { findRestorableSeed } from '../../journeys/shops/plan.ts';
import { releaseFromGit, SMALL_SHOP } from '../../journeys/shops/rollouts.ts';

const OPTIONS = {
  opening: releaseFromGit,
  onlyRounds: [],
  smallSite: SMALL_SHOP,
  limitFactor: 2,
} as const;

test(
  'a bad commit stops at the test shop, plan predicts the small shop, and tills switch in their windows',
  () => runJourney(findRestorableSeed(), OPTIONS),
  3 * JOURNEY_LIMIT_MS,
);
