/** The shop journey loses a box and the root. It needs SeaweedFS, which Debian does not have. */
import { test } from 'vitest';
import { JOURNEY_LIMIT_MS, runJourney } from '../journeys/shops/journey.ts';
import { planJourney } from '../journeys/shops/plan.ts';
import { surviveDisaster } from '../journeys/shops/recovery.ts';

/** A restore of host folders would include the tills' receipts, which are the evidence. */
function isSuitable(seed: number): boolean {
  const { format, storage } = planJourney(seed).settings;
  return format === 'compose' && storage.db === 'volume' && storage.mqtt === 'image volume';
}

test(
  'S3 and the recovery key bring back the root, a box and every sale up to the last snapshot',
  async () => {
    let seed = 1;
    while (!isSuitable(seed)) seed += 1;
    await runJourney(seed, { onlyRounds: [], ending: surviveDisaster });
  },
  2 * JOURNEY_LIMIT_MS,
);
