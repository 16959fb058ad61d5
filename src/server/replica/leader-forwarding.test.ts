/**
 * Tests requests to the wrong replica, over real TLS on loopback: what the leader receives, and
 * what the client receives.
 */
import type { RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { rawRequest } from '../../../test/rig/raw-request.ts';
import { Authority, makeAuthority } from '../../adapters/tls/authority.ts';
import { makeCertificateRequest, makeKey } from '../../adapters/tls/certificate-request.ts';
import { type ChildIdentity, dialAnyReplicaOptions } from '../../adapters/tls/dial.ts';
import { clientAddressOf, replicaPeerOf, SecureServer } from '../../adapters/tls/secure-server.ts';
import {
  FORWARDED_HEADER,
  FORWARDING_PATH,
  LEADER_HEADER,
} from '../../core/model/messages/leadership.ts';
import type { LeaderAddress } from '../../core/raft/membership.ts';
import { dial } from '../../io/dial.ts';
import { sendRequest } from '../../io/http-client.ts';
import { LeaderForwarding, serveForwarded } from './leader-forwarding.ts';

let authority: Authority;
const servers: SecureServer[] = [];
const forwardings: LeaderForwarding[] = [];
const removed = new Set<string>();
/** The ids of the replicas that have accepted a TCP connection, once for each. */
const dialled: string[] = [];

beforeEach(async () => {
  removed.clear();
  dialled.length = 0;
  authority = new Authority(await makeAuthority(Date.now()));
});
afterEach(async () => {
  for (const forwarding of forwardings.splice(0)) forwarding.close();
  for (const server of servers.splice(0)) await server.close();
});

async function identityOf(id: string): Promise<ChildIdentity> {
  const keyPem = await makeKey();
  const csrPem = makeCertificateRequest(keyPem, id);
  const names = ['localhost', '127.0.0.1'];
  const certificatePem = await authority.signReplica({
    csrPem,
    id,
    name: id,
    serverNames: names,
    nowMs: Date.now(),
  });
  return { caPem: authority.caPem, keyPem, certificatePem };
}

async function open(id: string, request: RequestListener, port = 0): Promise<LeaderAddress> {
  const identity = await identityOf(id);
  const server = new SecureServer({
    host: '127.0.0.1',
    port,
    identity,
    request,
    onRefused: () => undefined,
  });
  serveForwarded(server, (replica) => !removed.has(replica));
  server.server.on('connection', () => dialled.push(id));
  servers.push(server);
  await server.open();
  return { id, name: id, url: `https://127.0.0.1:${server.port}` };
}

/** Opens a follower that forwards all requests to the result of `leader`. */
async function openFollower(id: string, leader: () => LeaderAddress): Promise<LeaderAddress> {
  const identity = await identityOf(id);
  const forwarding = new LeaderForwarding(id, () => identity);
  forwardings.push(forwarding);
  return open(id, (request, response) => forwarding.forward(request, response, leader()));
}

const ask = (
  to: LeaderAddress,
  path: string,
  init: { method?: string; body?: string; headers?: Record<string, string> } = {},
) =>
  rawRequest(`${to.url}${path}`, {
    method: init.method ?? 'GET',
    caPem: authority.caPem,
    token: 'secret',
    ...init,
  });

it('forwards method, path, body and token, and returns the answer unchanged', async () => {
  const leader = await open('a1', (request, response) => {
    let body = '';
    request.on('data', (part) => {
      body += part;
    });
    request.on('end', () => {
      response.writeHead(418, { 'x-own': 'kept' });
      response.end(
        JSON.stringify({ ...request.headers, method: request.method, url: request.url, body }),
      );
    });
  });
  const follower = await openFollower('b2', () => leader);
  const answer = await ask(follower, '/v1/apply?dryRun=true', { method: 'POST', body: '{"a":1}' });
  expect(answer.status).toBe(418);
  expect(JSON.parse(answer.text)).toMatchObject({
    method: 'POST',
    url: '/v1/apply?dryRun=true',
    body: '{"a":1}',
    authorization: 'Bearer secret',
    [FORWARDED_HEADER]: 'b2',
  });
});

it('never forwards in a circle, and limits the hops', async () => {
  const places = new Map<string, LeaderAddress>();
  const place = (id: string): LeaderAddress => {
    const known = places.get(id);
    if (!known) throw new Error(`no ${id}`);
    return known;
  };
  for (const [id, next] of [
    ['a1', 'b2'],
    ['b2', 'a1'],
    ['c3', 'd4'],
    ['d4', 'e5'],
    ['e5', 'a1'],
  ] as const)
    places.set(id, await openFollower(id, () => place(next)));
  for (const id of ['a1', 'c3']) {
    const answer = await ask(place(id), '/v1/status');
    expect([id, answer.status, JSON.parse(answer.text).error.code]).toEqual([
      id,
      503,
      'not_leading',
    ]);
  }
});

it('names the replica that does not answer, or whose place another server has taken', async () => {
  const gone = await open('a1', () => undefined);
  await servers.pop()?.close();
  const other = await open('x9', (_, response) => response.end('I am another one'));
  for (const leader of [gone, { ...other, id: 'a1' }]) {
    const follower = await openFollower('b2', () => leader);
    const answer = await ask(follower, '/v1/status');
    expect(answer.status).toBe(503);
    expect(JSON.parse(answer.text).error.code).toBe('unavailable');
    expect(answer.headers[LEADER_HEADER]).toBe(leader.url);
  }
});

it('ends forwarded requests when the leader changes', async () => {
  let heard: () => void = () => undefined;
  const arrived = new Promise<void>((resolve) => {
    heard = resolve;
  });
  const leader = await open('a1', () => heard());
  const follower = await openFollower('b2', () => leader);
  const answer = ask(follower, '/v1/status');
  await arrived;
  for (const forwarding of forwardings) forwarding.abortRequests();
  expect((await answer).status).toBe(503);
});

it('answers requests in addition to any number of watches', async () => {
  let watches = 0;
  let allOpen: () => void = () => undefined;
  const opened = new Promise<void>((resolve) => {
    allOpen = resolve;
  });
  const leader = await open('a1', (request, response) => {
    if (request.url === '/v1/status') {
      response.end('{}');
      return;
    }
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.flushHeaders();
    watches++;
    if (watches === 100) allOpen();
  });
  const follower = await openFollower('b2', () => leader);
  const watching = Array.from({ length: 100 }, () =>
    ask(follower, '/v1/watch').catch(() => undefined),
  );
  await opened;
  expect((await ask(follower, '/v1/status')).status).toBe(200);
  for (const forwarding of forwardings) forwarding.abortRequests();
  await Promise.all(watching);
});

it('keeps one connection to each leader (forwarding/one-connection)', async () => {
  const held: (() => void)[] = [];
  const respondTogether: RequestListener = (_, response) => {
    if (held.push(() => response.end('{}')) === 20) for (const end of held.splice(0)) end();
  };
  const leaders = [await open('a1', respondTogether), await open('c3', respondTogether)] as const;
  let [leader] = leaders;
  const follower = await openFollower('b2', () => leader);
  for (leader of [...leaders, ...leaders]) {
    for (const forwarding of forwardings) forwarding.abortRequests();
    const write = () => ask(follower, '/v1/apply', { method: 'POST', body: '{}' });
    const answers = await Promise.all(Array.from({ length: 20 }, write));
    expect(answers.map(({ status }) => status)).toEqual(Array(20).fill(200));
  }
  expect(dialled.filter((id) => id !== 'b2')).toEqual(['a1', 'c3']);
});

it('answers writes while a client does not read its endless response', async () => {
  const stalled = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  const leader = await open('a1', async (request, response) => {
    if (request.url === '/v1/apply') return void response.end(`${(await text(request)).length}`);
    response.once('close', ended.resolve);
    const fill = () => response.write(Buffer.alloc(1 << 20)) || stalled.resolve();
    response.on('drain', fill);
    fill();
  });
  const follower = await openFollower('b2', () => leader);
  const tls = dialAnyReplicaOptions({ caPem: authority.caPem });
  const watch = await sendRequest({ to: new URL('/v1/watch', follower.url), tls });
  await stalled.promise;
  const body = 'x'.repeat(10_000_000);
  expect((await ask(follower, '/v1/apply', { method: 'POST', body })).text).toBe('10000000');
  watch.destroy();
  await ended.promise;
});

it('dials again after the leader has restarted', async () => {
  const leader = await open('a1', (_, response) => response.end('before'));
  const follower = await openFollower('b2', () => leader);
  expect((await ask(follower, '/v1/status')).text).toBe('before');
  await servers.shift()?.close();
  expect((await ask(follower, '/v1/status')).status).toBe(503);
  await open('a1', (_, response) => response.end('after'), Number(new URL(leader.url).port));
  expect((await ask(follower, '/v1/status')).text).toBe('after');
});

it('shows only the address of the client (forwarding/lends-no-certificate)', async () => {
  const leader = await open('a1', (request, response) => {
    response.end(JSON.stringify([clientAddressOf(request), replicaPeerOf(request.socket)]));
  });
  const follower = await openFollower('b2', () => leader);
  const to = { host: '127.0.0.1', port: Number(new URL(follower.url).port) };
  const connection = dial(
    { ...to, localAddress: '127.0.0.9' },
    dialAnyReplicaOptions({ caPem: authority.caPem }),
  );
  const answer = await sendRequest({ to: { connection }, path: '/v1/status' });
  expect(JSON.parse(await text(answer))).toEqual(['127.0.0.9', null]);
});

it('accepts forwarded requests only from members', async () => {
  const leader = await open('a1', (_, response) => response.end('{}'));
  const follower = await openFollower('b2', () => leader);
  expect((await ask(follower, '/v1/status')).status).toBe(200);
  removed.add('b2');
  expect((await ask(follower, '/v1/status')).status).toBe(503);
  const headers = { connection: 'Upgrade', upgrade: 'tendril-tunnel' };
  expect((await ask(leader, FORWARDING_PATH, { headers })).text).toContain('certificate_refused');
});

it('does not forward the headers of a single connection', async () => {
  const leader = await open('a1', (request, response) => {
    response.writeHead(200, { connection: 'X-Hop', 'x-hop': 'leader', 'x-end': 'leader' });
    response.end(JSON.stringify(request.headers));
  });
  const follower = await openFollower('b2', () => leader);
  const headers = { connection: 'close, X-Hop', 'x-hop': 'client', 'x-end': 'client' };
  const answer = await ask(follower, '/v1/status', { headers });
  expect(JSON.parse(answer.text)).toMatchObject({ 'x-end': 'client' });
  expect(JSON.parse(answer.text)).not.toHaveProperty('x-hop');
  expect(answer.headers).toMatchObject({ 'x-end': 'leader' });
  expect(answer.headers).not.toHaveProperty('x-hop');
});

const HIDDEN_REQUEST = 'POST /v1/replicas/secrets HTTP/1.1\r\nHost: a1\r\n\r\n';
const HIDDEN_LENGTH = { 'content-length': `${HIDDEN_REQUEST.length}` };
const MANY_HEADERS = Object.fromEntries(Array.from({ length: 1_100 }, (_, n) => [`x${n}`, '']));

it.each([
  ['GET', 'in chunks', { 'transfer-encoding': 'chunked' }],
  ['DELETE', 'in chunks', { 'transfer-encoding': 'chunked' }],
  [
    'GET',
    'whose length is named in `connection`',
    { connection: 'content-length', ...HIDDEN_LENGTH },
  ],
  ['GET', 'after 1,100 headers', { ...MANY_HEADERS, ...HIDDEN_LENGTH }],
])('forwards %s with a body %s as one marked request', async (method, _how, headers) => {
  const leader = await open('a1', async (request, response) => {
    const body = await text(request);
    response.end(JSON.stringify({ body, by: request.headers[FORWARDED_HEADER] }));
  });
  const follower = await openFollower('b2', () => leader);
  const answer = await ask(follower, '/v1/status', { method, headers, body: HIDDEN_REQUEST });
  expect(JSON.parse(answer.text)).toEqual({ body: HIDDEN_REQUEST, by: 'b2' });
});
