/**
 * What the one open port of an orchestrator offers without a certificate, with a viewer's token,
 * and to a port scan; real processes, real TLS.
 */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Context, loadConfig } from '../../src/cli/context/config-file.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { codeOf, rawRequest } from '../rig/raw-request.ts';

let site: Deployment;
let context: Context;

beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
  const { contexts } = await loadConfig({ env: site.env, home: site.directory });
  const root = contexts.find(({ name }) => name === 'root');
  if (!root) throw new Error('no context root');
  context = root;
});

afterAll(async () => {
  await site?.close();
});

interface Operation {
  readonly method: string;
  readonly path: string;
  readonly id: string;
  readonly permission?: string | undefined;
}

async function operations(): Promise<Operation[]> {
  const { text } = await rawRequest(`${context.server}/openapi.json`, {
    caPem: context.caPem,
    token: context.token,
  });
  const { paths } = JSON.parse(text) as {
    paths: Record<string, Record<string, { operationId?: string; 'x-permission'?: string }>>;
  };
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      method: method.toUpperCase(),
      path: path.replaceAll(/\{\w+\}/g, 'x1').replace('/*', '/x1'),
      id: operation.operationId ?? '',
      permission: operation['x-permission'],
    })),
  );
}

test('without a certificate or token, the API offers only health, joining, the witness and webhooks', async () => {
  const all = await operations();
  expect(all.length).toBeGreaterThan(20);
  const answered: string[] = [];
  for (const { method, path, id } of [
    ...all,
    { method: 'GET', path: '/v1/nothing-such', id: '' },
  ]) {
    const body = method === 'GET' || method === 'DELETE' ? undefined : '{}';
    const request = { method, caPem: context.caPem, ...(body === undefined ? {} : { body }) };
    const plain = await rawRequest(`${context.server}${path}`, request);
    const wrong = await rawRequest(`${context.server}${path}`, {
      ...request,
      token: `${context.token.slice(0, -5)}AAAAA`,
    });
    if (plain.status === 401 && wrong.status === 401) continue;
    answered.push(`${id} ${plain.status} ${codeOf(plain)}`.trim());
  }
  expect(answered.sort()).toEqual([
    'askWitness 400 invalid_request',
    'enrol 400 invalid_request',
    'getCa 200',
    'getInstallScript 200',
    'health 200',
    'join 400 invalid_request',
    'joinReplica 400 invalid_request',
    'notifyGitSource 403 forbidden',
  ]);
});

test('unauthenticated clients get the files of the dashboard, and no other file', async () => {
  const get = (path: string, headers = {}) =>
    rawRequest(`${context.server}${path}`, { caPem: context.caPem, headers });
  const page = await get('/');
  expect(page.headers).toMatchObject({
    'cache-control': 'no-cache',
    'x-content-type-options': 'nosniff',
  });
  expect(page.headers['set-cookie']).toBeUndefined();
  for (const directive of ["script-src 'self';", "frame-ancestors 'none'"])
    expect(page.headers['content-security-policy']).toContain(directive);
  const [script] = /assets\/[\w-]+\.js/.exec(page.text) ?? [];
  expect((await get(`/${script}`, { 'accept-encoding': 'gzip, br' })).headers).toMatchObject({
    'content-type': 'text/javascript; charset=utf-8',
    'content-encoding': 'br',
    'cache-control': expect.stringContaining('immutable'),
  });
  expect((await get('/assets/missing.js')).status).toBe(404);
  for (const path of ['/assets/..%2f..%2ftendril.js', '/assets/', '/tendril.js', '/session'])
    expect([path, (await get(path)).status]).toEqual([path, 401]);
});

test('no upgrade without a certificate', async () => {
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
  };
  for (const path of ['/mqtt', '/peer', '/v1/streams/x1']) {
    const answer = await rawRequest(`${context.server}${path}`, {
      caPem: context.caPem,
      token: context.token,
      headers,
    });
    expect([path, answer.status, codeOf(answer)]).toEqual([path, 401, 'certificate_refused']);
  }
});

