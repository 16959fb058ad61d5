/** The shop simulation through days in which no clock skips. */
import { it } from 'vitest';
import { checkDaysOffline } from '../../sim/offline-shop.ts';

it('a shop that is offline for days keeps selling', { timeout: 1_500_000 }, async () => {
  await checkDaysOffline({ ticksThroughDays: true });
});
