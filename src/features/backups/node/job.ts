/** A job that an operator has started. It continues without the link. */
import { PassThrough } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { fileFailure } from '../../../adapters/shared/linux/io-errors.ts';
import { Condition } from '../../../async/condition.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { Clock } from '../../../ports/clock.ts';
import { backupLimits } from '../core/limits.ts';
import type { JobChunk, VolumeJob } from '../core/node-calls.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';

/** Shorter than the time after which a client tries another replica. */
const WAIT_MS = 4_000;

export interface JobProgress {
  /** See `VolumeReplacement`. */
  readonly receipt?: string;
  step(text: string): void;
  warn(text: string): void;
  taken(snapshot: VolumeSnapshot): void;
}

/** For work without a waiting operator. */
export const UNWATCHED: JobProgress = { step() {}, warn() {}, taken() {} };

export function toCodedError(error: unknown): CodedError {
  if (error instanceof CodedError) return error;
  const failure = fileFailure(error, 'the snapshot');
  if (failure.code === 'disk_full') return failure;
  return new CodedError('volume_failed', error instanceof Error ? error.message : '', [], error);
}

export class RunningJob implements JobProgress {
  readonly view: VolumeJob;
  readonly application: string;
  readonly receipt: string;
  readonly #clock: Clock;
  readonly #ended = new Condition();
  readonly #input = new PassThrough().on('error', () => undefined);
  #receivedBytes = 0;
  #written: Promise<unknown> = Promise.resolve();
  #cancelTimeout = () => {};

  constructor(
    clock: Clock,
    { id, application, receipt }: Record<'id' | 'application' | 'receipt', string>,
  ) {
    this.application = application;
    this.receipt = receipt;
    this.#clock = clock;
    this.view = { id, on: '', state: 'running', step: 'queued', warnings: [] };
  }

  /** Never rejects. Clients see the outcome only after `store` has settled. */
  async run(
    work: () => Promise<unknown>,
    store: (view: VolumeJob) => Promise<void>,
  ): Promise<void> {
    let outcome: Pick<VolumeJob, 'error' | 'state'> = { state: 'succeeded' };
    try {
      await store(this.view);
      await work();
    } catch (error) {
      const { code, message } = toCodedError(error);
      const what = reportedReason(withoutTitle(code, message));
      outcome = { state: 'failed', error: { code, what } };
    }
    await store({ ...this.view, ...outcome });
    Object.assign(this.view, outcome);
    this.#cancelTimeout();
    this.#input.destroy();
    this.#ended.notifyAll();
  }

  step(text: string): void {
    this.view.step = reportedReason(text);
  }

  warn(text: string): void {
    const { warnings } = this.view;
    if (warnings.length < limits.errorDetails) warnings.push(reportedReason(text));
  }

  taken(snapshot: VolumeSnapshot): void {
    this.view.taken = snapshot;
  }

  async wait(): Promise<VolumeJob> {
    await this.#ended.waitUntil(this.#clock, WAIT_MS, () => this.view.state !== 'running');
    return this.view;
  }

  /** The bytes that the client sends. Reading fails if the client goes away. */
  openInput(): AsyncIterable<Buffer> {
    this.#restartTimeout();
    return this.#input;
  }

  /** Resolves once the job has consumed the chunk, so at most one chunk waits in memory. */
  async feed({ data, from }: JobChunk): Promise<VolumeJob> {
    await this.#written;
    if (!this.#input.writable || from < this.#receivedBytes) return this.view;
    if (from > this.#receivedBytes)
      throw new CodedError('invalid_request', `expected the chunk at ${this.#receivedBytes}`);
    const bytes = decodeChunk(data);
    this.#receivedBytes += bytes.length;
    this.#restartTimeout();
    if (bytes.length === 0) this.#input.end();
    else
      this.#written = new Promise<void>((resolve) => {
        this.#input.once('close', resolve).write(bytes, () => {
          this.#input.off('close', resolve);
          resolve();
        });
      });
    return this.view;
  }

  #restartTimeout(): void {
    this.#cancelTimeout();
    this.#cancelTimeout = this.#clock.startTimer(backupLimits.importSilenceMs, () =>
      this.#input.destroy(new CodedError('too_slow', 'the rest of the archive did not arrive')),
    );
  }
}

function decodeChunk(data: string): Buffer {
  try {
    const maxOutputLength = backupLimits.importChunkBytes;
    return gunzipSync(Buffer.from(data, 'base64'), { maxOutputLength });
  } catch (cause) {
    throw new CodedError('invalid_request', 'the chunk is too large, or not gzip', [], cause);
  }
}