test('a viewer token reads all but users and the audit trail, and changes nothing', async () => {
  const viewer = await site.token('root', 'viewer');
  const refused: string[] = [];
  for (const { method, path, id, permission } of await operations()) {
    // With `any`, it depends on the body. src/api/access/all-routes.test.ts sends valid ones.
    if (permission === undefined || (permission === 'any' && method !== 'GET')) continue;
    // A WebSocket begins with GET.
    const reads =
      method === 'GET' &&
      !permission.endsWith('.write') &&
      !['instances.exec', 'nodes.shell', 'users.read', 'audit.read', 'system.logs'].includes(
        permission,
      );
    const answer = await rawRequest(`${context.server}${path}`, {
      method,
      caPem: context.caPem,
      token: viewer,
      ...(method === 'GET' || method === 'DELETE' ? {} : { body: '{}' }),
    });
    if (reads) expect([id, answer.status === 401 || answer.status === 403]).toEqual([id, false]);
    else expect([id, answer.status, codeOf(answer)]).toEqual([id, 403, 'forbidden']);
    if (!reads) refused.push(id);
  }
  expect(refused.length).toBeGreaterThan(8);
  const removal = ['--context', 'root', '--token', viewer, 'node', 'remove', 'garching/garching-1'];
  // The root also writes by itself, when it stores the status of a site.
  let isUnchanged = false;
  for (let attempt = 0; attempt < 3 && !isUnchanged; attempt++) {
    const before = await site.api('root').status();
    const denied = await site.cli(...removal);
    expect(denied.exitCode).toBe(4);
    expect(denied.stderr).toContain('error: The request is not allowed');
    isUnchanged = isDeepStrictEqual((await site.api('root').status()).log, before.log);
  }
  expect(isUnchanged).toBe(true);
});

/** TCP and UDP sockets on which this process accepts data. */
function openPorts(pid: number): string[] {
  const inodes = new Set(
    readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
      try {
        return /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1] ?? [];
      } catch {
        return [];
      }
    }),
  );
  const LISTEN = '0A';
  return ['tcp', 'tcp6', 'udp', 'udp6'].flatMap((table) =>
    readFileSync(`/proc/${pid}/net/${table}`, 'utf8')
      .split('\n')
      .slice(1)
      .map((line) => line.trim().split(/\s+/))
      .filter(
        ([, , , state = '', , , , , , inode = '']) =>
          inodes.has(inode) && (table.startsWith('udp') || state === LISTEN),
      )
      .map(([, local = '']) => `${table} ${Number.parseInt(local.split(':')[1] ?? '', 16)}`),
  );
}

test('a worker has no open port, an orchestrator exactly one', () => {
  expect(openPorts(site.node('garching-1').pid)).toEqual([]);
  expect(openPorts(site.root.pid)).toEqual([`tcp ${site.root.port}`]);
  expect(openPorts(site.cluster('garching').pid)).toEqual([`tcp ${site.cluster('garching').port}`]);
});

test('a site that listens on loopback publishes its ports only there', async () => {
  const port = await freePort();
  await site.apply('root', 'web', { ports: [{}], publish: [{ at: ['garching'], port }] });
  const listListeners = () =>
    execFileSync('ss', ['-Hltn', `sport = ${port}`], { encoding: 'utf8' });
  const listeners = await site.until(
    'the port is open',
    () => listListeners().trim() || null,
    30_000,
  );
  expect(listeners.split('\n').map((line) => line.split(/\s+/)[3])).toEqual([`127.0.0.1:${port}`]);
});

test('TLS 1.2 is refused', async () => {
  const outcome = await new Promise<string>((resolve) => {
    const socket = connect(
      {
        host: '127.0.0.1',
        port: site.root.port ?? 0,
        ca: context.caPem,
        maxVersion: 'TLSv1.2',
        checkServerIdentity: () => undefined,
      },
      () => resolve(`connected with ${socket.getProtocol()}`),
    );
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  });
  expect(outcome).toBe('ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION');
  await site.until(
    'the root tells of it',
    () => site.root.log.some(({ msg }) => msg === 'connection rejected'),
    5_000,
  );
});
