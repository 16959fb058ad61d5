/**
 * Accepts each number once (RFC 4303, section 3.4.3). Numbers may arrive out of order, but not long
 * after higher ones.
 */

const NUMBERS = 32;

export class ReplayWindow {
  #highest = -1;
  /**
   * A bitmap of the recent numbers that have been accepted. Bit 0 stands for the highest number.
   */
  #accepted = 0;

  accept(number: number): boolean {
    const age = this.#highest - number;
    if (age < 0) {
      this.#accepted = -age < NUMBERS ? this.#accepted << -age : 0;
      this.#accepted |= 1;
      this.#highest = number;
      return true;
    }
    if (age >= NUMBERS || (this.#accepted >>> age) & 1) return false;
    this.#accepted |= 1 << age;
    return true;
  }
}
