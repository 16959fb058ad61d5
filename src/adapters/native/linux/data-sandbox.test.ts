/** volumes/tools-see-only-data, for a tool that hostile files have misled or taken over. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { until } from '../../../../test/rig/until.ts';
import { findProcesses, readOrNull, readStat } from '../../shared/linux/proc.ts';
import { runInSandbox, startInSandbox } from './data-sandbox.ts';

let folder: string;
beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'tendril-sandbox-')));
});
afterEach(() => rmSync(folder, { recursive: true }));

function run(script: string): Promise<string> {
  const mounts = [{ source: folder, target: '/data/0', isWritable: true }];
  return runInSandbox({ command: ['sh', '-ec', script], mounts });
}

test('a tool can write to its data and to scratch files', async () => {
  await run('echo a >/tmp/a; echo b >/data/b; echo c >/dev/null; cat /tmp/a /data/b >/data/0/out');
  expect(readFileSync(join(folder, 'out'), 'utf8')).toBe('a\nb\n');
});

test.each(['ln -s / /tmp/root; mkdir /tmp/root/etc', 'mv /lib /old', 'chmod 666 /dev/null'])(
  'a tool cannot change its system: %s',
  (script) => expect(run(script)).rejects.toThrow('Read-only file system'),
);

test.each(['/data/host', '../host'])(
  'volumes/folders-stay-apart: a link to %s can be copied, but not followed',
  async (target) => {
    const mounts = ['volume', 'host'].map((name) => ({
      source: join(folder, name),
      target: `/data/${name}`,
    }));
    for (const { source } of mounts) mkdirSync(source);
    writeFileSync(join(folder, 'host/password'), 'secret');
    symlinkSync(target, join(folder, 'volume/link'));
    const attempt = (...command: string[]) => runInSandbox({ command, mounts });
    expect(await attempt('readlink', '/data/volume/link')).toBe(`${target}\n`);
    await expect(attempt('cat', '/data/volume/link/password')).rejects.toThrow('symbolic links');
  },
);

test.each(['/tmp', '/data', '/data/0'])('nothing in %s is executable', (path) =>
  expect(run(`cp /bin/true ${path}; ${path}/true`)).rejects.toThrow('Permission denied'),
);

test("a tool shares neither Tendril's open log, nor its session, nor its IPC", async () => {
  const log = new ClassicLevel(join(folder, 'log'));
  await log.open();
  const env = { SANDBOX_TEST: folder };
  const { exit, stdin, stdout } = startInSandbox({ command: ['cat'], env, mounts: [] });
  stdout.resume();
  onTestFinished(async () => {
    stdin.end();
    await Promise.all([exit, log.close()]);
  });
  const findTool = () =>
    findProcesses(env, null).find(({ pid }) => readOrNull(`/proc/${pid}/comm`) === 'cat\n');
  const { pid, session } = await until('the tool runs', findTool, 30_000);
  await expect.poll(() => readdirSync(`/proc/${pid}/fd`)).toEqual(['0', '1', '2']);
  expect(session).not.toBe(readStat(process.pid)?.session);
  expect(readlinkSync(`/proc/${pid}/ns/ipc`)).not.toBe(readlinkSync('/proc/self/ns/ipc'));
});
