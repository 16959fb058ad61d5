import { createServer } from 'node:http';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { summaryOfNode } from '../core/capacity/summaries.ts';
import { poolNode } from '../features/micro-clouds/core/pool.ts';
import { callChild } from '../io/node-client.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import {
  type ApiRig,
  begin,
  call,
  connectCluster,
  connection,
  EventReader,
  eventually,
  response,
  startApi,
} from './testing/api-rig.ts';
import { VIEWER } from './testing/memory-backend.ts';

let root: ApiRig;
let garching: ApiRig;
let lab: ApiRig;
let garchingClock: VirtualClock;

/** root > garching > lab, each with one node of its own. */
beforeEach(async () => {
  garchingClock = new VirtualClock();
  [root, garching, lab] = await Promise.all([
    startApi({ limits: { childResponseMs: 2_000 } }),
    startApi({ clock: garchingClock }),
    startApi(),
  ]);
  connectCluster(root, 'garching', garching);
  connectCluster(garching, 'lab', lab);
  root.backend.putChild('n0', 'node');
  garching.backend.putChild('n1', 'node');
  lab.backend.putChild('n2', 'node');
});
afterEach(async () => {
  await Promise.all([root.close(), garching.close(), lab.close()]);
});

const names = (list: { items: { name: string }[] }) => list.items.map(({ name }) => name);

describe('nodes of clusters', () => {
  test('are listed on request, with their paths', async () => {
    expect(names((await call(root, '/v1/nodes')).json)).toEqual(['n0']);
    const { json } = await call(root, '/v1/nodes?recursive=true');
    expect(names(json)).toEqual(['n0', 'garching/n1', 'garching/lab/n2']);
    expect(json.unanswered).toEqual([]);
  });

  test('are listed with their use', async () => {
    const use = { cpu: 1, memory: 2, disk: 3 };
    lab.backend.putChild('n2', 'node', 'ready', use);
    const useOf = async (path: string) => (await call(garching, path)).json.items[1].use;
    expect((await call(root, '/v1/nodes?recursive=true')).json.items[2].use).toEqual(use);
    expect(await useOf('/v1/nodes?recursive=true')).toEqual(use);
    expect(await useOf('/v1/nodes?recursive=true&withinMs=2000')).toEqual(use);
  });

  test('a cluster without an answer is named, and the others are listed', async () => {
    root.backend.putChild('potsdam', 'cluster', 'silent');
    root.backend.putChild('nowhere', 'cluster');
    root.backend.putChild('mute', 'cluster');
    root.backend.dialling.set('mute', () => Promise.resolve(connection()[0]));
    root.backend.putChild('never', 'cluster');
    root.backend.dialling.set('never', () => new Promise(() => {}));
    root.backend.putChild('babbling', 'cluster');
    root.backend.dialling.set('babbling', () => {
      const [near, far] = connection();
      far.end('SSH-2.0-OpenSSH\r\n');
      return Promise.resolve(near);
    });
    const { status, json } = await call(root, '/v1/nodes?recursive=true');
    expect(status).toBe(200);
    expect(names(json)).toEqual(['n0', 'garching/n1', 'garching/lab/n2']);
    expect(json.unanswered.map(({ cluster }: { cluster: string }) => cluster).sort()).toEqual([
      'babbling',
      'mute',
      'never',
      'nowhere',
      'potsdam',
    ]);
  });

  test('a node with a path of thousands of levels is not listed', async () => {
    lab.backend.putChild(`${'a/'.repeat(20_000)}n3`, 'node');
    expect((await call(root, '/v1/nodes?recursive=true')).json.items).toHaveLength(3);
  });

  test('a silent cluster at a lower level does not prevent the answers above', async () => {
    garching.backend.dialling.set('lab', () => {
      setImmediate(() => garchingClock.advance(10_000));
      return new Promise(() => {});
    });
    const { json } = await call(root, '/v1/nodes?recursive=true');
    expect(names(json)).toEqual(['n0', 'garching/n1']);
    expect(json.unanswered).toEqual([
      { cluster: 'garching/lab', reason: expect.stringContaining('did not respond within') },
    ]);
  });

  test('are read and changed through their cluster', async () => {
    expect((await call(root, '/v1/nodes/garching%2Flab%2Fn2')).json.name).toBe('garching/lab/n2');
    expect((await call(root, '/v1/nodes/garching%2Flab%2Fn2/usage')).json).toEqual({
      name: 'garching/lab/n2',
      lastReadingMs: null,
      retentionMs: 86_400_000,
      use: null,
    });
    const cordoned = await call(root, '/v1/nodes/garching%2Fn1/cordon', {
      body: { cordoned: true },
    });
    expect(cordoned.json).toEqual({ effect: 'changed', name: 'garching/n1' });
    expect(garching.backend.child('n1')?.state).toBe('cordoned');
    expect((await call(root, '/v1/nodes/garching%2Fn1', { method: 'DELETE' })).json).toEqual({
      effect: 'deleted',
      name: 'garching/n1',
    });
    expect(await call(root, '/v1/nodes/garching%2Fn9')).toMatchObject({
      status: 404,
      json: { error: { code: 'not_found', message: 'Not found: node n9' } },
    });
    expect((await call(root, '/v1/nodes/elsewhere%2Fn9')).json.error.message).toContain(
      'site elsewhere',
    );
    const refused = await call(root, '/v1/nodes/garching%2Fn1/drain', {
      token: VIEWER,
      body: { draining: true },
    });
    expect(refused.status).toBe(403);
  });
});

