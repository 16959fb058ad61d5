/**
 * Which member each member probes in a period. In SWIM (section 4.3) every member has its own
 * random order, so one member may go unprobed for several periods while another is probed by
 * several. Here all members share one order: in each period, every member probes the one at a
 * certain offset further down the list, so each member is probed by exactly one other.
 *
 * The offsets form a round, in which each member probes every other one, and each round has a
 * different random order. A step that is coprime to the number of offsets reaches all of them.
 */
import { integerBetween, Prng } from '../base/prng.ts';

export class ProbeOrder {
  #round = -1;
  #distances = 0;
  #first = 0;
  #step = 1;

  /** The number of the member that `self` probes. `members` must be at least two. */
  targetOf(self: number, period: number, members: number): number {
    const distances = members - 1;
    const round = Math.floor(period / distances);
    if (round !== this.#round || distances !== this.#distances) this.#begin(round, distances);
    const distance = 1 + ((this.#first + (period % distances) * this.#step) % distances);
    return (self + distance) % members;
  }

  #begin(round: number, distances: number): void {
    const random = new Prng(round);
    this.#round = round;
    this.#distances = distances;
    this.#first = integerBetween(random, 0, distances - 1);
    do this.#step = integerBetween(random, 1, distances);
    while (greatestCommonDivisor(this.#step, distances) > 1);
  }
}

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}
