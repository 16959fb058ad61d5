import { PassThrough, Readable } from 'node:stream';
import { afterEach, describe, expect, test } from 'vitest';
import { principalOfRole } from '../core/access/principal.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import {
  type ApiRig,
  begin,
  call,
  EventReader,
  eventually,
  type RigOptions,
  readText,
  response,
  startApi,
} from './testing/api-rig.ts';
import { VIEWER } from './testing/memory-backend.ts';

let rig: ApiRig;
afterEach(() => rig.close());

async function start(options: RigOptions = {}): Promise<ApiRig> {
  rig = await startApi(options);
  return rig;
}

async function stream(path: string, headers: Record<string, string> = {}) {
  const outgoing = begin(rig, path, { headers });
  const incoming = response(outgoing);
  outgoing.end();
  return { outgoing, incoming: await incoming, reader: new EventReader(await incoming) };
}

const SSE = { accept: 'text/event-stream' };
const spec = { runtime: 'process', command: ['serve'] };
const web = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'web' }, spec };

describe('watch', () => {
  test('sends the current state, then synced, then changes', async () => {
    const { backend } = await start();
    backend.putChild('n1', 'node');
    const { reader, incoming } = await stream('/v1/watch?kind=service,instance,child');
    expect(incoming.headers['content-type']).toContain('text/event-stream');
    expect(await reader.next()).toMatchObject({
      event: 'put',
      data: { kind: 'child', name: 'n1', view: { state: 'ready' } },
    });
    expect(await reader.next()).toEqual({ event: 'synced', data: {} });
    await call(rig, '/v1/services/web', { method: 'PUT', body: web });
    expect(await reader.next()).toMatchObject({
      event: 'put',
      data: { kind: 'service', name: 'web', view: { wanted: 1 } },
    });
    await call(rig, '/v1/services/web', { method: 'DELETE' });
    expect(await reader.next()).toEqual({
      event: 'delete',
      data: { kind: 'service', name: 'web' },
    });
  });

  test('sends only the requested kinds', async () => {
    const { backend } = await start();
    backend.putChild('n1', 'node');
    backend.putEvent('started');
    const { reader } = await stream('/v1/watch?kind=event,instance');
    expect(await reader.next()).toMatchObject({
      data: { kind: 'event', view: { message: 'started' } },
    });
    expect(await reader.next()).toMatchObject({ event: 'synced' });
    expect((await call(rig, '/v1/watch?kind=pod')).json.error.details[0].message).toContain(
      'expected one or more of ',
    );
  });

  test('sends resources of every kind', async () => {
    await start();
    const config = { apiVersion: 'tendril/v1', kind: 'Config', metadata: { name: 'settings' } };
    const put = (data: Record<string, string>) =>
      call(rig, '/v1/configs/settings', { method: 'PUT', body: { ...config, spec: { data } } });
    await put({ LEVEL: 'info' });
    const { reader } = await stream('/v1/watch?kind=config');
    const event = (LEVEL: string) => ({
      event: 'put',
      data: { kind: 'config', name: 'settings', view: { spec: { data: { LEVEL } } } },
    });
    expect(await reader.next()).toMatchObject(event('info'));
    expect(await reader.next()).toMatchObject({ event: 'synced' });
    await put({ LEVEL: 'debug' });
    expect(await reader.next()).toMatchObject(event('debug'));
    await call(rig, '/v1/configs/settings', { method: 'DELETE' });
    expect(await reader.next()).toEqual({
      event: 'delete',
      data: { kind: 'config', name: 'settings' },
    });
  });

  test('ends with its client, and with the API', async () => {
    const { backend, api } = await start();
    const first = await stream('/v1/watch');
    const second = await stream('/v1/watch?kind=service');
    await second.reader.next();
    expect({ listeners: backend.listeners, streams: api.openStreams() }).toEqual({
      listeners: 2,
      streams: 2,
    });
    first.outgoing.on('error', () => {});
    first.incoming.destroy();
    await eventually(() => backend.listeners === 1 && api.openStreams() === 1);
    await api.close();
    expect(await second.reader.next()).toBeNull();
    expect(backend.listeners).toBe(0);
  });

  test('the number of open streams is limited', async () => {
    await start({ limits: { openStreams: 1 } });
    const { reader } = await stream('/v1/watch');
    await reader.next();
    expect(await call(rig, '/v1/watch')).toMatchObject({
      status: 503,
      json: { error: { code: 'unavailable' } },
    });
  });

  test('a slow client gets the newest state of each thing', async () => {
    const { backend } = await start();
    const { reader, incoming } = await stream('/v1/watch');
    await reader.until('synced');
    incoming.pause();
    for (let round = 0; round < 20_000; round++)
      for (const name of ['n1', 'n2']) backend.putChild(name, 'node');
    backend.putChild('n1', 'node', 'lost');
    backend.putChild('last', 'node');
    let puts = 0;
    let n1: unknown;
    for (;;) {
      const event = await reader.next();
      puts++;
      if (event?.data.name === 'n1') n1 = event.data.view.state;
      if (event?.data.name === 'last') break;
    }
    expect(n1).toBe('lost');
    expect(puts).toBeLessThan(40_000);
  });

  test('a too slow client gets an error, and the stream ends', async () => {
    const { backend } = await start({ limits: { watchBacklog: 100 } });
    const { reader, incoming } = await stream('/v1/watch');
    await reader.until('synced');
    incoming.pause();
    for (let i = 0; backend.listeners > 0 && i < 100_000; i++) backend.putChild(`n${i}`, 'node');
    const seen = await reader.until('error');
    expect(seen.at(-1)).toMatchObject({ event: 'error', data: { error: { code: 'slow_reader' } } });
    expect(await reader.next()).toBeNull();
  });

  test('a quiet stream has heartbeats', async () => {
    const clock = new VirtualClock();
    await start({ clock, limits: { streamHeartbeatMs: 1_000 } });
    const { reader } = await stream('/v1/watch');
    await reader.until('synced');
    clock.advance(1_000);
    expect(await reader.next()).toEqual({ event: ':' });
    clock.advance(1_000);
    expect(await reader.next()).toEqual({ event: ':' });
  });
});

