/** The random number source outside of simulations. */
import type { Random } from '../core/base/prng.ts';

export const systemRandom: Random = { next: () => Math.random() };
