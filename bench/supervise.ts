/**
 * Runs a benchmark in its own process and temporary folder, and removes what it leaves behind. A
 * crash then neither ends the series, nor leaves processes that distort the next measurement.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { signalProcess } from '../src/adapters/shared/linux/proc.ts';
import { until } from '../test/rig/until.ts';
import { listProcesses, readProcessFile, withDescendants } from './sleepers.ts';

const NAMESPACES = '/run/netns';

/** Runs Node with these arguments until it exits or `signal` aborts. Returns whether it passed. */
export async function supervise(args: readonly string[], signal: AbortSignal): Promise<boolean> {
  // The name is short because the folder holds sockets, whose paths are limited to 107 bytes.
  const folder = mkdtempSync(join(tmpdir(), 'tb'));
  // Instances have their own users.
  chmodSync(folder, 0o1777);
  const env = { ...process.env, TMPDIR: folder };
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'inherit', 'inherit'] });
  try {
    const [exitCode] = await once(child, 'exit', { signal });
    return exitCode === 0;
  } finally {
    await until('the processes of the benchmark have exited', () => killAll(folder) === 0, 120_000);
    for (const name of existsSync(NAMESPACES) ? readdirSync(NAMESPACES) : [])
      if (name.startsWith(`tdl${child.pid}.`)) spawnSync('ip', ['netns', 'delete', name]);
    for (const path of listMounts(folder).reverse()) spawnSync('umount', ['--lazy', path]);
    // Below a mount, the removal could reach files that are not the benchmark's.
    if (listMounts(folder).length === 0) rmSync(folder, { recursive: true, maxRetries: 5 });
  }
}

function killAll(folder: string): number {
  const pids = withDescendants(listProcesses().filter((pid) => belongsTo(folder, pid)));
  for (const pid of pids) signalProcess(pid, 'SIGKILL');
  return pids.length;
}

/** An instance inherits no environment and outlives its node, but its log is in the folder. */
function belongsTo(folder: string, pid: number): boolean {
  if (readProcessFile(pid, 'environ').includes(`TMPDIR=${folder}`)) return true;
  try {
    return readlinkSync(`/proc/${pid}/fd/1`).startsWith(`${folder}/`);
  } catch {
    return false; // it has exited, or belongs to another user
  }
}

function listMounts(folder: string): string[] {
  return readProcessFile(process.pid, 'mounts')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '')
    .filter((path) => path.startsWith(`${folder}/`));
}
