/** A stolen site cannot change the operator's contexts, or pass itself off as the root. */
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { signAuthority } from '../../src/adapters/tls/authority.ts';
import { call } from '../../src/adapters/tls/call.ts';
import { openSealed } from '../../src/adapters/tls/sealing.ts';
import { loadConfig } from '../../src/cli/context/config-file.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let site: Deployment;
let userToken: string;

const read = (node: string, file: string) =>
  readFile(join(site.node(node).directory, 'documents', file), 'utf8');
const run = (line: string) => site.cli(...line.split(' '));
const readContexts = async () =>
  (await loadConfig({ env: site.env, home: site.directory })).contexts;

async function readCaKey(node: string): Promise<string> {
  const sealed = JSON.parse(await read(node, 'authority.sealed'));
  return JSON.parse(openSealed(await read(node, 'replica-key.pem'), sealed)).caKeyPem;
}

async function askRoot(path: string) {
  const { server: url, token } = await site.target('root');
  return call({ url, token, trust: null, method: 'GET', path });
}

/** Serves `responses` with the keys of ulm, and later relays connections to the root. */
async function startThief(responses: Record<string, unknown>, servedConnections = Infinity) {
  const identity = {
    key: await read('ulm', 'replica-key.pem'),
    cert: await read('ulm', 'replica.pem'),
  };
  const all: typeof responses = {
    '/v1/ca': { caPem: await read('ulm', 'ca.pem'), nowMs: Date.now() },
    ...responses,
  };
  const https = createServer(identity, ({ url = '' }, response) =>
    response.end(JSON.stringify(all[url] ?? {})),
  );
  let connections = 0;
  const server = createTcpServer((socket) => {
    if (connections++ < servedConnections) return void https.emit('connection', socket);
    const root = connect(Number(site.node('root').port), '127.0.0.1');
    for (const end of [socket, root]) end.on('error', () => end.destroy());
    socket.pipe(root).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `--server 127.0.0.1:${(server.address() as AddressInfo).port} --ca ulm.pem`;
}

/** Signing needs only the root's public key, but `signAuthority` takes a key pair. */
async function forgeRotationToRoot() {
  const nowMs = Date.now();
  const crossPem = await signAuthority(await readCaKey('root'), await readCaKey('ulm'), nowMs);
  const formerCas = [{ caPem: await read('ulm', 'ca.pem'), crossPem }];
  return { caPem: await read('root', 'ca.pem'), formerCas, nowMs };
}

beforeAll(async () => {
  site = await startDeployment({ clusters: { ulm: 0 } });
  await writeFile(join(site.directory, 'ulm.pem'), await read('ulm', 'ca.pem'));
  const { stdout } = await run('--context root user create ada --role admin');
  userToken = /tdl1\S+/.exec(stdout)?.[0] ?? expect.unreachable('a token');
  await run(`context add ada --server ${(await site.target('root')).server} --token ${userToken}`);
});
afterAll(() => site?.close());

test("`context add` does not replace the root's context", async () => {
  const before = await readContexts();
  const thief = await startThief({
    '/v1/status': await askRoot('/v1/status'),
  });
  const { stderr } = await run(`context add ${thief} --token ${(await site.target('ulm')).token}`);
  expect(stderr).toContain('context root may belong to another orchestrator');
  expect(await readContexts()).toEqual(before);
});

test('a forged rotation does not send a command for the site to the root', async () => {
  const thief = await startThief({ '/v1/ca': await forgeRotationToRoot() }, 1);
  const { stderr } = await run(`${thief} --token ${userToken} whoami`);
  expect(stderr).toContain('another orchestrator');
});

test('a forged rotation is not saved in a context', async () => {
  const before = await readContexts();
  const thief = await startThief({
    '/v1/status': await askRoot('/v1/status'),
    '/v1/ca': await forgeRotationToRoot(),
  });
  const { token } = await site.target('ulm');
  for (const command of ['context add', 'context add shop', 'token rotate'])
    expect((await run(`${command} ${thief} --token ${token}`)).stderr).toContain('different CA');
  expect(await readContexts()).toEqual(before);
});

test('a forged rotation does not get a login', async () => {
  const login = { issuer: 'http://127.0.0.1:1', clientId: 'root' };
  const thief = await startThief({ '/v1/ca': await forgeRotationToRoot(), '/v1/login': login });
  expect((await run(`login shop ${thief}`)).stderr).toMatch(/certificate|different fingerprint/);
});

test("a site's token does not replace the root's", async () => {
  const before = await readContexts();
  const token = `${userToken.slice(0, -8)}AAAAAAAA`;
  const thief = await startThief({
    '/v1/authority': await askRoot('/v1/authority'),
    '/v1/tokens': { id: 'u1', token, expiresAtMs: null },
  });
  expect((await run(`--context ada ${thief} authority rotate --now`)).stderr).toContain(token);
  expect((await run(`--context ada ${thief} token rotate`)).stderr).toContain('that created it');
  expect(await readContexts()).toEqual(before);
});

test("`backup setup` does not endorse a site under the root's name", async () => {
  const thief = await startThief({ '/v1/backup': await askRoot('/v1/backup') });
  const { stderr } = await run(`--context ada ${thief} backup setup --key recovery.key`);
  expect(stderr).toContain('claims to be root');
});