describe('the pools of clusters', () => {
  const MILAN = { latitude: 45.46, longitude: 9.19 };
  const free = (name: string, memoryGiB: number, latitude: number) => {
    const total = { cpuMilli: 4_000, memoryBytes: memoryGiB * 2 ** 30, diskBytes: 0 };
    const machine = { name, total, free: total, load: 0, architecture: 'arm64', runtimes: [] };
    return poolNode(
      name,
      summaryOfNode({ ...machine, labels: {}, position: { ...MILAN, latitude } }),
    );
  };
  beforeEach(() => {
    root.backend.freeNodes.push(free('a', 1, 47));
    garching.backend.freeNodes.push(free('b', 2, 45), free('c', 4, 50));
    lab.backend.freeNodes.push(free('d', 4, 46));
  });
  const search = async (query: Record<string, string>) =>
    (await call(root, `/v1/pool?${new URLSearchParams(query)}`)).json;

  test('are searched on request, and the nearest nodes of all come first', async () => {
    expect(names(await search({}))).toEqual(['a']);
    expect(names(await search({ recursive: 'true' }))).toEqual([
      'a',
      'garching/b',
      'garching/c',
      'garching/lab/d',
    ]);
    const near = { recursive: 'true', near: '45.46,9.19', selector: 'memory>=2GB' };
    expect(names(await search(near))).toEqual(['garching/b', 'garching/lab/d', 'garching/c']);
    expect(names(await search({ ...near, limit: '2' }))).toEqual(['garching/b', 'garching/lab/d']);
  });

  test('name the node that lacks least if none matches', async () => {
    const selector = 'memory>=8GB';
    expect(await search({ selector })).toMatchObject({
      items: [],
      nearest: { name: 'a', lacks: ['memory>=8GB (has 1Gi)'] },
    });
    const near = { recursive: 'true', near: '46,9', selector };
    expect(await search(near)).toMatchObject({ nearest: { name: 'garching/lab/d' } });
  });

  test('refuse a query that is wrong, and say where', async () => {
    expect(await search({ selector: 'a, b>>1' })).toMatchObject({
      error: {
        code: 'invalid_request',
        details: [{ field: 'selector', message: expect.stringContaining('"b>>1" at character 4') }],
      },
    });
    expect(await search({ near: 'Milan' })).toMatchObject({
      error: { details: [{ field: 'near' }] },
    });
  });
});

