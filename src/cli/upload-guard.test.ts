import { link, mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { originsOf } from '../features/artifacts/cli/sources.ts';
import { pack } from '../features/debug/cli/pack.ts';
import { programOf } from '../features/tasks/cli/run-program.ts';
import { writeTar } from '../formats/tar.ts';
import { saveContext } from './context/config-file.ts';
import { readManifests } from './manifest/read-manifests.ts';
import { reportError } from './report-error.ts';
import { UploadGuard } from './upload-guard.ts';

const tokenOf = (letter: string) => `tdl1.${'0'.repeat(64)}.abcd.${letter.repeat(43)}`;
const [SAVED, IN_ENV, IN_FLAG] = [tokenOf('s'), tokenOf('e'), tokenOf('f')];

let home: string;
let stderr: PassThrough;

const shell = () => ({
  cwd: home,
  home,
  stderr,
  stdin: Readable.from([]),
  env: { TENDRIL_CONFIG: join(home, 'config.yaml'), TENDRIL_TOKEN: IN_ENV, CI_TOKEN: IN_ENV },
});
const openGuard = () => UploadGuard.open(shell(), { token: IN_FLAG });
const write = (path: string, text: string) => writeFile(join(home, path), text);
const printed = () => String(stderr.read() ?? '');

beforeEach(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), 'tendril-upload-')));
  stderr = new PassThrough();
  await mkdir(join(home, 'repo/sub'), { recursive: true });
  await write('outside', 'A=1');
  await write('repo/inside', 'A=1');
  const caPem = '-----BEGIN CERTIFICATE-----';
  const context = { name: 'hq', server: 'https://hq:7443', token: SAVED, caPem };
  await saveContext(context, { makeCurrent: true }, shell());
});
afterEach(() => rm(home, { recursive: true }));

async function read(manifest: string) {
  await write('repo/a.yaml', manifest);
  return readManifests(shell(), ['repo/a.yaml'], { token: IN_FLAG });
}

const compose = (fields: string, more = '') =>
  `services: { web: { image: a, ${fields} } }\n${more}`;
const OUTSIDE = { details: [{ message: expect.stringContaining('outside the project') }] };
const resource = (kind: string, spec: string) =>
  `{ apiVersion: tendril/v1, kind: ${kind}, metadata: { name: a }, spec: { ${spec} } }`;

describe.each<[string, (path: string) => string]>([
  ['scriptFile', (path) => resource('Service', `runtime: python, scriptFile: ${path}`)],
  ['moduleFile', (path) => resource('Service', `runtime: wasm, moduleFile: ${path}`)],
  ['dataFiles', (path) => resource('Secret', `dataFiles: { a: ${path} }`)],
])('%s', (field, manifestWith) => {
  test('upload/disclose-outside-files: names a file outside the project, and none inside', async () => {
    await symlink('../inside', join(home, 'repo/sub/link'));
    await read(manifestWith('./sub/link'));
    expect(printed()).toBe('');
    await read(manifestWith('./../outside'));
    expect(printed()).toContain(`note: reading ${home}/outside, which is outside ${home}/repo`);
  });

  test('upload/no-escaping-links: refuses a link to a file or a folder outside the project', async () => {
    await symlink('../outside', join(home, 'repo/file'));
    await symlink('..', join(home, 'repo/up'));
    for (const path of ['./file', './up/outside'])
      await expect(read(manifestWith(path))).rejects.toThrow(`a link to ${home}/outside`);
  });

  test('upload/no-credentials: refuses the config file under any name, and a copy of a token', async () => {
    await link(join(home, 'config.yaml'), join(home, 'repo/hard'));
    for (const path of ['./../config.yaml', './hard'])
      await expect(read(manifestWith(path))).rejects.toThrow('is your tendril config file');
    // A module is not part of its resource. `originsOf` searches it before it is sent.
    if (field === 'moduleFile') return;
    for (const token of [SAVED, IN_ENV, IN_FLAG]) {
      await write('repo/copy', `A=${token}`);
      await expect(read(manifestWith('./copy'))).rejects.toThrow('contains your own token');
    }
  });
});

