/** One broken benchmark must not spoil a series that takes hours. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { explainMissing } from '../bench/prerequisites.ts';
import { supervise } from '../bench/supervise.ts';
import { isEnded, readStat } from '../src/adapters/shared/linux/proc.ts';
import { until } from './rig/until.ts';

/** Starts a daemon, and a process that has only its log in the folder, as an instance does. */
const LITTER = `const folder = os.tmpdir();
const start = (options) => child_process.spawn('/bin/sleep', ['600'], { detached: true, ...options }).pid;
const log = fs.openSync(folder + '/log', 'w');
const pids = [start({ stdio: 'ignore' }), start({ env: {}, stdio: ['ignore', log, log] })];
fs.writeFileSync(process.argv[1], JSON.stringify({ folder, pids }));`;

test.each(['crashes', 'hangs'])('a benchmark that %s leaves no process or file', async (fault) => {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-bench-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const note = join(directory, 'note');
  const script = fault === 'crashes' ? `${LITTER} process.exit(1);` : LITTER;
  const limit = new AbortController();
  const outcome = supervise(['-e', script, note], limit.signal).catch((error) => error.name);
  const read = (): { folder: string; pids: number[] } => JSON.parse(readFileSync(note, 'utf8'));
  const { folder, pids } = await until('the benchmark has started', read, 10_000);
  if (fault === 'hangs') limit.abort();
  expect(await outcome).toBe(fault === 'hangs' ? 'AbortError' : false);
  await until(
    'its processes have exited',
    () => pids.every((pid) => isEnded(readStat(pid))),
    10_000,
  );
  expect(existsSync(folder)).toBe(false);
});

test('a missing program is named with its package', async () => {
  const { PATH } = process.env;
  onTestFinished(() => void Object.assign(process.env, { PATH }));
  process.env.PATH = '/nonexistent';
  expect(await explainMissing(['ssh'])).toEqual(['needs ssh; run apt-get install openssh-client']);
});
