/** Finds out which guards the node lacks. Each check resolves to a remedy, or to null. */

import type { AgentInput } from '../../../core/agent/contract.ts';
import { GUARDS, type GuardName, type LackingGuards } from '../../../core/capacity/guards.ts';
import type { AgentDriverComponents } from '../../../drivers/agent/agent-driver-components.ts';
import type { Runtime } from '../../../ports/runtime.ts';

interface GuardChecksComponents {
  readonly checks: Readonly<Record<GuardName, (appearing?: Runtime) => Promise<string | null>>>;
  readonly checked: (lacking: LackingGuards) => void;
}

export class GuardChecks {
  readonly #components: GuardChecksComponents;
  readonly #lacking = new Map<GuardName, string>();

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

/** Returns undefined for a simulated node. `runtimes` has those that the node offers. */
export function createGuardChecks(
  { findConfinementRemedy, networkRules }: AgentDriverComponents,
  runtimes: { find(name: 'container'): Runtime | undefined },
  handle: (input: AgentInput) => void,
): GuardChecks | undefined {
  if (!findConfinementRemedy) return undefined;
  const containers = async (appearing?: Runtime) => {
    const runtime = appearing?.name === 'container' ? appearing : runtimes.find('container');
    return runtime ? findConfinementRemedy(runtime) : null;
  };
  return new GuardChecks({
    checks: { ports: () => networkRules.findObstacle(), containers },
    checked: (lacking) => handle({ type: 'guardsChecked', lacking }),
  });
}
