/**
 * Runtimes that did not respond when the node started, such as Docker after a boot. They may still
 * have tasks, and the parent sends those attempts again because the node has not listed them. Such
 * orders are held back until the runtime responds, so that the attempts are adopted instead of
 * being refused or run twice.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { TaskOrders } from '../core/task-messages.ts';

/** Most machines that lack a runtime never get it, so it is polled rarely. */
const IDLE_POLL_MS = 30_000;
const HELD_POLL_MS = 2_000;
/** After this time, held orders are carried out, and fail if the runtime is still missing. */
const HOLD_MAX_MS = 5 * 60_000;

export interface LateRuntimesComponents {
  readonly clock: Clock;
  /** Adopts the tasks of the runtime. Resolves to false if the runtime does not respond. */
  readonly adopt: (runtime: RuntimeName) => Promise<boolean>;
  readonly carryOut: (orders: TaskOrders) => void;
  readonly failed: (error: Error) => void;
}

export class LateRuntimes {
  readonly #components: LateRuntimesComponents;
  readonly #missing = new Set<RuntimeName>();
  /** The orders that were held back, by attempt. */
  readonly #held = new Map<string, HeldOrders>();
  #cancelTimer: (() => void) | null = null;
  #isPolling = false;
  readonly #adoptions = new SerialQueue();

  constructor(components: LateRuntimesComponents) {
    this.#components = components;
  }

  watch(runtimes: readonly RuntimeName[]): void {
    for (const runtime of runtimes) this.#missing.add(runtime);
    this.#pollAfter(IDLE_POLL_MS);
  }

  /** Carries out the orders, except for those that concern a missing runtime. */
  received(orders: TaskOrders): void {
    const { carryOut, clock } = this.#components;
    const none = { works: [], start: [], stop: [], recorded: [] };
    for (const id of orders.stop) {
      const held = this.#held.get(id);
      if (held) held.orders = { ...none, stop: [id] };
    }
    const start = orders.start.filter((one) => {
      const work = orders.works.find(({ number }) => number === one.work);
      if (!work || !this.#missing.has(work.program.runtime)) return true;
      this.#held.set(one.id, {
        runtime: work.program.runtime,
        sinceMs: this.#held.get(one.id)?.sinceMs ?? clock.elapsedMs(),
        orders: { ...none, works: [work], start: [one] },
      });
      return false;
    });
    carryOut({ ...orders, start });
    if (start.length < orders.start.length) this.#pollAfter(0);
  }

  /** Adopts the tasks of the missing runtimes that respond now. */
  adoptAll(): Promise<void> {
    return this.#adoptions.run(async () => {
      for (const runtime of this.#missing)
        if (await this.#components.adopt(runtime)) this.#missing.delete(runtime);
    });
  }

  close(): void {
    this.#missing.clear();
    this.#held.clear();
    this.#cancelTimer?.();
  }

  #pollAfter(delayMs: number): void {
    if (this.#isPolling || this.#missing.size === 0) return;
    const { clock, failed } = this.#components;
    this.#cancelTimer?.();
    this.#cancelTimer = clock.startTimer(delayMs, () => void this.#poll().catch(failed));
  }

  async #poll(): Promise<void> {
    const { carryOut, clock } = this.#components;
    this.#isPolling = true;
    await this.adoptAll();
    this.#isPolling = false;
    for (const [id, { orders, runtime, sinceMs }] of this.#held) {
      if (this.#missing.has(runtime) && clock.elapsedMs() - sinceMs < HOLD_MAX_MS) continue;
      this.#held.delete(id);
      carryOut(orders);
    }
    this.#pollAfter(this.#held.size > 0 ? HELD_POLL_MS : IDLE_POLL_MS);
  }
}

interface HeldOrders {
  readonly runtime: RuntimeName;
  readonly sinceMs: number;
  orders: TaskOrders;
}
