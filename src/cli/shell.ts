/**
 * The environment of the command line: streams, variables, clock, machine. Tests run the whole
 * program with their own.
 */

import type { Readable, Writable } from 'node:stream';
import { replaceUnprintable } from '../core/model/messages/unprintable.ts';

/** A stream that may be a terminal. */
export type Output = Writable & {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
};

export interface IsolationFinding {
  /** `unable` means that the machine supports isolation, but a required program is missing. */
  readonly kind: 'isolated' | 'unprotected' | 'unable';
  readonly detail: string;
  /** A protection that is missing although instances are isolated. */
  readonly gap?: string;
}

export interface Shell {
  /** Only a terminal has a raw mode. */
  readonly stdin: Readable & { setRawMode?(isRaw: boolean): unknown };
  readonly stdout: Output;
  readonly stderr: Output;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly home: string;
  /** Aborts on Ctrl-C, which cancels all waits and makes the exit code 130. */
  readonly interrupted: AbortSignal;
  /** This program's version. */
  readonly software: string;
  nowMs(): number;
  /** The data directory of a node on this machine: `--data-dir`, environment or default. */
  dataDirectory(option: string | undefined): Promise<string>;
  /** Whether a node of this user could protect its files from services outside containers. */
  isolation(): Promise<IsolationFinding>;
  /**
   * Finds the Python that a node run by this user would use. `detail` is its version, or the
   * problem.
   */
  python(): Promise<{ readonly available: boolean; readonly detail: string }>;
  /**
   * Finds the container backend that a node would use. `advice` says what to do if none is usable.
   */
  containers(
    env: Shell['env'],
    dataDirectory: string,
  ): Promise<{ readonly finding: string; readonly advice?: string }>;
  /**
   * Finds the QEMU that a node run by this user would use. `advice` says what to do if something is
   * missing.
   */
  virtualMachines(): Promise<{ readonly finding: string; readonly advice?: string }>;
  /** Finds the restic that a node would use. `detail` is its version, or the problem. */
  restic(): Promise<{ readonly available: boolean; readonly detail: string }>;
  /** How a node of this user would measure the round trips of users. */
  latency(): Promise<{ readonly available: boolean; readonly detail: string }>;
}

/** Whether output should be coloured. Honours `NO_COLOR` (https://no-color.org). */
export function wantsColour(
  shell: Pick<Shell, 'env'> & Partial<Pick<Shell, 'stdout'>>,
  output = shell.stdout,
): boolean {
  return output?.isTTY === true && !shell.env.NO_COLOR && shell.env.TERM !== 'dumb';
}

/**
 * Marks the unprintable characters. Names and reasons can come from other machines and from
 * services, which must not be able to control the terminal.
 */
export function printable(text: string): string {
  return replaceUnprintable(text, () => '\u{fffd}');
}

/** The environment of this process. */
export function processShell(
  given: Pick<
    Shell,
    | 'software'
    | 'dataDirectory'
    | 'isolation'
    | 'python'
    | 'restic'
    | 'containers'
    | 'virtualMachines'
    | 'latency'
  >,
): Shell {
  const interrupt = new AbortController();
  process.once('SIGINT', () => interrupt.abort());
  process.once('SIGTERM', () => interrupt.abort());
  for (const output of [process.stdout, process.stderr])
    output.on('error', (error: NodeJS.ErrnoException) => {
      // The reader has closed the pipe, as in `tendril get ... | head`, which is not an error.
      if (error.code === 'EPIPE') process.exit(0);
      // Any other write error is a real failure, for example when the output is redirected to a
      // file on a full disk.
      if (output === process.stdout)
        process.stderr.write(`error: the output cannot be written: ${error.message}\n`);
      process.exit(1);
    });
  return {
    // Node opens the stream on first use, and few commands read it.
    get stdin() {
      return process.stdin;
    },
    stdout: process.stdout,
    stderr: process.stderr,
    env: process.env,
    cwd: process.cwd(),
    home: process.env[process.platform === 'win32' ? 'USERPROFILE' : 'HOME'] ?? '/',
    interrupted: interrupt.signal,
    nowMs: () => Date.now(),
    ...given,
  };
}
