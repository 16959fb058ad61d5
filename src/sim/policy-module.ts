/** A policy module with random scores, delays and failures. */
import { chance, integerBetween, pick, type Random } from '../core/base/prng.ts';
import { ok, refused } from '../core/base/result.ts';
import type { PolicyQuery, PolicyResponse } from '../core/model/policy-module.ts';
import type { Clock } from '../ports/clock.ts';
import type { PolicyModule } from '../ports/policy-module.ts';

export function simulatedPolicyModule(clock: Clock, random: Random): PolicyModule {
  return {
    ask: (question) =>
      new Promise((resolve) => {
        const delayMs = pick(random, [1, 1, 20, 300, 2_000]);
        clock.startTimer(delayMs, () => resolve(answerTo(question, random)));
      }),
  };
}

/** It accepts at least one candidate, so that all instances get a place in the end. */
function answerTo({ candidates }: PolicyQuery, random: Random): PolicyResponse {
  if (chance(random, 0.1)) return refused({ problem: 'failed', isDown: chance(random, 0.5) });
  const certain = pick(random, candidates);
  const accepted = candidates.filter((one) => one === certain || chance(random, 0.7));
  return ok(new Map(accepted.map(({ name }) => [name, integerBetween(random, 0, 2)])));
}
