/**
 * The connections over which routes send their requests to one service (ADR 0042).
 *
 *  - https/drain-before-stop: No request starts on a connection older than
 *    `limits.routeReuseMs`, and a node accepts no such connection for a withdrawn instance. The
 *    instance therefore gets its last request seconds before it is stopped.
 */
import type { Duplex } from 'node:stream';
import { shareConnections } from '../../../async/share-connections.ts';
import { sleep } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';

const RETRY_MS = 250;

export class BackendPool {
  /** Counts a request until it closes. Returns false if it must be refused. */
  readonly admit = shareConnections(limits.routeRequests);
  readonly #clock: Clock;
  /** The most recently used connection is the last. */
  readonly #idle: Duplex[] = [];
  readonly #reusableUntilMs = new WeakMap<Duplex, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  takeIdle(): Duplex | undefined {
    for (let idle = this.#idle.pop(); idle; idle = this.#idle.pop()) {
      if (this.#isReusable(idle)) return idle;
      this.#retire(idle);
    }
    return undefined;
  }

  /**
   * Opens a connection. Waits for an instance, so that a request survives an update that stops the
   * old instance first. Rejects with a `CodedError`.
   */
  async open(connect: () => Promise<Duplex>, isWanted: () => boolean): Promise<Duplex> {
    const untilMs = this.#clock.elapsedMs() + limits.routeWaitMs;
    for (;;) {
      try {
        return this.#watch(await connect());
      } catch (error) {
        if (!(error instanceof CodedError) || this.#clock.elapsedMs() >= untilMs) throw error;
        await sleep(this.#clock, RETRY_MS);
        if (!isWanted()) throw error;
      }
    }
  }

  /** Takes back a connection on which no request is in progress. */
  release(connection: Duplex): void {
    if (this.#isReusable(connection)) this.#idle.push(connection);
    else this.#retire(connection);
  }

  #watch(connection: Duplex): Duplex {
    this.#reusableUntilMs.set(connection, this.#clock.elapsedMs() + limits.routeReuseMs);
    const cancelTimer = this.#clock.startTimer(limits.routeReuseMs, () => {
      this.#reusableUntilMs.delete(connection);
      if (this.#remove(connection)) this.#retire(connection);
    });
    // Bytes that arrive between requests would be read as the response to another client.
    const dropIfIdle = (): void => {
      if (this.#remove(connection)) connection.destroy();
    };
    connection.on('error', () => connection.destroy());
    connection.on('end', dropIfIdle);
    connection.once('free', () => connection.on('data', dropIfIdle));
    connection.once('close', () => {
      cancelTimer();
      this.#remove(connection);
    });
    return connection;
  }

  #remove(connection: Duplex): boolean {
    const index = this.#idle.indexOf(connection);
    if (index >= 0) this.#idle.splice(index, 1);
    return index >= 0;
  }

  #isReusable(connection: Duplex): boolean {
    const isOpen = connection.writable && connection.readable;
    return isOpen && this.#clock.elapsedMs() < (this.#reusableUntilMs.get(connection) ?? 0);
  }

  /** Closes gracefully, so that the instance sees no reset. */
  #retire(connection: Duplex): void {
    if (connection.destroyed) return;
    connection.once(
      'close',
      this.#clock.startTimer(limits.connectMs, () => connection.destroy()),
    );
    connection.resume().end();
  }
}
