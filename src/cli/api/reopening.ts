/** Decides whether and when a broken stream is opened again. */
import { setTimeout as delay } from 'node:timers/promises';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { Exit } from '../exit-codes.ts';
import { StreamBroken } from './failures.ts';

/**
 * The delay before a stream is reopened. Without it, a stream that ends immediately would be
 * reopened in a tight loop.
 */
const PAUSE_MS = 50;
const NEXT_PAUSE_MS = 500;
/**
 * The maximum number of consecutive attempts without any data, which take half a minute in total.
 */
const FAILURES_MAX = 60;

const AWAY: readonly ErrorCode[] = ['no_quorum', 'unavailable', 'unreachable'];

export interface ReopeningOptions {
  /** Called once for each lost connection, with the error that ended it, or null. */
  readonly lost: (cause: unknown) => void;
  /** While this returns true, the stream waits indefinitely for a server that is offline. */
  readonly isPatient?: (() => boolean) | undefined;
}

export class Reopening {
  readonly #ended: AbortSignal;
  readonly #lost: ReopeningOptions['lost'];
  readonly #isPatient: () => boolean;
  #failures = 0;

  constructor(ended: AbortSignal, { isPatient = () => false, lost }: ReopeningOptions) {
    this.#ended = ended;
    this.#lost = lost;
    this.#isPatient = isPatient;
  }

  /** Call this when data arrives. */
  alive(): void {
    this.#failures = 0;
  }

  /**
   * Waits until the stream can be reopened. `end` is the error that ended the stream, or null.
   * Rejects with that error if a retry cannot help.
   */
  async pause(end: unknown): Promise<void> {
    const isAway = end instanceof CodedError && AWAY.includes(end.code);
    const mayWait = end === null || (isAway && this.#isPatient());
    if (!mayWait && !(end instanceof StreamBroken)) throw end;
    if (this.#ended.aborted) throw new Exit('interrupted');
    this.#failures += 1;
    if (this.#failures > FAILURES_MAX && !mayWait) throw end;
    if (this.#failures === 1) this.#lost(end);
    const pauseMs = this.#failures === 1 ? PAUSE_MS : NEXT_PAUSE_MS;
    await delay(pauseMs, undefined, { signal: this.#ended }).catch(() => {
      throw new Exit('interrupted');
    });
  }
}
