/**
 * Keeps the engine's event stream open. Events are lost while the stream is closed, so each time it
 * opens, `onOpened` compares the known state with the current one before `ensure` resolves.
 *
 * A broken stream is reopened with back-off as long as `isNeeded` returns true, and otherwise by
 * the next `ensure`. An idle node on a machine without an engine therefore does nothing.
 */
import { backOffMs } from '../../../core/base/back-off.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { EngineApi, EngineEvent, Filters } from './engine-api.ts';

export interface EngineWatchInit {
  readonly filters: Filters;
  readonly onEvent: (event: EngineEvent) => void;
  readonly onOpened: () => Promise<void>;
  /** Whether the stream has to stay open, because a missed event would matter. */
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
   * Opens the event stream if necessary, and resolves once no further event can be missed. Rejects
   * if the engine does not respond.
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
    // If the stream breaks before this point, the failure is handled in `ensure`, which rejects.
    void reading.then(() => this.#lost());
  }

  async #read(events: AsyncIterable<EngineEvent>): Promise<void> {
    try {
      for await (const event of events) if (!this.#closed) this.#init.onEvent(event);
    } catch {
      // The cause does not matter, because the next attempt reports its own error.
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
