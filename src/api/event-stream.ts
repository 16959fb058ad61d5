/**
 * Server-sent events (WHATWG HTML, "Server-sent events") for one client.
 *
 * If the client reads slowly, events queue here, and a newer event replaces an older one with the
 * same key. A slow client therefore misses intermediate states, but never the latest one. The
 * stream ends with an `error` event if more than `watchBacklog` events are queued, or if two
 * heartbeats were not read.
 */
import type { FastifyReply } from 'fastify';
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { RouteContext } from './context.ts';
import { errorBody } from './errors.ts';

export interface OutgoingEvent {
  readonly event: string;
  readonly id?: number | undefined;
  readonly data: unknown;
}

export interface EventStreamLimits {
  readonly watchBacklog: number;
  readonly streamHeartbeatMs: number;
  readonly lingerMs: number;
}

export interface EventStreamComponents
  extends Pick<RouteContext, 'clock' | 'defect' | 'listTurns'> {
  readonly limits: EventStreamLimits;
}

export class EventStream {
  readonly #components: EventStreamComponents;
  readonly #reply: FastifyReply;
  readonly #clock: Clock;
  readonly #limits: EventStreamLimits;
  /** The queued events by key, in the order in which each key first changed. */
  readonly #waiting = new Map<string, OutgoingEvent>();
  #start: Iterator<OutgoingEvent> | null;
  #unreadHeartbeats = 0;
  #ended = false;
  #isAwaitingTurn = false;
  #cancelTimer: () => void = () => {};

  /** The events in `start` are sent first, before any that are passed to `put`. */
  constructor(
    reply: FastifyReply,
    signal: AbortSignal,
    start: Iterable<OutgoingEvent>,
    components: EventStreamComponents,
  ) {
    this.#components = components;
    this.#reply = reply;
    this.#clock = components.clock;
    this.#limits = components.limits;
    this.#start = start[Symbol.iterator]();
    reply.hijack();
    reply.raw.writeHead(200, {
      'content-type': 'text/event-stream; charset=utf-8',
      'cache-control': 'no-store',
      // Tell nginx not to buffer the events.
      'x-accel-buffering': 'no',
    });
    reply.raw.flushHeaders();
    reply.raw.on('drain', () => this.#flush());
    reply.raw.on('error', () => {});
    signal.addEventListener('abort', () => this.#end(), { once: true });
    this.#scheduleHeartbeat();
  }

  /** Starts sending. Call it after the listener for changes is registered. */
  open(): void {
    this.#flush();
  }

  /**
   * Queues an event. `key` identifies what has changed, and a newer event replaces a queued one
   * with the same key.
   */
  put(key: string, event: OutgoingEvent): void {
    if (this.#ended) return;
    this.#waiting.set(key, event);
    if (this.#waiting.size > this.#limits.watchBacklog) this.#cutOff();
    else this.#flush();
  }

  /**
   * Writes the pending events. There can be many initial events, so they are written in batches
   * that take turns with list responses (paging/one-part-per-turn).
   */
  #flush(): void {
    if (this.#start === null) this.#writeUntil(Number.POSITIVE_INFINITY);
    else if (!this.#isAwaitingTurn && !this.#reply.raw.writableNeedDrain) {
      this.#isAwaitingTurn = true;
      void this.#components.listTurns.run(
        () => this.#takeTurn(),
        this.#reply.request.principal.name,
      );
    }
  }

  #takeTurn(): void {
    this.#isAwaitingTurn = false;
    try {
      this.#writeUntil(this.#clock.elapsedMs() + limits.listPartMs);
      this.#flush();
    } catch (error) {
      this.#components.defect(error, `GET ${this.#reply.request.routeOptions.url}`);
      this.#end();
    }
  }

  #writeUntil(endMs: number): void {
    while (!this.#ended && !this.#reply.raw.writableNeedDrain) {
      const event = this.#next();
      if (event === null) return;
      this.#unreadHeartbeats = 0;
      this.#write(event);
      if (this.#clock.elapsedMs() >= endMs) return;
    }
  }

  #next(): OutgoingEvent | null {
    if (this.#start !== null) {
      const first = this.#start.next();
      if (!first.done) return first.value;
      this.#start = null;
    }
    for (const [key, event] of this.#waiting) {
      this.#waiting.delete(key);
      return event;
    }
    return null;
  }

  #write({ event, id, data }: OutgoingEvent): void {
    const head = id === undefined ? '' : `id: ${id}\n`;
    // JSON.stringify writes no line breaks, so one data line is enough.
    this.#reply.raw.write(`${head}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
  }

  #scheduleHeartbeat(): void {
    this.#cancelTimer = this.#clock.startTimer(this.#limits.streamHeartbeatMs, () => {
      if (this.#reply.raw.writableNeedDrain) this.#unreadHeartbeats++;
      else this.#reply.raw.write(':\n\n');
      if (this.#unreadHeartbeats >= 2) this.#cutOff();
      else this.#scheduleHeartbeat();
    });
  }

  #cutOff(): void {
    this.#write({ event: 'error', data: errorBody(new CodedError('slow_reader')) });
    this.#end();
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#cancelTimer();
    this.#waiting.clear();
    this.#start = null;
    this.#reply.raw.end();
    // Gives the client a short time to read the rest.
    const cancel = this.#clock.startTimer(this.#limits.lingerMs, () => this.#reply.raw.destroy());
    this.#reply.raw.once('close', cancel);
  }
}