describe("a cluster's own API", () => {
  const service = {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { runtime: 'process', command: ['x'] },
  };

  test('reads, writes and errors are forwarded', async () => {
    const put = await call(root, '/v1/clusters/garching/api/clusters/lab/api/services/web', {
      method: 'PUT',
      body: service,
    });
    expect(put.json).toEqual({ effect: 'created', name: 'web' });
    expect(lab.backend.service('web')?.wanted).toBe(1);
    expect((await call(root, '/v1/clusters/garching/api/services/web')).status).toBe(404);
    const bad = await call(root, '/v1/clusters/garching/api/services/web/scale', {
      body: { replicas: 'x' },
    });
    expect(bad.json.error.details[0].field).toBe('replicas');
    expect((await call(root, '/v1/clusters/garching/api/instances?service=web')).json).toEqual({
      items: [],
    });
    expect((await call(root, '/v1/clusters/berlin/api/services')).status).toBe(404);
  });

  test('each level records the actions that it forwards (audit/forwarded-actions)', async () => {
    const path = '/v1/clusters/garching/api/clusters/lab/api/services/web';
    await call(root, path, { method: 'PUT', body: service });
    await call(root, `${path}/scale`, { body: { replicas: 3 } });
    await call(root, '/v1/nodes/garching%2Fn1/cordon', { body: { cordoned: true } });
    // A read, a dry run and a refused request leave no record.
    await call(root, path);
    await call(root, '/v1/clusters/garching/api/apply?dryRun=true', {
      body: { resources: [service] },
    });
    await call(root, `${path}/scale`, { token: VIEWER, body: { replicas: 4 } });
    expect(root.backend.recorded).toMatchObject([
      { action: 'create', subject: 'service/web', details: { site: 'garching/lab' } },
      { action: 'scale', subject: 'service/web', details: { site: 'garching/lab' } },
      { action: 'cordon', subject: 'node/n1', details: { site: 'garching' } },
    ]);
    expect(garching.backend.recorded.map(({ details }) => details.site)).toEqual(['lab', 'lab']);
  });

  test('a write whose response is lost is recorded, but not one that was never sent', async () => {
    root.backend.putChild('offline', 'cluster');
    root.backend.dialling.set('garching', () => {
      const [near, far] = connection();
      far.once('data', () => far.end());
      return Promise.resolve(near);
    });
    for (const site of ['offline', 'garching'])
      await call(root, `/v1/clusters/${site}/api/services/web/stop?key=SECRET`, { body: {} });
    expect(root.backend.recorded.map(({ details }) => details)).toEqual([
      { request: 'POST /v1/services/web/stop', site: 'garching', outcome: 'unknown' },
    ]);
  });

  test('a viewer can read, but not write', async () => {
    expect((await call(root, '/v1/clusters/garching/api/status', { token: VIEWER })).status).toBe(
      200,
    );
    const write = { token: VIEWER, body: { replicas: 3 } };
    expect(
      (await call(root, '/v1/clusters/garching/api/services/web/scale', write)).json.error.code,
    ).toBe('forbidden');
    expect((await call(root, '/v1/clusters/garching/api/status', { token: null })).status).toBe(
      401,
    );
  });

  test('a viewer stays a viewer at each level, whatever the request claims', async () => {
    lab.backend.putChild('deep', 'cluster');
    lab.backend.dialling.set('deep', () => {
      const [near, far] = connection();
      createServer((request, reply) => reply.end(request.headers['tendril-role'])).emit(
        'connection',
        far,
      );
      return Promise.resolve(near);
    });
    const path = '/v1/clusters/garching/api/clusters/lab/api/clusters/deep/api/status';
    const claim = { 'tendril-role': 'admin' };
    expect((await call(root, path, { token: VIEWER, headers: claim })).text).toBe('viewer');
    expect((await call(root, path)).text).toBe('admin');
  });

  test('a cluster refuses a write that its parent forwards for a viewer', async () => {
    const answer = await callChild((child) => root.backend.dialChild(child), {
      child: 'garching',
      method: 'DELETE',
      path: '/v1/nodes/n1',
      headers: { 'tendril-role': 'viewer' },
      signal: new AbortController().signal,
    });
    expect(answer.statusCode).toBe(403);
  });

  test('a body that is too large is refused here', async () => {
    const body = 'x'.repeat(2 * 1024 * 1024);
    const { status, json } = await call(root, '/v1/clusters/garching/api/apply', {
      method: 'POST',
      body,
    });
    expect({ status, code: json.error.code }).toEqual({ status: 413, code: 'too_large' });
  });

  test('streams are forwarded, and end at all levels with the client', async () => {
    const outgoing = begin(root, '/v1/clusters/garching/api/clusters/lab/api/watch');
    const answered = response(outgoing);
    outgoing.end();
    const incoming = await answered;
    const reader = new EventReader(incoming);
    await reader.until('synced');
    lab.backend.putChild('n3', 'node');
    expect(await reader.next()).toMatchObject({ event: 'put', data: { name: 'n3' } });
    outgoing.on('error', () => {});
    incoming.destroy();
    await eventually(
      () =>
        lab.backend.listeners === 0 &&
        [root, garching, lab].every(({ api }) => api.openStreams() === 0),
    );
  });

  test('logs end when the cluster disconnects', async () => {
    const source = new PassThrough();
    garching.backend.logs.set('web-1', () => source);
    const outgoing = begin(root, '/v1/clusters/garching/api/instances/web-1/logs?follow=true');
    const answered = response(outgoing);
    outgoing.end();
    const incoming = await answered;
    const lines = incoming.setEncoding('utf8')[Symbol.asyncIterator]();
    source.write('one\n');
    expect((await lines.next()).value).toBe('one\n');
    await garching.close();
    await expect(lines.next()).rejects.toThrow('aborted');
  });

  test.each([
    ['200 OK', 200],
    ['307 Moved', 307],
    ['099 Odd', 502],
  ])('a browser neither runs, stores nor follows an answer %s', async (line, status) => {
    const head = [
      ...[`HTTP/1.1 ${line}`, 'Content-Type: text/html', 'Content-Length: 0'],
      ...['Cache-Control: public', 'Set-Cookie: a=b', 'Location: /v1/tokens'],
    ];
    root.backend.dialling.set('garching', () => {
      const [near, far] = connection();
      far.once('data', () => far.end(`${head.join('\r\n')}\r\n\r\n`));
      return Promise.resolve(near);
    });
    const { headers, statusCode } = await response(
      begin(root, '/v1/clusters/garching/api/status').end(),
    );
    expect(statusCode).toBe(status);
    expect(headers).toMatchObject({
      'cache-control': 'no-store',
      'content-security-policy': "sandbox; default-src 'none'",
      'x-content-type-options': 'nosniff',
    });
    expect([headers['set-cookie'], headers.location]).toEqual([undefined, undefined]);
  });

  test('a silent cluster causes a timeout', async () => {
    garching.backend.dialling.set('lab', () => {
      setImmediate(() => garchingClock.advance(60_000));
      return Promise.resolve(connection()[0]);
    });
    expect(await call(garching, '/v1/clusters/lab/api/status')).toMatchObject({
      status: 502,
      json: { error: { code: 'unreachable' } },
    });
  });
});
