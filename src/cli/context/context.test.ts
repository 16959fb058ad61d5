import { mkdtemp, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  type Context,
  changeConfig,
  configPath,
  loadConfig,
  lock,
  saveContext,
  saveServers,
} from './config-file.ts';
import { type ConnectionFlags, checkServer, chooseTarget } from './target.ts';

const caPem = '-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----\n';
const context = (name: string): Context => ({
  name,
  server: `https://${name}:7443`,
  token: `token-${name}`,
  caPem,
});

let home = '';
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'tendril-context-'));
});
afterEach(() => rm(home, { recursive: true }));

const place = (env: Record<string, string> = {}) => ({ env, home, cwd: home });

describe('the file of contexts', () => {
  it('is at the path from TENDRIL_CONFIG, XDG or the home directory', () => {
    expect(configPath({ env: {}, home: '/h' })).toBe('/h/.config/tendril/config.yaml');
    expect(configPath({ env: { XDG_CONFIG_HOME: '/x' }, home: '/h' })).toBe(
      '/x/tendril/config.yaml',
    );
    expect(configPath({ env: { XDG_CONFIG_HOME: '/x', TENDRIL_CONFIG: '/t' }, home: '/h' })).toBe(
      '/t',
    );
  });

  it('is readable only by its owner, without other files next to it', async () => {
    const path = await saveContext(context('a'), { makeCurrent: false }, place());
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    expect((await stat(join(path, '..'))).mode & 0o777).toBe(0o700);
    await expect(stat(`${path}.lock`)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('keeps the current context, and replaces a context with the same name', async () => {
    await saveContext(context('a'), { makeCurrent: false }, place());
    await saveContext(context('b'), { makeCurrent: false }, place());
    await saveContext({ ...context('a'), token: 'new' }, { makeCurrent: false }, place());
    expect(await loadConfig(place())).toEqual({
      currentContext: 'a',
      contexts: [context('b'), { ...context('a'), token: 'new' }],
    });
    await saveContext(context('b'), { makeCurrent: true }, place());
    expect((await loadConfig(place())).currentContext).toBe('b');
  });

  it('keeps the replicas of the same orchestrator, and deletes those of another one', async () => {
    const servers = ['https://r2:7443', 'https://a:7443'];
    await saveContext(context('a'), { makeCurrent: false }, place());
    await saveContext(context('b'), { makeCurrent: false }, place());
    await saveServers('a', servers, place());
    await saveContext({ ...context('a'), token: 'new' }, { makeCurrent: false }, place());
    expect((await loadConfig(place())).contexts).toEqual([
      context('b'),
      { ...context('a'), token: 'new', servers },
    ]);
    expect(await chooseTarget(place(), {})).toMatchObject({
      context: 'a',
      server: 'https://a:7443',
      servers,
    });
    expect(await chooseTarget(place(), { server: 'other' })).not.toHaveProperty('servers');
    await saveContext({ ...context('a'), caPem: `${caPem}\n` }, { makeCurrent: false }, place());
    expect((await loadConfig(place())).contexts[1]).not.toHaveProperty('servers');
    await saveServers('nobody', servers, place());
    expect((await loadConfig(place())).contexts).toHaveLength(2);
  });

  it('tries the new address first when a context is saved again', async () => {
    await saveContext(context('a'), { makeCurrent: true }, place());
    await saveServers('a', ['https://a:7443'], place());
    const moved = { ...context('a'), server: 'https://new:7443' };
    await saveContext(moved, { makeCurrent: true }, place());
    expect((await chooseTarget(place(), {})).servers).toEqual([moved.server, 'https://a:7443']);
  });

  it('stays readable if a server returns an oversized token', async () => {
    await saveContext(context('a'), { makeCurrent: true }, place());
    const huge = { ...context('b'), token: 'x'.repeat(2 ** 20) };
    await expect(saveContext(huge, { makeCurrent: true }, place())).rejects.toThrow('unchanged');
    expect((await loadConfig(place())).contexts).toEqual([context('a')]);
  });

  it('keeps all of several parallel changes', async () => {
    const names = Array.from({ length: 12 }, (_, i) => `c${i}`);
    await Promise.all(
      names.map((name) => saveContext(context(name), { makeCurrent: false }, place())),
    );
    expect((await loadConfig(place())).contexts.map(({ name }) => name).sort()).toEqual(
      names.sort(),
    );
  });

  it('can be written in YAML, and its errors are reported', async () => {
    const path = join(home, 'config.yaml');
    const written = place({ TENDRIL_CONFIG: path });
    await writeFile(
      path,
      `currentContext: a\ncontexts:\n  - name: a\n    server: https://a:1\n    token: t\n    caPem: |\n      ${caPem.replaceAll('\n', '\n      ')}\n`,
    );
    expect((await loadConfig(written)).contexts[0]?.server).toBe('https://a:1');
    await writeFile(path, 'contexts:\n  - name: a\n    server: http://a\n');
    await expect(loadConfig(written)).rejects.toMatchObject({
      code: 'invalid_config',
      details: expect.arrayContaining([
        { file: path, field: 'contexts[0].server', message: 'expected https://HOST:PORT' },
      ]),
    });
    await writeFile(path, 'contexts: [\n');
    await expect(loadConfig(written)).rejects.toMatchObject({
      code: 'invalid_config',
      details: [{ file: path, line: 2 }],
    });
  });

  it('stays the same if a change fails', async () => {
    const path = await saveContext(context('a'), { makeCurrent: true }, place());
    const before = await readFile(path, 'utf8');
    const failing = changeConfig(place(), () => {
      throw new Error('no');
    });
    await expect(failing).rejects.toThrow('no');
    expect(await readFile(path, 'utf8')).toBe(before);
    await saveContext(context('b'), { makeCurrent: false }, place());
  });
});

describe('the chosen orchestrator', () => {
  beforeEach(async () => {
    await saveContext(context('file'), { makeCurrent: true }, place());
    await saveContext(context('other'), { makeCurrent: false }, place());
  });

  it.each<
    [
      string,
      ConnectionFlags,
      Record<string, string>,
      { server: string; token: string; origin: string },
    ]
  >([
    [
      'the current context',
      {},
      {},
      { server: 'https://file:7443', token: 'token-file', origin: 'context file' },
    ],
    [
      'TENDRIL_CONTEXT before it',
      {},
      { TENDRIL_CONTEXT: 'other' },
      { server: 'https://other:7443', token: 'token-other', origin: 'context other' },
    ],
    [
      '--context before that',
      { context: 'file' },
      { TENDRIL_CONTEXT: 'other' },
      { server: 'https://file:7443', token: 'token-file', origin: 'context file' },
    ],
    [
      'single values of the environment before the file',
      {},
      { TENDRIL_SERVER: 'https://env:1', TENDRIL_TOKEN: 'e' },
      { server: 'https://env:1', token: 'e', origin: 'TENDRIL_SERVER' },
    ],
    [
      'flags before those',
      { server: 'https://flag:1', token: 'f' },
      { TENDRIL_SERVER: 'https://env:1', TENDRIL_TOKEN: 'e' },
      { server: 'https://flag:1', token: 'f', origin: '--server' },
    ],
    [
      '--context silences them',
      { context: 'other' },
      { TENDRIL_SERVER: 'https://env:1', TENDRIL_TOKEN: 'e' },
      { server: 'https://other:7443', token: 'token-other', origin: 'context other' },
    ],
    [
      'what is not said comes from the context',
      { token: 'f' },
      {},
      { server: 'https://file:7443', token: 'f', origin: 'context file' },
    ],
  ])('%s', async (_, flags, env, expected) => {
    expect(await chooseTarget(place(env), flags)).toMatchObject(expected);
  });

  it('takes the CA from a file', async () => {
    await writeFile(join(home, 'ca.pem'), caPem);
    expect(await chooseTarget(place(), { server: 'h', token: 't', ca: 'ca.pem' })).toMatchObject({
      server: 'https://h:7443',
      caPem,
    });
    expect(await chooseTarget(place(), { server: 'h', token: 't' })).toMatchObject({ caPem: null });
    await expect(chooseTarget(place(), { ca: 'nope.pem' })).rejects.toMatchObject({
      code: 'invalid_request',
    });
  });

  it('lists the contexts in its error', async () => {
    await expect(chooseTarget(place(), { context: 'nope' })).rejects.toThrow(
      /no context "nope"; its contexts: file, other/,
    );
  });

  it.each([
    ['h', 'https://h:7443'],
    ['h:1', 'https://h:1'],
    ['https://h', 'https://h:7443'],
    ['https://h:443/', 'https://h:443'],
    ['[::1]:9', 'https://[::1]:9'],
    ['https://10.0.0.1:7443/', 'https://10.0.0.1:7443'],
  ])('reads the address %s', (text, server) => {
    expect(checkServer(text, '--server', 'invalid_request')).toBe(server);
  });

  it.each(['http://h:1', 'https://h/path', 'https://user@h', 'https://', ':::'])(
    'refuses the address %s',
    async (text) => {
      const what = `${JSON.stringify(text)} is not an address; expected https://HOST:PORT`;
      await expect(chooseTarget(place(), { server: text })).rejects.toThrow(
        `The request is not valid: --server: ${what}`,
      );
      await expect(chooseTarget(place({ TENDRIL_SERVER: text }), {})).rejects.toThrow(
        `TENDRIL_SERVER: ${what}`,
      );
      const path = await saveContext(context('file'), { makeCurrent: true }, place());
      const contexts = [{ ...context('file'), server: text }];
      await writeFile(path, JSON.stringify({ currentContext: 'file', contexts }));
      await expect(chooseTarget(place(), {})).rejects.toMatchObject({ code: 'invalid_config' });
    },
  );
});

it('keeps a lock fresh while its owner waits for a slow provider', async () => {
  const path = join(place().home, 'login.lock');
  const unlock = await lock(path);
  await utimes(path, 0, 0);
  await expect.poll(async () => (await stat(path)).mtimeMs, { timeout: 9_000 }).toBeGreaterThan(0);
  await unlock();
}, 10_000);

it('sends the ID token of a login to no other CA', async () => {
  const login = { issuer: 'https://id.example.org', clientId: 'tendril' };
  await saveContext({ ...context('hq'), login }, { makeCurrent: true }, place());
  const ca = join(place().home, 'site.pem');
  await writeFile(ca, '-----BEGIN CERTIFICATE-----\nof a site');
  await expect(chooseTarget(place(), { server: 'site', ca })).rejects.toThrow('for a different CA');
});

it('keeps the CA of the context for --server, unless --server-site names a site', async () => {
  const token = `tdl1.${'a'.repeat(64)}.u0123456789.${'b'.repeat(43)}`;
  await saveContext({ ...context('hq'), token }, { makeCurrent: true }, place());
  const choose = (flags: ConnectionFlags) => chooseTarget(place(), flags);
  expect(await choose({ server: 'other' })).toMatchObject({ caPem });
  const site = await choose({ server: 'other', serverSite: 'eu/munich' });
  expect(site).toMatchObject({ caPem: null, site: ['eu', 'munich'] });
  await expect(choose({ serverSite: 'eu' })).rejects.toThrow('--server');
  await expect(choose({ server: 'other', serverSite: 'eu', token: 'x' })).rejects.toThrow(
    'a user token',
  );
});
