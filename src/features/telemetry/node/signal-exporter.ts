/** Sends the buffer of one signal at each interval, and backs off while that fails. */
import { sleep } from '../../../async/sleep.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { BatchDelivery } from '../core/schema.ts';
import type { DiskBuffer } from './disk-buffer.ts';

const BACK_OFF_MAX_MS = 5 * 60_000;

export interface SignalExporterComponents {
  readonly clock: Clock;
  readonly buffer: DiskBuffer;
  readonly intervalMs: () => number;
  /** Why sending is pointless for now, or null. Such a wait causes no back-off. */
  readonly findObstacle: () => string | null;
  /** Never rejects. */
  readonly send: (lines: Uint8Array) => Promise<BatchDelivery>;
}

export class SignalExporter {
  readonly buffer: DiskBuffer;
  exportedAtMs: number | null = null;
  problem = '';
  readonly #components: SignalExporterComponents;
  #failures = 0;
  #isStopped = false;
  #pause = new AbortController();

  constructor(components: SignalExporterComponents) {
    this.#components = components;
    this.buffer = components.buffer;
    void this.#run();
  }

  /** Ends the current wait, because the settings have changed. */
  wake(): void {
    this.#failures = 0;
    this.#pause.abort();
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause.abort();
  }

  async #run(): Promise<void> {
    const { clock, findObstacle, intervalMs } = this.#components;
    while (!this.#isStopped) {
      const maxMs = Math.max(intervalMs(), BACK_OFF_MAX_MS);
      this.#pause = new AbortController();
      await sleep(clock, backOffMs(this.#failures, intervalMs(), maxMs), this.#pause.signal);
      if (this.#isStopped || this.buffer.counts.records === 0) continue;
      const obstacle = findObstacle();
      if (obstacle !== null) this.problem = obstacle;
      // After a failure, an empty batch goes first, so that an outage costs a metered link little.
      else if (this.#failures === 0 || (await this.#send(new Uint8Array()))) await this.#drain();
    }
  }

  /** Sends what is buffered now. Later records wait, so that batches do not become tiny. */
  async #drain(): Promise<void> {
    for (let left = this.buffer.counts.bytes; left > 0 && !this.#isStopped;) {
      const batch = await this.buffer.take().catch((error: Error) => {
        this.problem = `cannot read a buffered batch, and will retry: ${error.message}`;
        return null;
      });
      const delivery = batch && (await this.#send(batch.lines));
      if (!batch || !delivery) return;
      await batch.finish(delivery.rejected);
      left -= batch.lines.length;
      this.#failures = 0;
      this.problem = delivery.problem;
      if (delivery.rejected === 0) this.exportedAtMs = this.#components.clock.nowMs();
    }
  }

  /** Returns null if the batch has to be sent again. */
  async #send(lines: Uint8Array): Promise<BatchDelivery | null> {
    const delivery = await this.#components.send(lines);
    if (!delivery.isDeferred) return delivery;
    this.#failures += 1;
    this.problem = delivery.problem;
    return null;
  }
}
