/** A machine on which a test can install Tendril. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { installDebian } from './debian-system.ts';
import { until } from './until.ts';

const run = promisify(execFile);

/** Boots a Debian with only systemd and `packages`, and no network. Returns a shell in it. */
export async function bootDebian(
  root: string,
  packages: readonly string[] = [],
): Promise<(script: string) => Promise<string>> {
  await installDebian(root, packages);
  const flags = [
    '--boot',
    '--private-network',
    '--register=no',
    '--keep-unit',
    '--console=passive',
  ];
  const machine = spawn('systemd-nspawn', ['--directory', root, ...flags], { stdio: 'ignore' });
  const ended = once(machine, 'exit');
  onTestFinished(async () => {
    machine.kill();
    await ended;
  });
  const shell = async (script: string) => {
    const init = await readFile(`/proc/${machine.pid}/task/${machine.pid}/children`, 'utf8');
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root' };
    const words = ['--all', '--target', init.trim(), 'sh', '-ec', script];
    return (await run('nsenter', words, { env })).stdout.trim();
  };
  await until('Debian has booted', () => shell('systemctl is-active basic.target'), 60_000);
  return shell;
}
