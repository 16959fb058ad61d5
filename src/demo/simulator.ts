/**
 * A program that plays a part of the outside world in an example, such as a camera. It responds to
 * each line of JSON with another, and exits when its input ends, so it cannot outlive the demo.
 */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { EXAMPLES_DIRECTORY } from './plan.ts';

const ERROR_CHARACTERS_SHOWN = 1_000;

export class Simulator {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #responses: AsyncIterator<string>;
  readonly #exited: Promise<unknown>;
  #errors = '';

  /** Paths in the command are relative to examples/. */
  constructor([program = '', ...words]: readonly string[]) {
    // A separate session, so that Ctrl-C reaches only the demo.
    const child = spawn(program, words, { cwd: EXAMPLES_DIRECTORY, detached: true });
    const note = (problem: unknown) => {
      this.#errors = `${this.#errors}${problem}`.slice(-ERROR_CHARACTERS_SHOWN);
    };
    child.on('error', note);
    child.stdin.on('error', note);
    child.stderr.on('data', note);
    this.#child = child;
    this.#responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    this.#exited = new Promise((resolve) => child.on('close', resolve));
  }

  async call(command: object): Promise<unknown> {
    this.#child.stdin.write(`${JSON.stringify(command)}\n`);
    const { done, value } = await this.#responses.next();
    if (!done) return JSON.parse(value);
    await this.#exited;
    throw new Error(`${this.#child.spawnargs.join(' ')} has exited:\n${this.#errors.trim()}`);
  }

  async stop(): Promise<void> {
    this.#child.stdin.end();
    await this.#exited;
  }
}

/** Throws an error that names the `need` unless the command succeeds on this machine. */
export async function requireCommand(
  [program = '', ...words]: readonly string[],
  need: string,
): Promise<void> {
  try {
    await promisify(execFile)(program, words);
  } catch (cause) {
    throw new Error(`this example needs ${need}`, { cause });
  }
}
