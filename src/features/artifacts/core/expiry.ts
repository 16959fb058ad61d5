/**
 * The time to live of objects at the orchestrator that stores them (c12s 4.11). Readers stop seeing
 * an object as soon as its time is up, which a corrected clock can undo. Its deletion is final, so
 * that waits until the clock can be trusted (ADR 0013).
 *
 *  - artifacts/no-early-expiry: No setting of the clock deletes an object before its time, unless
 *    the clock then stays wrong for 12 hours.
 */
import type { ClockHistory } from '../../../core/base/clock-history.ts';
import type { ObjectView } from '../../../core/model/object.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController } from '../../../core/orchestrator/feature.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { artifactLimits } from './limits.ts';
import { ObjectTable } from './object-table.ts';

export interface ExpireObjects {
  readonly type: 'expireObjects';
  readonly objects: readonly { readonly key: string; readonly version: number }[];
}

/** Skips the objects that have been set again since the decision. */
export function expireObjects(state: OrchestratorState, { objects }: ExpireObjects): void {
  const table = state.part(ObjectTable);
  for (const { key, version } of objects)
    if (table.get(key)?.version === version) table.delete(key);
}

/** The objects that have not expired, each with the time that it has left. */
export class LiveObjects {
  readonly #state: OrchestratorState;
  readonly #clock: ClockHistory;

  constructor({ clock, state }: Pick<OrchestratorContext, 'clock' | 'state'>) {
    this.#state = state;
    this.#clock = clock;
  }

  get(key: string): ObjectView | undefined {
    const object = this.#state.part(ObjectTable).get(key);
    return object && this.#show(object);
  }

  matching(pattern: string, after?: string): ObjectView[] {
    const found = this.#state.part(ObjectTable).matching(pattern, after);
    return found.flatMap((object) => this.#show(object) ?? []);
  }

  #show(object: ObjectView): ObjectView | undefined {
    const { ttlMs, updatedAtMs } = object;
    if (ttlMs === undefined) return object;
    const expiresInMs = Math.floor(ttlMs - this.#clock.ageOf(updatedAtMs));
    return expiresInMs > 0 ? { ...object, expiresInMs } : undefined;
  }
}

export class ExpiryController implements FeatureController {
  readonly #context: OrchestratorContext;
  #isDue = false;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  get isAnyDue(): boolean {
    return this.#isDue && this.#findExpired().length > 0;
  }

  decide(): ExpireObjects | null {
    if (!this.#isDue) return null;
    const objects = this.#findExpired();
    this.#isDue = objects.length > 0;
    return this.#isDue ? { type: 'expireObjects', objects } : null;
  }

  recheck(): void {
    this.#isDue = this.#findExpired().length > 0;
  }

  #findExpired(): ExpireObjects['objects'] {
    const { clock, state } = this.#context;
    const found: { key: string; version: number }[] = [];
    for (const { key, ttlMs = Infinity, updatedAtMs, version } of state
      .part(ObjectTable)
      .expiring())
      if (found.length < artifactLimits.objectsPerRequest && clock.hasOutlived(updatedAtMs, ttlMs))
        found.push({ key, version });
    return found;
  }
}
