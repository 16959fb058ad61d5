/** Asks the connected children to catch up with a rotation. */

import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import { authorityOf, generationOf, isPending } from './state.ts';

/** Each child costs several handshakes and signatures, so a large fleet takes turns. */
const CHILDREN_PER_TICK = 10;
const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 600_000;

export const authority: OrchestratorFeature = {
  rules: {},
  commands: {},
  createController: (context) => new RotationController(context),
};

class RotationController implements FeatureController {
  readonly isAnyDue = false;
  readonly #context: OrchestratorContext;
  /** The children that may be pending, with the time of the next request. */
  readonly #queue = new Map<string, { atMs: number; retryMs: number }>();
  #due = new Set<string>();
  #generation = 1;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  decide(): null {
    return null;
  }

  helloReceived(child: string): void {
    if (this.#generation > 1) this.#enqueue(child);
  }

  checkChildren(): readonly string[] {
    const { nowMs, observations, state } = this.#context;
    const generation = generationOf(authorityOf(state).history);
    if (generation !== this.#generation)
      for (const child of state.children.keys()) this.#enqueue(child);
    this.#generation = generation;
    this.#due = new Set();
    for (const [child, { atMs, retryMs }] of this.#queue) {
      const [record, link] = [state.children.get(child)?.record, observations.children.get(child)];
      if (!record || !isPending(state, record) || !link?.session || link.via !== null)
        this.#queue.delete(child);
      else if (atMs <= nowMs && !this.#isInDoubt(child) && this.#due.size < CHILDREN_PER_TICK) {
        this.#due.add(child);
        this.#queue.set(child, {
          atMs: nowMs + retryMs,
          retryMs: Math.min(2 * retryMs, MAX_RETRY_MS),
        });
      }
    }
    return [...this.#due];
  }

  takeSettingsFor(child: string) {
    return this.#due.delete(child) ? { rotateKey: true } : null;
  }

  /** With a new key, a copied card that has the session would lock out the original. */
  #isInDoubt(child: string): boolean {
    const { state } = this.#context;
    const { machines, record } = state.children.get(child) ?? {};
    const isUrgent = (record?.rotation?.generation ?? 0) <= (authorityOf(state).distrusted ?? 0);
    return !isUrgent && (machines?.unapproved.length ?? 0) > 0;
  }

  #enqueue(child: string): void {
    this.#queue.set(child, { atMs: 0, retryMs: FIRST_RETRY_MS });
  }
}
