/**
 * Reads the tail of an instance's output, to explain a failure and to keep it after the instance is
 * removed. The output is only an aid, so an instance does not wait long for it, and everything
 * proceeds without it.
 */
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { LogQuery, Runtime } from '../../ports/runtime.ts';
import { OutputTail } from './output-tail.ts';

/**
 * How many lines to read from the end of the output. This is usually enough to fill
 * `limits.outputTailBytes`.
 */
const READ_LINES = 1_000;
/** A timeout is needed because a container engine may not respond. */
const READ_MS = 2_000;
const NEWLINE = 0x0a;

/** Returns the secret values of an instance, or null if they cannot be unsealed. */
export type SecretsOf = (id: string) => readonly string[] | null;

export class OutputReader {
  readonly #clock: Clock;
  readonly #secretsOf: SecretsOf;

  constructor(clock: Clock, secretsOf: SecretsOf) {
    this.#clock = clock;
    this.#secretsOf = secretsOf;
  }

  /** The line of the output that explains a failure. */
  async readMessage(runtime: Runtime, id: string): Promise<string> {
    return this.messageOf(id, await this.read(runtime, id));
  }

  /**
   * Returns the line of the instance's output that explains a failure. Secrets are masked, because
   * failure reasons are visible to people who may not read them. Returns an empty string if the
   * instance's secrets are not known.
   */
  messageOf(id: string, output: OutputTail): string {
    const secrets = this.#secretsOf(id);
    return secrets === null ? '' : output.messageWithout(secrets);
  }

  /** The tail of a task's output, with its secrets masked. Empty if its secrets are not known. */
  endOf(id: string, output: OutputTail): string {
    const secrets = this.#secretsOf(id);
    return secrets === null ? '' : output.endWithout(secrets, limits.taskOutputLength);
  }

  async read(runtime: Runtime, id: string): Promise<OutputTail> {
    const tail = new OutputTail();
    await this.#readInTime(runtime, id, { tailLines: READ_LINES }, (chunk) => tail.add(chunk));
    return tail;
  }

  /** Saves the last lines with their timestamps, before the runtime deletes them. */
  async keep(
    runtime: Pick<Runtime, 'logs'>,
    id: string,
    removedOutputs: Pick<RemovedOutputs, 'keep'>,
  ): Promise<void> {
    const maxBytes = limits.removedOutputBytes;
    const chunks: Uint8Array[] = [];
    let [bytes, lines, isDiscarded] = [0, 0, false];
    const onDiscarded = () => {
      isDiscarded = true;
    };
    const query = { tailLines: limits.removedOutputLines, timestamps: true, onDiscarded };
    const isWhole = await this.#readInTime(runtime, id, query, (chunk) => {
      chunks.push(chunk);
      bytes += chunk.length;
      for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1))
        lines += 1;
      while (bytes - (chunks[0]?.length ?? 0) > maxBytes) bytes -= chunks.shift()?.length ?? 0;
    });
    const output = Buffer.concat(chunks);
    // Cut at a line break, because a line without its beginning has no timestamp.
    const cut = bytes <= maxBytes ? 0 : output.indexOf(NEWLINE, bytes - maxBytes - 1) + 1 || bytes;
    const atStart = isDiscarded || cut > 0 || lines >= limits.removedOutputLines;
    await removedOutputs.keep(id, output.subarray(cut), {
      atStart,
      atEnd: !isWhole || (cut === bytes && cut > 0),
    });
  }

  /** Resolves to false if the runtime was too slow, or failed. */
  async #readInTime(
    runtime: Pick<Runtime, 'logs'>,
    id: string,
    selection: Pick<LogQuery, 'onDiscarded' | 'tailLines' | 'timestamps'>,
    add: (chunk: Uint8Array) => void,
  ): Promise<boolean> {
    const abort = new AbortController();
    const { signal } = abort;
    const read = async (): Promise<boolean> => {
      for await (const chunk of runtime.logs(id, { ...selection, follow: false, signal }))
        add(chunk);
      return !signal.aborted;
    };
    let cancelTimer = () => {};
    const isLate = new Promise<boolean>((resolve) => {
      cancelTimer = this.#clock.startTimer(READ_MS, () => {
        abort.abort();
        resolve(false);
      });
    });
    // The runtime has no record of an instance that never started.
    const isUnknown = (error: unknown) => error instanceof CodedError && error.code === 'not_found';
    const isWhole = await Promise.race([read().catch(isUnknown), isLate]);
    cancelTimer();
    return isWhole;
  }
}
