/**
 * Keeps the order that the Raft core requires. A message is sent only once the write that it
 * depends on is durable. Writes are reported to the core in order, even if the disk finishes
 * several at once, so a snapshot is restored before the entries after it are delivered.
 */
import type { RaftEffect } from '../../core/raft/contract.ts';

type Send = Extract<RaftEffect, { type: 'send' }>;

export interface WriteOrderComponents {
  readonly send: (to: Send['to'], message: Send['message']) => void;
  /** Called when all writes up to this number are durable. */
  readonly onDurable: (write: number) => void;
  readonly onFailed: (error: unknown) => void;
}

export class WriteOrder {
  readonly #components: WriteOrderComponents;
  #lastRequested = 0;
  #durable = 0;
  /** Messages that wait for a write. */
  #held: Send[] = [];
  readonly #writing = new Set<Promise<void>>();
  #lastReported: Promise<void> = Promise.resolve();

  constructor(components: WriteOrderComponents) {
    this.#components = components;
  }

  /** The number of the last write that the core has requested. */
  get lastRequested(): number {
    return this.#lastRequested;
  }

  /** The number of the last durable write. */
  get durable(): number {
    return this.#durable;
  }

  send(effect: Send): void {
    if (effect.after <= this.#durable) this.#components.send(effect.to, effect.message);
    else this.#held.push(effect);
  }

  /** Starts a write that the core has numbered. */
  write(number: number, work: () => Promise<void>): void {
    this.#lastRequested = number;
    const written = this.writeUnnumbered(work);
    this.#lastReported = this.#lastReported
      .then(() => written)
      .then(
        () => this.#becameDurable(number),
        () => undefined, // already reported to `onFailed`
      );
  }

  /**
   * Starts a write without a number. The storage keeps the order (raft-storage/durable-in-order),
   * and lets waiting writes share a sync.
   */
  writeUnnumbered(work: () => Promise<void>): Promise<void> {
    const written = work();
    this.#writing.add(written);
    written
      .catch((error: unknown) => this.#components.onFailed(error))
      .finally(() => this.#writing.delete(written));
    return written;
  }

  /** Resolves once all writes have completed and been reported, or have failed. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#writing);
    await this.#lastReported;
  }

  #becameDurable(write: number): void {
    this.#durable = write;
    const ready = this.#held.filter(({ after }) => after <= write);
    this.#held = this.#held.filter(({ after }) => after > write);
    for (const { to, message } of ready) this.#components.send(to, message);
    this.#components.onDurable(write);
  }
}
