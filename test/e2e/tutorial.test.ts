/** Runs the commands of the first tutorial in one shell, and checks the output that it shows. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ensureBuilt } from '../rig/tendril-process.ts';
import { until } from '../rig/until.ts';

const CHECKOUT = join(import.meta.dirname, '../..');
const PAGE = readFileSync(join(CHECKOUT, 'docs/tutorials/three-shops.md'), 'utf8');
const STEP_LIMIT_MS = 90_000;

/** A shell block, and the text block that directly follows it, if any. */
const STEP = /^```sh\n([^`]*)```\n(?:\n```text\n([^`]*)```)?/gm;
/** A reader repeats such a command until the fleet has caught up. */
const LISTING = /^tendril (--context \w+ )?get .*\n$/;
const END_OF_STEP = /^exit code (\d+)\n/m;

/** Removes what differs between runs: ages, ports, ids, column widths and the order of rows. */
function normalise(output: string): readonly string[] {
  return output
    .replaceAll(/\b(\d+[ms])+\b/g, 'AGE')
    .replaceAll(/:\d+\b/g, ':PORT')
    .replaceAll(/till-[\d.]+|nightly-\w+|token \w+…?/g, 'ID')
    .replaceAll(/ +/g, ' ')
    .trim()
    .split('\n')
    .sort();
}

/**
 * The shell has its own network, so the tutorial's port is free, and its own process ids, so
 * nothing outlives a failed test. The returned function runs commands and resolves with their
 * standard output. It rejects as soon as one of them fails.
 */
function startShell(): (commands: string) => Promise<string> {
  const namespaces = ['--net', '--pid', '--kill-child', '--mount-proc'];
  const shell = spawn('unshare', [...namespaces, 'bash'], { cwd: CHECKOUT });
  const exited = once(shell, 'exit');
  onTestFinished(async () => {
    shell.kill('SIGKILL');
    await exited;
  });
  let stdout = '';
  let stderr = '';
  shell.stdout.setEncoding('utf8').on('data', (text) => (stdout += text));
  shell.stderr.setEncoding('utf8').on('data', (text) => (stderr += text));
  return async (commands) => {
    stdout = '';
    stderr = '';
    const trap = `trap 'echo "exit code $?"; return' ERR`;
    const step = `step() { ${trap}\n${commands}\necho 'exit code 0'; }; step </dev/null; trap - ERR\n`;
    shell.stdin.write(step);
    const end = await until(
      commands,
      () => END_OF_STEP.exec(stdout),
      STEP_LIMIT_MS,
      () => stderr,
    );
    if (end[1] !== '0') throw new Error(`${commands}${stdout}${stderr}`);
    return stdout.slice(0, end.index);
  };
}

test('the manifest lines that the tutorial quotes are in the example', () => {
  const [, quoted = 'nothing'] = /```yaml\n([^`]*)```/.exec(PAGE) ?? [];
  expect(readFileSync(join(CHECKOUT, 'examples/till.yaml'), 'utf8')).toContain(quoted);
});

test('the tutorial works as written', { timeout: 300_000 }, async () => {
  const steps = [...PAGE.matchAll(STEP)];
  expect(steps).toHaveLength(PAGE.split('```sh').length - 1);
  expect(steps.filter(([, , shown]) => shown)).toHaveLength(PAGE.split('```text').length - 1);

  await ensureBuilt();
  const run = startShell();
  await run('ip link set lo up');
  for (const [, commands = '', shown] of steps) {
    if (shown === undefined) {
      await run(commands);
      continue;
    }
    const check = async () => {
      expect(normalise(await run(commands)), commands).toEqual(normalise(shown));
      return true;
    };
    await (LISTING.test(commands) ? until(commands, check, STEP_LIMIT_MS) : check());
  }
});
