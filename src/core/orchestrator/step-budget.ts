/**
 * Limits the work of one step (ADR 0012). Work that does not fit waits for the next step, which the
 * effect `continueWork` asks for. Any other input continues it too.
 */
import { limits } from '../base/limits/limits.ts';

export class StepBudget {
  /** How many children or instances one step examines. */
  readonly records: number;
  #spent = 0;
  #isWorkLeft = false;

  constructor(records: number = limits.recordsPerStep) {
    this.records = records;
  }

  get spent(): number {
    return this.#spent;
  }

  get isSpent(): boolean {
    return this.#spent >= this.records;
  }

  spend(records: number): void {
    this.#spent += records;
  }

  /** Ends the work of this step, and asks for another step. */
  continueLater(): void {
    this.#spent = this.records;
    this.#isWorkLeft = true;
  }

  /** Resets the budget for the next step, and returns whether any work remains. */
  endStep(): boolean {
    const isWorkLeft = this.#isWorkLeft;
    this.#spent = 0;
    this.#isWorkLeft = false;
    return isWorkLeft;
  }
}
