/**
 * Keeps one connection of a child open between its heartbeats, and runs the trials of the search
 * for the cheapest keepalive (services/links/core/keepalive.ts).
 */
import { isFrugal, UNACKNOWLEDGED_MS } from '../../core/model/messages/heartbeat.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeepaliveSearch } from '../../services/links/core/keepalive.ts';

/** Without an expected heartbeat, such as before the response to a hello, a ping is due then. */
const PING_AFTER_MS = 30_000;
/** A trial begins only when an exchange of messages is over. */
const SETTLE_MS = 2_000;

export interface LinkKeepaliveComponents {
  readonly clock: Pick<Clock, 'elapsedMs' | 'startTimer'>;
  /** Shared by all connections to the parent, one after another. */
  readonly search: KeepaliveSearch;
  readonly setTcpKeepalive: (intervalMs: number) => void;
  /** Sends a ping. The connection is closed if the response does not arrive. */
  readonly ping: () => void;
  /** Asks the parent for an echo after a delay. Null with an external broker, which has none. */
  readonly requestEcho: ((afterMs: number) => void) | null;
}

export class LinkKeepalive {
  readonly #components: LinkKeepaliveComponents;
  #heartbeatMs = 0;
  #heardAtMs: number;
  #tcpMs = 0;
  /** The earliest time at which the echo of the current trial can arrive. Null without a trial. */
  #echoDueMs: number | null = null;
  #cancelTimer = (): void => undefined;

  constructor(components: LinkKeepaliveComponents) {
    this.#components = components;
    this.#heardAtMs = components.clock.elapsedMs();
    this.#wait();
  }

  expectHeartbeats(heartbeatMs: number): void {
    if (heartbeatMs === this.#heartbeatMs) return;
    this.#heartbeatMs = heartbeatMs;
    this.#wait();
  }

  /** Data has arrived. That also cancels a trial, because the connection was not quiet. */
  heard(): void {
    const { clock, search } = this.#components;
    const nowMs = clock.elapsedMs();
    const isFullPeriod = nowMs - this.#heardAtMs >= this.#heartbeatMs - SETTLE_MS;
    if (isFrugal(this.#heartbeatMs) && isFullPeriod) search.survived();
    search.timePassed(nowMs);
    this.#heardAtMs = nowMs;
    this.#wait();
  }

  echoReceived(): void {
    const { clock, search } = this.#components;
    if (this.#echoDueMs === null || clock.elapsedMs() < this.#echoDueMs) return;
    search.trialEnded(true);
    this.#wait();
  }

  /** `hasFailed` is false if the child has closed the connection itself. */
  closed(hasFailed: boolean): void {
    const { clock, search } = this.#components;
    this.#cancelTimer();
    if (!hasFailed) return;
    if (this.#echoDueMs !== null) search.trialEnded(false);
    else if (isFrugal(this.#heartbeatMs)) search.failed(clock.elapsedMs() - this.#heardAtMs);
  }

  #wait(): void {
    const { clock, ping, requestEcho, search } = this.#components;
    const { current, trialMs } = search;
    const quietMs = clock.elapsedMs() - this.#heardAtMs;
    const overdueMs = Math.max(PING_AFTER_MS, this.#heartbeatMs + UNACKNOWLEDGED_MS);
    this.#echoDueMs = null;
    this.#probeAfter(current.probe === 'tcp' ? current.intervalMs : overdueMs);
    const freeMs = this.#heartbeatMs - quietMs - SETTLE_MS - UNACKNOWLEDGED_MS;
    if (requestEcho && trialMs !== undefined && trialMs < freeMs)
      this.#startTimer(SETTLE_MS, () => this.#startTrial(trialMs));
    else
      this.#startTimer((current.probe === 'ping' ? current.intervalMs : overdueMs) - quietMs, ping);
  }

  #startTrial(trialMs: number): void {
    const { clock, ping, requestEcho, search } = this.#components;
    // The parent's clock may run slightly faster.
    this.#echoDueMs = clock.elapsedMs() + trialMs - SETTLE_MS;
    this.#probeAfter(trialMs + 2 * UNACKNOWLEDGED_MS);
    requestEcho?.(trialMs);
    this.#startTimer(trialMs + UNACKNOWLEDGED_MS, () => {
      this.#echoDueMs = null;
      search.trialEnded(false);
      // This restores the NAT's mapping, or shows that the child has to reconnect.
      ping();
    });
  }

  #probeAfter(intervalMs: number): void {
    if (intervalMs !== this.#tcpMs) this.#components.setTcpKeepalive(intervalMs);
    this.#tcpMs = intervalMs;
  }

  #startTimer(delayMs: number, action: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#components.clock.startTimer(Math.max(0, delayMs), action);
  }
}
