/** Finds out which guards the node lacks. Each check resolves to a remedy, or to null. */

import { GUARDS, type Guard, type LackingGuards } from '../../../core/capacity/guards.ts';
import type { Runtime } from '../../../ports/runtime.ts';

export interface GuardChecksComponents {
  readonly checks: Readonly<Record<Guard, (appearing?: Runtime) => Promise<string | null>>>;
  readonly checked: (lacking: LackingGuards) => void;
}

export class GuardChecks {
  readonly #components: GuardChecksComponents;
  readonly #lacking = new Map<Guard, string>();

  constructor(components: GuardChecksComponents) {
    this.#components = components;
  }

  /**
   * `appearing` is a runtime that the node is about to offer. If a check fails, for example while
   * the engine restarts, its last result stays.
   */
  async run(appearing?: Runtime): Promise<void> {
    const { checked, checks } = this.#components;
    await Promise.allSettled(
      GUARDS.map(async (guard) => {
        const remedy = await checks[guard](appearing);
        if (remedy === null) this.#lacking.delete(guard);
        // The remedy may quote a program's output, and a summary allows no control characters.
        else this.#lacking.set(guard, remedy.replace(/\p{Cc}+/gu, ' '));
      }),
    );
    checked(Object.fromEntries(this.#lacking));
  }
}
