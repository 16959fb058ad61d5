/** Asks the parent for the instances of used services, and caches its responses (ADR 0040). */
import type { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import { sleep } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ServiceTarget } from '../../../core/model/messages/connections.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import { assignedTargets, type UsedService } from '../core/used-services.ts';
import { isRefusal, listTargets } from './list-targets.ts';

/** How long a service's instance list is cached before the parent is asked again. */
const LIST_AGE_MS = 1_000;
/** Shorter than `limits.connectMs`, within which the requesting node expects a connection. */
const PARENT_RESPONSE_MS = 1_000;

interface CachedTargets {
  readonly targets: readonly ServiceTarget[];
  readonly readMs: number;
}

export class ParentTargets {
  readonly #clock: Clock;
  readonly #tunnel: KeptTunnel;
  /** Keyed by the connecting instance, the service and the scope. */
  readonly #cache = new Map<string, CachedTargets>();

  constructor(clock: Clock, tunnel: KeptTunnel) {
    this.#clock = clock;
    this.#tunnel = tunnel;
  }

  /**
   * Returns the parent's list of targets. If the parent does not respond, falls back to the last
   * known list, so that an offline site keeps working.
   */
  async list(
    state: OrchestratorState,
    service: string,
    found: UsedService,
  ): Promise<readonly ServiceTarget[]> {
    const key = `${found.assignment}/${service}/${found.scope}`;
    const last = this.#cache.get(key);
    if (last && this.#clock.elapsedMs() - last.readMs < LIST_AGE_MS) return last.targets;
    const answer = this.#ask(key, service, found);
    const known = last?.targets ?? assignedTargets(state, found.assignment, service);
    if (known.length === 0) return answer;
    const late = sleep(this.#clock, PARENT_RESPONSE_MS).then(() => known);
    return Promise.race([answer, late]).catch((error: unknown) => {
      if (error instanceof CodedError && !isRefusal(error)) return known;
      throw error;
    });
  }

  async #ask(
    key: string,
    service: string,
    { assignment, scope }: UsedService,
  ): Promise<readonly ServiceTarget[]> {
    try {
      const targets = await listTargets(await this.#tunnel.get(), assignment, service, scope);
      if (this.#cache.size >= limits.instances) this.#cache.clear();
      this.#cache.set(key, { targets, readMs: this.#clock.elapsedMs() });
      return targets;
    } catch (error) {
      // Evict the entry here rather than in `list`, because on a slow link the refusal arrives
      // after `list` has returned.
      if (isRefusal(error)) this.#cache.delete(key);
      throw error;
    }
  }
}
