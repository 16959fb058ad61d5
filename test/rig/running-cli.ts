/** A command line that runs on while a test watches its output. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Deployment } from './deployment.ts';
import { PROGRAM } from './tendril-process.ts';

export class RunningCli {
  readonly child: ChildProcessWithoutNullStreams;
  readonly exitCode: Promise<number | null>;
  readonly #site: Deployment;
  #shown = '';

  /** For a program that starts the command line. It uses the root of the deployment. */
  constructor(site: Deployment, program: string, words: readonly string[]) {
    this.#site = site;
    this.child = spawn(program, words, { env: { ...site.env, TENDRIL_CONTEXT: 'root' } });
    this.exitCode = once(this.child, 'close').then(([code]) => code);
    for (const output of [this.child.stdout, this.child.stderr])
      output.on('data', (bytes) => {
        this.#shown += bytes;
      });
  }

  static start(site: Deployment, ...words: string[]): RunningCli {
    return new RunningCli(site, process.execPath, [PROGRAM, ...words]);
  }

  /** Waits until its standard output and error together match. */
  shows(pattern: RegExp): Promise<RegExpExecArray> {
    const match = () => pattern.exec(this.#shown) ?? Promise.reject(this.#shown);
    return this.#site.until(`it shows ${pattern}`, match, 10_000);
  }
}
