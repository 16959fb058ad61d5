/** Policy modules of three replicas: a change of leader, a module that loops, and its repair. */
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Group, startGroup } from '../../rig/group.ts';

const directory = mkdtempSync(join(tmpdir(), 'tendril-policy-'));
const file = join(directory, 'module.mjs');
const onlyOn = (node: string) => writeFileSync(file, `export default () => ({ '${node}': 1 })`);

let group: Group;
beforeAll(async () => {
  onlyOn('root-1');
  const flags = (name: string) => (name.startsWith('root-') ? [] : ['--policy-module', file]);
  group = await startGroup({ voters: 3, nodes: 2, flags });
});
afterAll(async () => {
  await group?.close();
  rmSync(directory, { recursive: true });
});

async function cli(...words: string[]): Promise<string> {
  const { stdout, stderr } = await group.site.cli('--context', await group.leader(), ...words);
  return stdout + stderr;
}

const untilEvent = (text: string) =>
  group.site.until(text, async () => (await cli('events')).includes(text), 60_000);

/** What the process of the module has open. */
function filesOfModule(parent: number): string[] {
  const children = readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8')
    .trim()
    .split(' ');
  const isModule = (pid: string) =>
    readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('permission');
  return children
    .filter(isModule)
    .flatMap((pid) =>
      readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`)),
    );
}

test('the module decides at each leader, and has none of its files', async () => {
  const { site } = group;
  const first = await group.leader();
  expect(await group.run('one')).toMatchObject({ node: 'root-1' });
  const files = filesOfModule(site.node(first).pid);
  expect(files).not.toEqual([]);
  expect(files.filter((path) => path.startsWith(site.directory))).toEqual([]);

  await site.node(first).kill();
  const second = await group.leader(first);
  await site.node(first).start();
  await site.until(
    'the nodes have found the new leader',
    async () => (await site.api(second).child('node', 'root-2')).state === 'ready',
    30_000,
  );
  onlyOn('root-2');
  expect(await group.run('two')).toMatchObject({ node: 'root-2' });
  await group.settled();
  expect(await cli('decisions', 'verify')).toMatch(/^verified/);
  expect(await cli('decisions', 'list', '-o', 'wide')).toMatch(/ two-\d+ +root-2 .* module /);
});

test('the built-in policy decides while the module loops, and the module after its repair', async () => {
  writeFileSync(file, 'export default () => { for (;;); }');
  await group.run('three');
  await untilEvent('did not respond within 2 s; the built-in policy decides');
  await group.site.until(
    'rebalance refuses',
    async () => (await cli('rebalance')).includes('nothing was moved: the policy module did not'),
    30_000,
  );
  onlyOn('root-1');
  await untilEvent('is responding again');
  expect(await group.run('four')).toMatchObject({ node: 'root-1' });
});

test('tendril up refuses a new module that does not parse', async () => {
  const broken = join(directory, 'broken.mjs');
  writeFileSync(broken, 'export default (');
  const where = ['--data-dir', join(directory, 'data'), '--listen', '127.0.0.1:0'];
  const { exitCode, stderr } = await group.site.cli('up', ...where, '--policy-module', broken);
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('broken.mjs: the module cannot be loaded: SyntaxError');
});
