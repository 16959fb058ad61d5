import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Deployment } from './deployment.ts';
import { PROGRAM } from './tendril-process.ts';

/** A command that runs until it is interrupted. */
export function startCommand(site: Deployment, ...words: string[]) {
  const child = spawn(process.execPath, [PROGRAM, ...words], {
    env: site.env,
    cwd: site.directory,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => {
      said[name] += text;
    });
  const ended = once(child, 'exit').then(([code]) => code as number | null);
  return {
    said,
    ended,
    says: (what: string | RegExp, boundMs = 10_000) =>
      site.until(
        `${words.join(' ')} says ${what}`,
        () => (typeof what === 'string' ? said.stdout.includes(what) : what.test(said.stdout)),
        boundMs,
      ),
    /** Ctrl-C. */
    interrupt: () => {
      child.kill('SIGINT');
      return ended;
    },
  };
}
