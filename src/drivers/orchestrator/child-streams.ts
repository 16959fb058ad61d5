/**
 * Streams to children, which cannot be dialled. The parent requests a stream over the uplink, and
 * the child dials back to `/v1/streams/<id>` with its certificate (ADR 0008).
 */
import type { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';

/**
 * How long a child has to dial back, which is enough for several TLS handshakes over a slow link.
 */
const DIAL_BACK_TIMEOUT_MS = 15_000;

const STOPPING = 'the orchestrator is shutting down';

/** A `tunnel` stays open while it is idle, and checks its own connection before each use. */
export type ChildStreamPurpose = 'request' | 'tunnel';

interface PendingStream {
  readonly child: string;
  readonly purpose: ChildStreamPurpose;
  readonly arrived: (stream: Duplex) => void;
  readonly failed: (why: string) => void;
}

export interface ChildStreamsComponents {
  readonly clock: Clock;
  /** Generates a stream id, which must not be guessable. */
  readonly newId: () => string;
  /** Sends the request to the child. */
  readonly request: (child: string, id: string) => void;
}

export class ChildStreams {
  readonly #components: ChildStreamsComponents;
  readonly #pending = new Map<string, PendingStream>();
  #isStopped = false;

  constructor(components: ChildStreamsComponents) {
    this.#components = components;
  }

  /**
   * Asks the child to dial back, and resolves with the stream. Rejects with `unavailable` if the
   * child does not do so in time.
   */
  dial(child: string, purpose: ChildStreamPurpose = 'request'): Promise<Duplex> {
    const { clock, newId, request } = this.#components;
    if (this.#isStopped) return Promise.reject(new CodedError('unavailable', STOPPING));
    if (this.#pending.size >= limits.openStreams && !this.#makeRoomFor(child))
      return Promise.reject(
        new CodedError(
          'limit_reached',
          `at most ${limits.openStreams} streams can be requested at once`,
        ),
      );
    return new Promise((resolve, reject) => {
      const id = newId();
      const failed = (why: string): void => {
        cancelTimer();
        this.#pending.delete(id);
        reject(new CodedError('unavailable', why));
      };
      const cancelTimer = clock.startTimer(DIAL_BACK_TIMEOUT_MS, () =>
        failed(`${child} did not respond within ${DIAL_BACK_TIMEOUT_MS / 1000} s`),
      );
      this.#pending.set(id, {
        child,
        purpose,
        arrived: (stream) => {
          cancelTimer();
          resolve(stream);
        },
        failed,
      });
      request(child, id);
    });
  }

  /** Drops a request to the child with the most, so that one child cannot block the others. */
  #makeRoomFor(child: string): boolean {
    const counts = new Map<string, number>();
    for (const one of this.#pending.values())
      counts.set(one.child, (counts.get(one.child) ?? 0) + 1);
    const most = Math.max(...counts.values());
    if (most <= (counts.get(child) ?? 0) + 1) return false;
    const oldest = [...this.#pending.values()].find((one) => counts.get(one.child) === most);
    oldest?.failed(`${oldest.child} has not responded to ${most} requests`);
    return true;
  }

  /** Rejects all pending and future requests, whose timers would keep the process alive. */
  stop(): void {
    this.#isStopped = true;
    for (const { failed } of this.#pending.values()) failed(STOPPING);
  }

  /**
   * Repeats the pending requests to a child that has just connected, because it missed them while
   * it was offline.
   */
  repeat(child: string): void {
    for (const [id, pending] of this.#pending)
      if (pending.child === child) this.#components.request(child, id);
  }

  /** Returns null unless this child has been asked for this stream. Call it before the upgrade. */
  findPurpose(id: string, child: string): ChildStreamPurpose | null {
    const pending = this.#pending.get(id);
    return pending?.child === child ? pending.purpose : null;
  }

  arrived(id: string, stream: Duplex): void {
    // The stream may fail before its consumer listens, and an unhandled error would crash the
    // process.
    stream.on('error', () => stream.destroy());
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (pending) pending.arrived(stream);
    else stream.destroy();
  }
}
