/** A volume with very many small files. `TENDRIL_TEST_FILES=1000000` tries more of them. */
import { exec } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { readOrNull, readStat } from '../../../src/adapters/shared/linux/proc.ts';
import { startDeployment } from '../../rig/deployment.ts';

const FILES = Number(process.env.TENDRIL_TEST_FILES) || 100_000;
const FILES_PER_FOLDER = 1_000;
const TIMEOUT_MS = 18 * FILES;
const POLL_MS = 100;

/** The peak memory of the largest restic below this process. */
function measureResticKiB(pid: number): number {
  const status = readOrNull(`/proc/${pid}/status`) ?? '';
  const own = Number(/^Name:\trestic.*VmHWM:\s+(\d+)/s.exec(status)?.[1] ?? 0);
  const children = readOrNull(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? [];
  return Math.max(own, ...children.map(Number).map(measureResticKiB));
}

test(`${FILES} files are snapshotted and restored`, { timeout: TIMEOUT_MS }, async () => {
  const edge = await startDeployment({ rootWorks: true });
  const cwd = join(edge.root.directory, 'volumes');
  const sh = async (script: string) => (await promisify(exec)(script, { cwd })).stdout;
  // Node's own removal is too slow for this many files.
  onTestFinished(() => sh('rm -rf mail .drafts').then(() => edge.abandon()), TIMEOUT_MS);
  await edge.apply('root', 'mail', { volumes: [{ name: 'data', path: 'data' }] });
  await edge.running('root', 'mail', 1, 60_000);
  await sh(`for at in $(seq ${FILES / FILES_PER_FOLDER}); do
  mkdir mail/data/$at && seq -f "$at %g" ${FILES_PER_FOLDER} | split -l 1 - mail/data/$at/
done`);
  const checksum = 'find mail/data -type f | sort | xargs grep -H . | cksum';
  const before = await sh(checksum);

  const measure = async (words: string) => {
    const pids = edge.root.instances().map(({ pid }) => pid);
    const figures = { totalMs: -Date.now(), frozenMs: 0, resticKiB: 0 };
    const timer = setInterval(() => {
      if (pids.some((pid) => readStat(pid)?.state === 'T')) figures.frozenMs += POLL_MS;
      figures.resticKiB = Math.max(figures.resticKiB, measureResticKiB(edge.root.pid));
    }, POLL_MS);
    const { exitCode, stderr } = await edge.cli('--context', 'root', 'volume', ...words.split(' '));
    clearInterval(timer);
    figures.totalMs += Date.now();
    console.log(`${words}: ${JSON.stringify(figures)}`);
    expect(exitCode, stderr).toBe(0);
    expect(stderr).not.toMatch(/warning(?!: the backup store is on the same machine)/);
  };
  await measure('snapshot mail');
  await sh('rm -r mail/data/1');
  await measure('restore mail --yes');
  expect(await sh(checksum)).toBe(before);
});
