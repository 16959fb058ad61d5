/** Runs the command line of Docker or Podman on the user's machine. */
import { spawn } from 'node:child_process';
import { Exit } from '../../../cli/exit-codes.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';

export class LocalEngine {
  readonly #program: string;
  readonly #shell: Shell;

  private constructor(program: string, shell: Shell) {
    this.#program = program;
    this.#shell = shell;
  }

  /** Returns the first engine for which the command `probe` succeeds, or null. */
  static async find(shell: Shell, probe = ['version']): Promise<LocalEngine | null> {
    for (const engine of ['docker', 'podman'].map((program) => new LocalEngine(program, shell))) {
      const { child, succeeded } = engine.start(probe);
      for (const output of [child.stdout, child.stderr]) output.resume();
      if (await succeeded) return engine;
    }
    return null;
  }

  /** Streams the image as an archive. */
  async *save(image: string): AsyncGenerator<Buffer> {
    const { child, succeeded } = this.start(['save', image]);
    child.stderr.pipe(this.#shell.stderr, { end: false });
    yield* child.stdout;
    if (!(await succeeded)) throw new CodedError('unavailable', `${this.#program} save failed`);
  }

  start(words: readonly string[], input = '') {
    const { cwd, env, interrupted } = this.#shell;
    const { TENDRIL_TOKEN: _, ...variables } = env;
    const child = spawn(this.#program, words, {
      cwd,
      // An attestation would add a second image to the archive.
      env: { ...variables, BUILDX_NO_DEFAULT_ATTESTATIONS: '1' },
      signal: interrupted,
    });
    child.stdin.on('error', () => undefined).end(input); // the program may exit without reading
    const succeeded = new Promise<boolean>((resolve, reject) => {
      child.once('close', (code) => resolve(code === 0));
      child.on('error', () =>
        interrupted.aborted ? reject(new Exit('interrupted')) : resolve(false),
      );
    });
    succeeded.catch(() => undefined); // the caller may still be reading the output
    return { child, succeeded };
  }
}
