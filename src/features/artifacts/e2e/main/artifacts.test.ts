/**
 * Artifacts through a root with three voters and a learner, a cluster and its node, with real
 * processes (ADR 0034).
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Deployment } from '../../../../../test/rig/deployment.ts';
import { type Group, startGroup } from '../../../../../test/rig/group.ts';
import type { BlobReference } from '../../../../core/model/spec/artifact.ts';

const MODEL_BYTES = 40 * 2 ** 20;

let group: Group;
let site: Deployment;
let files: string;
beforeAll(async () => {
  group = await startGroup({ voters: 3, learners: 1, clusters: { garching: 1 } });
  site = group.site;
  files = join(site.directory, 'files');
  await mkdir(join(files, 'lib/spool/empty'), { recursive: true });
  await writeFile(join(files, 'lib/text'), 'from a folder\n');
  const program =
    '#!/bin/sh\ncat lib/spool/empty/../../text settings; wc -c < model; exec sleep 1000000';
  await writeFile(join(files, 'program'), program);
  await writeFile(join(files, 'settings'), 'settings 1\n');
  await writeFile(join(files, 'model'), randomBytes(MODEL_BYTES));
});
afterAll(() => group?.close());

const tendril = (...words: readonly string[]) => site.cli('--context', 'n2', ...words);
const put = (name: string) => tendril('artifact', 'put', name, join(files, name));

function blobsOf(node: string): string {
  return join(site.node(node).directory, 'blobs');
}

test('a file survives the death of the leader while it is sent, and reaches all replicas', async () => {
  const leader = await group.leader();
  // A new context knows only its own replica, so that one must survive.
  const follower = leader === 'n2' ? 'n3' : 'n2';
  const sending = site.cli('--context', follower, 'artifact', 'put', 'model', join(files, 'model'));
  await site.until(
    'a part has arrived',
    async () => (await readdir(blobsOf(leader)).catch(() => [])).length > 0,
    10_000,
  );
  await site.node(leader).kill();
  expect(await sending).toMatchObject({ exitCode: 0, stdout: 'artifact/model created\n' });
  await site.node(leader).start();
  const [model] = JSON.parse((await tendril('artifact', 'list', '-o', 'json')).stdout).items;
  const { sha256 } = model.spec as BlobReference;
  for (const replica of group.names)
    await site.until(
      `${replica} has the file`,
      async () => (await stat(join(blobsOf(replica), sha256)).catch(() => null))?.size,
      20_000,
    );
});

test('a service finds its files on its node, also after a reboot without a link', async () => {
  for (const name of ['program', 'settings', 'lib'])
    expect(await put(name)).toMatchObject({ exitCode: 0, stdout: `artifact/${name} created\n` });
  const artifacts = ['program', 'settings', 'lib', 'model'].map((name) => ({ name, path: name }));
  const placement = { cluster: 'garching' };
  await site.apply('n2', 'reader', { command: ['./program'], artifacts, placement });
  await site.running('n2', 'reader', 1);
  const { stdout } = await tendril('logs', 'reader');
  const lines = ['from a folder', 'settings 1', MODEL_BYTES];
  expect(stdout).toBe(lines.map((line) => `garching/reader-1 | ${line}\n`).join(''));
  const node = site.node('garching-1');
  await site.node('garching').kill();
  await node.powerCut();
  await node.start();
  await site.until('it runs again, without any orchestrator', () => node.instances()[0], 10_000);
  await site.node('garching').start();
  const copy = join(site.directory, 'copy');
  await tendril('artifact', 'get', 'lib', copy);
  expect(await readFile(join(copy, 'text'), 'utf8')).toBe('from a folder\n');
  expect(await readdir(join(copy, 'spool/empty'))).toEqual([]);
});

test('a new version of a file replaces the instance, and a used one cannot be deleted', async () => {
  await writeFile(join(files, 'settings'), 'settings 2\n');
  expect(await put('settings')).toMatchObject({ stdout: 'artifact/settings changed\n' });
  await site.until(
    'the new instance has the new file',
    async () => (await tendril('logs', 'reader')).stdout.includes('settings 2'),
    10_000,
  );
  const removed = await tendril('artifact', 'delete', 'settings');
  expect(removed.stderr).toContain('artifact settings is used by reader');
});

test('a task finds its artifacts, and missing contents are refused', async () => {
  const file = join(site.directory, 'manifest.json');
  const apply = async (kind: string, name: string, spec: object) => {
    const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
    await writeFile(file, JSON.stringify(manifest));
    return tendril('apply', '-f', file);
  };
  const artifacts = [{ name: 'settings', path: 'data/settings' }];
  await apply('Task', 'read', { runtime: 'process', command: ['cat', 'data/settings'], artifacts });
  expect(await tendril('task', 'submit', 'read', '--follow')).toEqual({
    exitCode: 0,
    stdout: 'settings 2\n',
    // On a busy machine, the command may have to retry a request, and says so.
    stderr: expect.stringMatching(/^(waiting: .*\n)*$/),
  });
  const lost = await apply('Artifact', 'lost', { sha256: 'ab'.repeat(32), bytes: 1 });
  expect(lost.stderr).toContain('The orchestrator does not have the contents of the artifact');
});

test('objects are set at a version, and a snapshot of them can be restored', async () => {
  const object = (...words: readonly string[]) => tendril('object', ...words);
  const set = (key: string, name: string, ...flags: readonly string[]) =>
    object('set', key, join(files, name), ...flags);
  expect(await set('conf/a', 'program', '--if-version', '0')).toMatchObject({
    stdout: 'conf/a created\n',
  });
  await object('snapshot', 'monday', 'conf/*');
  expect((await set('conf/a', 'settings')).stdout).toBe('conf/a changed\n');
  const late = await set('conf/a', 'program', '--if-version', '1');
  expect(late.stderr).toContain('object conf/a has version 2, not 1');
  await object('delete', 'conf/*');
  expect((await object('list')).stderr).toContain('There are no objects');
  expect((await object('restore', 'monday')).stdout).toBe('1 objects restored\n');
  const copy = join(site.directory, 'object');
  expect((await object('get', 'conf/a', copy)).stdout).toBe('conf/a has version 3\n');
  expect(await readFile(copy, 'utf8')).toBe(await readFile(join(files, 'program'), 'utf8'));
  const inputs = [{ object: 'conf/a', path: 'a' }];
  const spec = { runtime: 'process' as const, command: ['wc', '-c', 'a'], inputs };
  await site.api('n2').runs.submit([{ id: 'count', name: 'count', spec }]);
  const { parts } = await site.api('n2').runs.get('count', 10_000);
  expect(parts).toMatchObject([{ output: `${(await stat(copy)).size} a\n` }]);
});

/** What a program reads and writes over its socket. */
const OBJECT_USER = `
const { request } = require('node:http');
const ask = (method, path, body, headers) => new Promise((done, fail) => {
  const socketPath = process.env.TENDRIL_SOCKET;
  const outgoing = request({ socketPath, method, path: '/objects/' + path, headers }, async (answer) => {
    let text = '';
    for await (const chunk of answer) text += chunk;
    console.log(method, path, answer.statusCode, text.startsWith('{') ? '' : text.trim());
    done(answer.headers.etag);
  });
  outgoing.once('error', fail);
  outgoing.end(body);
});
(async () => {
  await ask('GET', 'conf/a');
  await ask('PUT', 'conf/a', 'x');
  const first = await ask('PUT', process.env.KEY, 'one');
  await ask('PUT', process.env.KEY, 'two', { 'if-match': first });
  await ask('PUT', process.env.KEY, 'three', { 'if-match': first });
  const second = await ask('GET', process.env.KEY);
  await ask('GET', process.env.KEY, undefined, { 'if-none-match': second });
})();
`;

