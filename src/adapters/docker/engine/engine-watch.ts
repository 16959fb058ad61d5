/**
 * Keeps the engine's event stream open. Events that happen while it is closed are lost. So each
 * time it opens, `onOpened` compares the known state with the present one, and only then does
 * `ensure` resolve.
 *
 * When the stream breaks, it is opened again with growing delays while `isNeeded` returns true.
 * Otherwise the next `ensure` opens it. So an idle node on a machine without an engine does
 * nothing.
 */
import { backOffMs } from '../../../core/base/back-off.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { EngineApi, EngineEvent, Filters } from './engine-api.ts';

export interface EngineWatchInit {
  readonly filters: Filters;
  readonly onEvent: (event: EngineEvent) => void;
  readonly onOpened: () => Promise<void>;
  /** Whether a missed event would do harm. */
  readonly isNeeded: () => boolean;
}

export class EngineWatch {
  readonly #clock: Clock;
  readonly #engine: EngineApi;
  readonly #init: EngineWatchInit;
  #connection: Promise<void> | null = null;
  #closeStream: (() => void) | null = null;
  #cancelRetry: (() => void) | null = null;
  #failures = 0;
  #closed = false;

  constructor(
    components: { readonly clock: Clock; readonly engine: EngineApi },
    init: EngineWatchInit,
  ) {
    this.#clock = components.clock;
    this.#engine = components.engine;
    this.#init = init;
  }

  /**
   * Resolves once no later event can be missed. Rejects when the engine does not answer.
   */
  ensure(): Promise<void> {
    this.#connection ??= this.#connect().catch((error: unknown) => {
      this.#lost();
      throw error;
    });
    return this.#connection;
  }

  close(): void {
    this.#closed = true;
    this.#cancelRetry?.();
    this.#closeStream?.();
  }

  async #connect(): Promise<void> {
    this.#cancelRetry?.();
    this.#cancelRetry = null;
    const { events, close } = await this.#engine.events(this.#init.filters);
    this.#closeStream = close;
    const reading = this.#read(events);
    await this.#init.onOpened();
    this.#failures = 0;
    // A stream that breaks earlier rejects `ensure`, which handles it.
    void reading.then(() => this.#lost());
  }

  async #read(events: AsyncIterable<EngineEvent>): Promise<void> {
    try {
      for await (const event of events) if (!this.#closed) this.#init.onEvent(event);
    } catch {
      // The reason does not matter: the next attempt has its own.
    }
  }

  #lost(): void {
    this.#connection = null;
    this.#closeStream?.();
    this.#closeStream = null;
    this.#engine.forgetVersion();
    if (this.#closed || !this.#init.isNeeded()) return;
    this.#cancelRetry?.();
    const delayMs = backOffMs(this.#failures, limits.engineRetryMinMs, limits.engineRetryMaxMs);
    this.#failures += 1;
    this.#cancelRetry = this.#clock.startTimer(delayMs, () => {
      this.ensure().catch(() => undefined);
    });
  }
}
