/** The volumes of processes, with unusual files and on other disks. These tests need root. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../test/conformance/runtime-node.ts';
import { assignment } from '../../core/agent/testing.ts';
import { FileStore } from '../file-store/store.ts';
import { changeOwner } from './linux/isolation.ts';
import { probeUser } from './linux/service-user.ts';
import { createProcessRuntime } from './process.ts';
import { clock } from './testing.ts';
import { FileVolumeFolders } from './volume-folders.ts';

/** A node whose service `db` has the volume `volumes/db/data`. */
function createNode() {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-instance-volumes-'));
  const folders = new FileVolumeFolders((path) => new FileStore(path), directory);
  const runtime = createProcessRuntime(
    { clock },
    {
      directory: join(directory, 'process'),
      volumes: join(directory, 'volumes'),
      nodeUid: `uid-volumes-${process.pid}`,
    },
  );
  const ended = new Set<string>();
  const opened = runtime.open({ exited: (id) => ended.add(id) });
  const asRoot = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: directory, encoding: 'utf8' });
  onTestFinished(async () => {
    await runtime.close();
    asRoot('if mountpoint -q volumes/db/data; then umount volumes/db/data; fi');
    rmSync(directory, { recursive: true });
  });

  /** Runs the script as a new instance, and returns its output. */
  async function run(script: string): Promise<string> {
    await opened;
    const id = `db-${ended.size + 1}`;
    const spec = { command: ['sh', '-c', script], volumes: [{ name: 'data', path: 'data' }] };
    const db = { ...assignment(id, spec), service: 'db' };
    const volumes = await folders.place(db);
    await runtime.start({ assignment: db, hostPorts: {}, address: '127.0.0.1', volumes });
    await until(`${id} has ended`, () => ended.has(id));
    const { signal } = new AbortController();
    const output = await text(runtime.logs(id, { follow: false, signal }));
    await runtime.remove(id);
    return output;
  }
  return { asRoot, directory, folders, run };
}

const OTHER_DISKS = {
  'a mount point': 'mount -t tmpfs tmpfs volumes/db/data',
  'a link': 'mkdir disk; rmdir volumes/db/data; ln -s "$PWD/disk" volumes/db/data; chmod 711 .',
};

test.each(Object.entries(OTHER_DISKS))('a volume can be %s', async (_, attach) => {
  const { asRoot, folders, run } = createNode();
  asRoot(`mkdir -p volumes/db/data; ${attach}; echo 1 > volumes/db/data/rows`);
  expect(await run('echo 2 >> data/rows')).toBe('');
  expect(await run('cat data/rows')).toBe('1\n2\n');

  await folders.remove('db', 'data');
  expect(await folders.list()).toEqual([]);
  expect(asRoot('stat -Lc %a volumes/db/data')).toBe('777\n');
  expect(await run('echo 3 >> data/rows')).toBe('');
  expect(asRoot('cat volumes/db/data/rows')).toBe('3\n');
});

test('an instance gets the volumes that were restored while the node was running', async () => {
  const { asRoot, run } = createNode();
  await run('echo damaged > data/rows');
  asRoot('mv volumes damaged; cp -a damaged volumes; echo restored > volumes/db/data/rows');
  expect(await run('cat data/rows')).toBe('restored\n');
});

test('the next instance gets files whose names are not UTF-8', async () => {
  const { run } = createNode();
  await run(String.raw`name=data/$(printf 'caf\351'); mkdir -m 700 $name; echo 1 > $name/rows`);
  expect(await run('cat data/*/rows')).toBe('1\n');
});

test('a folder that becomes a link during a change of owner exposes no other files', async () => {
  const { asRoot, directory } = createNode();
  asRoot('mkdir -p etc data/z; touch etc/passwd data/a data/b data/c data/d');
  const changing = changeOwner(join(directory, 'data'), probeUser()).catch(() => undefined);
  while (statSync(join(directory, 'data/a')).uid === 0) await new Promise(setImmediate);
  asRoot('rmdir data/z; ln -s ../etc data/z');
  await changing;
  expect(asRoot('stat -c %u etc etc/passwd')).toBe('0\n0\n');
});

test('a device file in a volume cannot be opened', async () => {
  const { asRoot, run } = createNode();
  asRoot('mkdir -p volumes/db/data; mknod -m 666 volumes/db/data/zero c 1 5');
  expect(await run('head -c 1 data/zero')).toContain('Permission denied');
});
