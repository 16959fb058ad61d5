/** Prints logs, and marks each line of a service with the site and the instance that wrote it. */
import { once } from 'node:events';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { LogOptions } from '../../core/model/views/log-options.ts';
import type { ApiClient } from '../api/api-client.ts';
import { StreamBroken } from '../api/failures.ts';
import { followLogs } from '../api/follow-logs.ts';
import { painter } from '../output/painter.ts';
import { type Output, printable, type Shell, wantsColour } from '../shell.ts';

export type LogSelection = Omit<LogOptions, 'follow'>;

/** One piece of an instance's log: a line, its end, or the error that ended it early. */
type LogPiece = { readonly label: string } & (
  | { readonly type: 'line'; readonly line: string }
  | { readonly type: 'end' }
  | { readonly type: 'error'; readonly error: CodedError }
);

export class LogPrinter {
  readonly shell: Shell;
  #width: number;

  /** `labels` lists the labels that are known at the start, so that they can be aligned. */
  constructor(shell: Shell, labels: readonly string[] = []) {
    this.shell = shell;
    this.#width = Math.max(0, ...labels.map((label) => label.length));
  }

  /** Prints a line to standard output, and an error as a warning. */
  async print(entry: LogPiece, output: Output = this.shell.stdout): Promise<void> {
    const { label } = entry;
    if (entry.type === 'error') warn(this.shell, label, entry.error.message);
    if (entry.type !== 'line') return;
    const { place } = painter(wantsColour(this.shell));
    this.#width = Math.max(this.#width, label.length);
    const prefix = place(printable(label).padEnd(this.#width));
    await writeOutput(output, `${prefix} | ${entry.line}\n`);
  }
}

/** Splits an instance's output into lines. The last entry is either `end` or `error`. */
export async function* entriesOf(
  label: string,
  output: AsyncIterable<Uint8Array>,
): AsyncGenerator<LogPiece> {
  const decoder = new TextDecoder();
  let rest = '';
  try {
    for await (const chunk of output) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > limits.logLineBytes) {
        lines.push(rest);
        rest = '';
      }
      for (const line of lines) yield { type: 'line', label, line };
    }
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    return yield { type: 'error', label, error };
  }
  if (rest !== '') yield { type: 'line', label, line: rest };
  yield { type: 'end', label };
}

/** Follows an instance's output, and warns of interruptions under `label`. */
export function followOutput(
  client: ApiClient,
  shell: Shell,
  { id, label }: { readonly id: string; readonly label: string },
  selection: LogSelection & { readonly isPatient?: () => boolean },
): AsyncGenerator<Uint8Array> {
  return followLogs(client, id, {
    ...selection,
    lost: (cause) => warnOfRetry(shell, label, cause),
    missing: () => warn(shell, label, 'some output is missing here because the node deleted it'),
  });
}

export function warnOfRetry(shell: Shell, label: string, cause: unknown): void {
  const isRefused = cause instanceof CodedError && !(cause instanceof StreamBroken);
  warn(shell, label, `${isRefused ? cause.message : 'connection lost'}; retrying`);
}

export function warn({ stderr }: Shell, label: string, text: string): void {
  stderr.write(`warning: ${printable(`${label}: ${text}`)}\n`);
}

/** Writes `data`, waiting for a slow reader such as a pager instead of buffering without limit. */
export async function writeOutput(output: Output, data: string | Uint8Array): Promise<void> {
  if (!output.write(data)) await once(output, 'drain');
}
