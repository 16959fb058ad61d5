/**
 * Reads the tail of an instance's output, to explain a failure and to keep it after the instance is
 * removed. The output is only an aid, so an instance does not wait long for it, and everything
 * proceeds without it.
 */
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LogQuery, Runtime } from '../../ports/runtime.ts';
import { OutputTail } from './output-tail.ts';

/**
 * How many lines to read from the end of the output. This is usually enough to fill
 * `limits.outputTailBytes`.
 */
const READ_LINES = 1_000;
/** A timeout is needed because a container engine may not respond. */
const READ_MS = 2_000;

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

  /** Reads the last lines with their timestamps, to keep them after the instance is removed. */
  async readToKeep(runtime: Pick<Runtime, 'logs'>, id: string): Promise<Uint8Array> {
    const maxBytes = limits.removedOutputBytes;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    const query = { tailLines: limits.removedOutputLines, timestamps: true };
    await this.#readInTime(runtime, id, query, (chunk) => {
      chunks.push(chunk);
      bytes += chunk.length;
      while (bytes - (chunks[0]?.length ?? 0) > maxBytes) bytes -= chunks.shift()?.length ?? 0;
    });
    const output = Buffer.concat(chunks);
    if (bytes <= maxBytes) return output;
    // Cut at a line break, because a line without its beginning has no timestamp.
    const cut = output.indexOf('\n', bytes - maxBytes - 1);
    return output.subarray(cut < 0 ? bytes : cut + 1);
  }

  async #readInTime(
    runtime: Pick<Runtime, 'logs'>,
    id: string,
    selection: Pick<LogQuery, 'tailLines' | 'timestamps'>,
    add: (chunk: Uint8Array) => void,
  ): Promise<void> {
    const abort = new AbortController();
    const { signal } = abort;
    const read = async (): Promise<void> => {
      for await (const chunk of runtime.logs(id, { ...selection, follow: false, signal }))
        add(chunk);
    };
    let cancelTimer = () => {};
    const isLate = new Promise<void>((resolve) => {
      cancelTimer = this.#clock.startTimer(READ_MS, () => {
        abort.abort();
        resolve();
      });
    });
    // Ignore read errors, because the runtime has no record of an instance that never started.
    await Promise.race([read().catch(() => undefined), isLate]);
    cancelTimer();
  }
}