test('the open streams of one token do not block others', async () => {
  await start({ limits: { openStreamsPerUser: 2 } });
  for (let i = 0; i < 2; i++) expect((await stream('/v1/watch')).incoming.statusCode).toBe(200);
  expect((await call(rig, '/v1/watch')).json.error).toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('2 streams are open for this user or token'),
  });
  const other = begin(rig, '/v1/watch', { token: VIEWER });
  other.end();
  expect((await response(other)).statusCode).toBe(200);
});

test('a user gets no further streams by creating more tokens', async () => {
  const { backend } = await start({ limits: { openStreamsPerUser: 2 } });
  const statuses = [];
  for (const [at, name] of ['eve', 'eve', 'eve', 'ada'].entries()) {
    const principal = { ...principalOfRole(name, 'viewer'), identity: { name, level: 0 } };
    backend.principals.set(`token-${at}`, principal);
    const outgoing = begin(rig, '/v1/watch', { token: `token-${at}` });
    outgoing.end();
    statuses.push((await response(outgoing)).statusCode);
  }
  expect(statuses).toEqual([200, 200, 503, 200]);
});

describe('events', () => {
  test('as a list, after a number', async () => {
    const { backend } = await start();
    for (const message of ['a', 'b', 'c']) backend.putEvent(message);
    const { json } = await call(rig, '/v1/events?after=1');
    expect(json.items.map((event: { message: string }) => event.message)).toEqual(['b', 'c']);
  });

  test('as a stream, resumed after the last id', async () => {
    const { backend } = await start();
    for (const message of ['a', 'b', 'c']) backend.putEvent(message);
    const { reader } = await stream('/v1/events?after=1', { ...SSE, 'last-event-id': '2' });
    expect(await reader.next()).toMatchObject({ event: 'event', id: '3', data: { message: 'c' } });
    backend.putEvent('d');
    expect(await reader.next()).toMatchObject({ id: '4', data: { message: 'd' } });
  });
});

describe('logs', () => {
  test('are returned, and the options are forwarded', async () => {
    const { backend } = await start();
    backend.logs.set('web-1', ({ follow, tailLines }) =>
      Readable.from([`follow ${follow}\n`, `tail ${tailLines}\n`]),
    );
    const { headers, text } = await call(rig, '/v1/instances/web-1/logs?tail=10');
    expect(headers['content-type']).toContain('text/plain');
    expect(text).toBe('follow false\ntail 10\n');
    expect((await call(rig, '/v1/instances/web-2/logs')).json.error.code).toBe('not_found');
    await eventually(() => rig.api.openStreams() === 0);
  });

  test('with follow: headers come before the first line, and the source ends with the client', async () => {
    const { backend } = await start();
    const source = new PassThrough();
    let aborted = false;
    backend.logs.set('web-1', ({ signal }) => {
      signal.addEventListener('abort', () => {
        aborted = true;
      });
      return source;
    });
    const { incoming, outgoing } = await stream('/v1/instances/web-1/logs?follow=true');
    expect(incoming.statusCode).toBe(200);
    source.write('one\n');
    const lines = incoming.setEncoding('utf8')[Symbol.asyncIterator]();
    expect((await lines.next()).value).toBe('one\n');
    outgoing.on('error', () => {});
    incoming.destroy();
    await eventually(() => aborted && source.destroyed);
  });

  test('a failed source is not a normal end', async () => {
    const { backend } = await start();
    const source = new PassThrough();
    backend.logs.set('web-1', () => source);
    const { incoming } = await stream('/v1/instances/web-1/logs?follow=true');
    source.write('one\n');
    const text = readText(incoming);
    source.destroy(new Error('the link broke'));
    await expect(text).rejects.toThrow('aborted');
  });
});
