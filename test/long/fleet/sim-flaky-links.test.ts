/** A whole simulated day on LTE. */
import { it } from 'vitest';
import { checkDrops, SECOND } from '../../sim/flaky-link.ts';

it('a drop every ten minutes replaces an instance only once', { timeout: 600_000 }, async () => {
  await checkDrops(144, 590 * SECOND);
});
