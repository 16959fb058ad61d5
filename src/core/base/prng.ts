/**
 * A source of random numbers, which the core receives as an argument. `Prng` is a small generator
 * (splitmix32) that produces the same sequence for the same seed. It must not be used for secrets.
 */
export interface Random {
  /** A number in [0, 1). */
  next(): number;
}

export class Prng implements Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  next(): number {
    this.#state = (this.#state + 0x9e3779b9) >>> 0;
    let z = this.#state;
    z = Math.imul(z ^ (z >>> 16), 0x21f0aaad);
    z = Math.imul(z ^ (z >>> 15), 0x735a2d97);
    return ((z ^ (z >>> 15)) >>> 0) / 0x1_0000_0000;
  }
}

/** An integer in [min, max]. */
export function integerBetween(random: Random, min: number, max: number): number {
  return min + Math.floor(random.next() * (max - min + 1));
}

/** One of `items`, which must not be empty. */
export function pick<T>(random: Random, items: readonly T[]): T {
  return items[integerBetween(random, 0, items.length - 1)] as T;
}

/** Returns true with the given probability. */
export function chance(random: Random, probability: number): boolean {
  return random.next() < probability;
}

/**
 * Corrupts one byte of `data`, as a damaged disk would. If `data` is empty, the result has a single
 * byte.
 */
export function flipped(data: Uint8Array, random: Random): Uint8Array {
  if (data.length === 0) return Uint8Array.of(integerBetween(random, 1, 255));
  const damaged = new Uint8Array(data);
  const index = integerBetween(random, 0, data.length - 1);
  damaged[index] = (damaged[index] ?? 0) ^ integerBetween(random, 1, 255);
  return damaged;
}
