/** Links between replicas in networks of any shape, in virtual time (ADR 0011). */
import { expect, test } from 'vitest';
import { limits } from '../../src/core/base/limits/limits.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { startReplicas } from './seeded/replica-routes.ts';
import { runSeed } from './simulations.ts';

test('routes/only-established: the longest possible chain connects every pair, and falls silent', () => {
  const chain = startReplicas(limits.orchestratorReplicas, new Prng(1), (a, b) => b === a + 1);
  chain.expectAllPathsFound('chain');
  expect(chain.clock.nextAtMs()).toBeNull();
});

test('replicas are connected whenever a path exists, while others crash and restart', async () => {
  for (let seed = 1; seed <= 20; seed += 1) await runSeed('replica-routes', seed);
});