describe.each<[string, (path: string) => string]>([
  ['env_file', (path) => compose(`env_file: ${path}`)],
  ['volumes', (path) => compose(`volumes: ["${path}:/a:ro"]`)],
  ['configs', (path) => compose('configs: [a]', `configs: { a: { file: ${path} } }`)],
  ['secrets', (path) => compose('secrets: [a]', `secrets: { a: { file: ${path} } }`)],
])('%s in a Compose file', (_, manifestWith) => {
  test('compose/inside-the-project: refuses a path or a link to the outside, and none inside', async () => {
    await symlink(join(home, 'repo/inside'), join(home, 'repo/sub/link'));
    await read(manifestWith('./sub/link'));
    expect(printed()).toBe('');
    await symlink(join(home, 'outside'), join(home, 'repo/file'));
    await symlink('..', join(home, 'repo/up'));
    for (const path of ['./../outside', './../config.yaml', './file', './up/outside'])
      await expect(read(manifestWith(path))).rejects.toMatchObject(OUTSIDE);
  });

  test('upload/no-credentials: refuses the config file under any name, and a copy of a token', async () => {
    await link(join(home, 'config.yaml'), join(home, 'repo/hard'));
    await expect(read(manifestWith('./hard'))).rejects.toThrow('is your tendril config file');
    for (const token of [SAVED, IN_ENV, IN_FLAG]) {
      await write('repo/copy', `A=${token}`);
      await expect(read(manifestWith('./copy'))).rejects.toThrow('contains your own token');
    }
  });
});

test('upload/no-escaping-links: refuses a folder of a Compose project with a link to the outside', async () => {
  await symlink('../../outside', join(home, 'repo/sub/link'));
  await expect(read(compose('volumes: ["./sub:/a:ro"]'))).rejects.toThrow('through a link');
});

test('upload/no-escaping-links: refuses a .env file or a manifest of a folder that is a link to the outside', async () => {
  await symlink('../outside', join(home, 'repo/.env'));
  await expect(read(compose('user: a'))).rejects.toMatchObject(OUTSIDE);
  await symlink('../../outside', join(home, 'repo/sub/a.yaml'));
  await expect(readManifests(shell(), ['repo/sub'])).rejects.toThrow('through a link');
});

test('upload/no-credentials: a Compose file does not see TENDRIL_TOKEN, but may have its own', async () => {
  const file = compose('environment: [TENDRIL_TOKEN], command: ["a$TENDRIL_TOKEN"]');
  expect(await read(file)).toMatchObject([
    { members: [{ resource: { spec: { env: {}, command: ['a'] } } }] },
  ]);
  expect(printed()).toContain('your TENDRIL_TOKEN is hidden');
  await write('repo/.env', `TENDRIL_TOKEN=${tokenOf('x')}`);
  expect(JSON.stringify(await read(file))).toContain(tokenOf('x'));
});

test.each([
  compose('environment: [CI_TOKEN]'),
  compose('command: ["--key=$CI_TOKEN"]'),
  compose('secrets: [a]', 'secrets: { a: { environment: CI_TOKEN } }'),
])('upload/no-credentials: refuses the token from another variable in %j', async (file) => {
  await expect(read(file)).rejects.toThrow('contains your own token');
});

describe('artifacts', () => {
  test('upload/no-escaping-links: a folder may have links only to its own files', async () => {
    await symlink('../inside', join(home, 'repo/sub/link'));
    expect(await originsOf(await openGuard(), 'repo')).toHaveLength(3);
    await expect(originsOf(await openGuard(), 'repo/sub')).rejects.toThrow(
      `${home}/repo/sub/link leads through a link to ${home}/repo/inside`,
    );
  });

  test('upload/disclose-outside-files: names the target of an argument that is a link', async () => {
    await symlink('../outside', join(home, 'repo/logo.png'));
    await originsOf(await openGuard(), 'repo/logo.png');
    expect(printed()).toBe(`note: repo/logo.png leads through a link to ${home}/outside\n`);
  });

  test('upload/no-credentials: finds a token that spans two chunks of a large file', async () => {
    await write('repo/large', `${' '.repeat(2 ** 16 - SAVED.length + 20)}${SAVED}`);
    await expect(originsOf(await openGuard(), 'repo')).rejects.toThrow('large contains your own');
  });

  test('names a file whose path no node would accept', async () => {
    await write('repo/Icon\r', '');
    await expect(originsOf(await openGuard(), 'repo')).rejects.toThrow('Icon\\r": expected a path');
  });
});

test('the error tells the user what to do instead', async () => {
  const error = await read(compose('environment: [CI_TOKEN]')).catch((thrown) => thrown);
  reportError(shell(), error, 'tendril apply --help');
  expect(printed()).toContain('If a service needs a token, create one for it');
});

test('upload/no-credentials: run and cp send no token either', async () => {
  const guard = await openGuard();
  await write('repo/a.mjs', IN_FLAG);
  await expect(programOf(shell(), guard, ['repo/a.mjs'])).rejects.toThrow('your own token');
  const archive = writeTar(pack(guard, join(home, 'repo'), 'repo', () => undefined));
  await expect(buffer(archive)).rejects.toThrow('your own token');
});
