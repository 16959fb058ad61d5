/** Reads an output file of a task from the child that has run it, over a connection from there. */

import { asCoded, readAnswer } from '../../../adapters/tls/call.ts';
import { chunksOf } from '../../../adapters/tls/download.ts';
import { callChild, type DialChild } from '../../../api/child-api.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';

export interface ChildBlobComponents {
  readonly clock: Clock;
  readonly dial: DialChild;
}

/**
 * Its bytes from this position on. Rejects with the error of the child, or with `unreachable`, as
 * does the iteration.
 */
export async function readChildBlob(
  { clock, dial }: ChildBlobComponents,
  child: string,
  { bytes, sha256 }: BlobReference,
  from: number,
): Promise<AsyncIterable<Uint8Array>> {
  const idle = new IdleLimit(clock);
  const path = `/v1/blobs/${sha256}?bytes=${bytes}&from=${from}`;
  const call = { child, method: 'GET', path, signal: idle.signal };
  try {
    const answer = await callChild(dial, call);
    if (answer.statusCode !== 200) await readAnswer(answer, child); // throws
    return idle.watch(chunksOf(answer, child));
  } catch (error) {
    idle.end();
    throw asCoded(error, child);
  }
}

/** Aborts when nothing has arrived for `limits.blobIdleMs`. The whole transfer may take longer. */
class IdleLimit {
  readonly #clock: Clock;
  readonly #abort = new AbortController();
  #cancelTimer: () => void = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#restart();
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  async *watch(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of chunks) {
        this.#cancelTimer(); // a busy reader is not a silent child
        yield chunk;
        this.#restart();
      }
    } finally {
      this.end();
    }
  }

  end(): void {
    this.#cancelTimer();
  }

  #restart(): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#clock.startTimer(limits.blobIdleMs, () => this.#abort.abort());
  }
}