test('a program reads and writes only the objects that its spec names', async () => {
  const objects = [{ keys: 'conf/*' }, { keys: 'state/*', write: true }];
  const { stdout: settings } = await tendril('object', 'get', 'conf/a', '-');
  for (const select of ['cluster=garching', 'node=n2', 'node=n3']) {
    const name = `uses-${select.split('=')[1]}`;
    const env = { KEY: `state/${name}` };
    const command = [process.execPath, '-e', OBJECT_USER];
    const spec = { runtime: 'process' as const, command, env, objects, select };
    await site.api('n2').runs.submit([{ id: name, name, spec }]);
    const { parts } = await site.api('n2').runs.get(name, 20_000);
    expect(parts[0]?.output).toBe(
      [
        `GET conf/a 200 ${settings.trim()}`,
        'PUT conf/a 403 ',
        `PUT ${env.KEY} 200 `,
        `PUT ${env.KEY} 200 `,
        `PUT ${env.KEY} 409 `,
        `GET ${env.KEY} 200 two`,
        `GET ${env.KEY} 304 \n`,
      ].join('\n'),
    );
  }
  const { items } = JSON.parse((await tendril('object', 'list', 'state/*', '-o', 'json')).stdout);
  expect(items).toMatchObject([{ key: 'state/uses-n2' }, { key: 'state/uses-n3' }]);
});

test('a cluster reads shared objects of its root, and the last copy after an offline restart', async () => {
  const get = (name: string) =>
    site.cli(...['--context', 'garching', 'object', 'get', 'conf/a', join(site.directory, name)]);
  // While the root is slow, the site returns the copy that the previous test's program has read.
  const isRefused = async () => (await get('unshared')).stderr.includes('Not found');
  await site.until('the unshared object is refused', isRefused, 60_000);
  await tendril('object', 'share', 'conf/a', 'sites');
  const { version } = await site.api('garching').objects.get('conf/a');
  const report = new RegExp(`^conf/a has version ${version} \\(\\d+s ago\\)\n$`);
  expect((await get('first')).stdout).toMatch(report);
  await Promise.all(group.names.map((name) => site.node(name).kill()));
  await site.node('garching').kill();
  await site.node('garching').start();
  const missing = site.api('garching').objects.get('conf/never-read');
  await expect(missing).rejects.toMatchObject({ code: 'unavailable' });
  expect((await get('second')).stdout).toMatch(report);
  const [first, second] = ['first', 'second'].map((name) => readFile(join(site.directory, name)));
  expect(await second).toEqual(await first);
  await Promise.all(group.names.map((name) => site.node(name).start()));
});
