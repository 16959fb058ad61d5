/** What the dashboard gets from the TLS port and from `tendril dashboard` (ADR 0044). */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { get } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ClientOptions, WebSocket } from 'ws';
import type { ReadingsView } from '../../src/core/model/views/readings-view.ts';
import { parseFrame } from '../../src/features/debug/formats/debug-frames.ts';
import { openProxySession } from '../rig/dashboard-proxy.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { rawRequest } from '../rig/raw-request.ts';

const IN_GARCHING = '/v1/clusters/garching/api';

let site: Deployment;
let root: { readonly server: string; readonly token: string; readonly caPem: string };

beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
  const { caPem, server, token } = await site.target('root');
  root = { server, token, caPem: caPem ?? '' };
  await site.apply('root', 'web', { command: ['sh', '-c', 'echo hello; exec sleep 1000000'] });
  await site.running('root', 'web', 1);
});

afterAll(async () => {
  await site?.close();
});

/** Runs `echo` over a WebSocket as a browser opens it. Rejects if the server refuses it. */
async function echo(base: string, credential: string, options: ClientOptions): Promise<string> {
  const protocols = ['tendril', `bearer.${Buffer.from(credential).toString('base64url')}`];
  const socket = new WebSocket(`${base}/exec?command=echo&command=hi`, protocols, options);
  let output = '';
  socket.on('message', (message: Buffer) => {
    const frame = parseFrame(message);
    if (frame?.type === 'output') output += frame.bytes;
  });
  await once(socket, 'close');
  return `${socket.protocol}: ${output}`;
}

test('dashboard/single-use-code, dashboard/cookie-and-key: a link works once, and a request needs the cookie and the key', async () => {
  const { attributes, call, cli, code, cookie, headers, origin, redeem } =
    await openProxySession(site);
  expect(attributes).toEqual(['HttpOnly', 'SameSite=Strict', 'Path=/']);
  expect((await redeem(code)).status).toBe(401);
  const [, next = ''] = await cli.shows(/#code=\S+\n\S+#code=(\S+)\n/);
  expect((await redeem(next)).status).toBe(200);
  const statusWith = async (sent: Record<string, string>) =>
    (await call('/v1/status', { headers: sent })).status;
  expect(await statusWith(headers)).toBe(200);
  expect(await statusWith({ cookie })).toBe(401);
  expect(await statusWith({ authorization: headers.authorization })).toBe(401);
  expect(await statusWith({ ...headers, origin: 'http://127.0.0.1:1' })).toBe(400);
  const rebound = get(`${origin}/v1/status`, { headers: { ...headers, host: 'evil.example' } });
  expect((await once(rebound, 'response'))[0].statusCode).toBe(400);
  expect((await call('/session', { method: 'POST', body: '{' })).status).toBe(400);
  const body = 'x'.repeat(2 ** 21);
  expect((await call('/v1/apply', { method: 'POST', body })).status).toBe(413);
  expect(await (await call('/', { headers: {} })).text()).toContain('<title>');
  cli.child.kill('SIGINT');
  expect(await cli.exitCode).toBe(130);
});

test('the proxy passes on errors, streams and terminals, also for a cluster', async () => {
  const { call, cookie, key, origin } = await openProxySession(site, '--site', 'garching');
  const missing = await call('/v1/services/absent');
  expect(await missing.json()).toMatchObject({ error: { code: 'not_found' } });
  const { items } = (await (await call('/v1/instances')).json()) as { items: { id: string }[] };
  const id = items[0]?.id;
  for (const [path, expected] of [
    [`/v1/instances/${id}/logs?follow=true`, 'hello'],
    ['/v1/watch', 'garching-1'],
  ] as const) {
    let text = '';
    for await (const bytes of (await call(path)).body ?? []) {
      text += Buffer.from(bytes);
      if (text.includes(expected)) break;
    }
    expect(text).toContain(expected);
  }
  const debug = `${origin}/v1/debug/${id}`;
  expect(await echo(debug, key, { headers: { cookie }, origin })).toBe('tendril: hi\n');
  await expect(echo(debug, key, { origin })).rejects.toThrow('401');
});

test.each(['/v1', IN_GARCHING])('a WebSocket at %s has its token in a subprotocol', async (api) => {
  const debug = `${root.server}${api}/debug/web`;
  const options = { rejectUnauthorized: false };
  expect(await echo(debug, root.token, options)).toBe('tendril: hi\n');
  await expect(echo(debug, 'wrong\r\n', options)).rejects.toThrow('401');
  await expect(echo(debug, await site.token('root', 'viewer'), options)).rejects.toThrow('403');
});

test('the root has the measured use of a cluster, and of a service that runs there', async () => {
  const lastOf = (path: string, figure: keyof ReadingsView['series']) =>
    site.until(
      `${path} has a reading`,
      async () => {
        const { series }: ReadingsView = JSON.parse(
          (await rawRequest(root.server + path, root)).text,
        );
        return series[figure].findLast((value) => value !== null);
      },
      60_000, // a site sends its readings with a heartbeat, every 24 s
    );
  expect(await lastOf(`${IN_GARCHING}/readings/nodes/garching-1`, 'totalCpuMilli')).toBe(2000);
  expect(await lastOf('/v1/readings/clusters/garching', 'totalMemoryBytes')).toBe(2 ** 31);
  const memoryBytes = await lastOf('/v1/readings/services/web', 'memoryBytes');
  expect(memoryBytes).toBeGreaterThan(0);
  expect(memoryBytes).toBeLessThan(32 * 2 ** 20);
  const top = (...words: string[]) => site.cli('--context', 'root', 'top', '--history', ...words);
  expect((await top('web')).stdout).toMatch(/^memory .* 32Mi /m);
  expect((await top('node', 'garching/garching-1')).stdout).toMatch(/^memory .* 2Gi /m);
});

test('each metric that the Grafana dashboard queries has a value', async () => {
  const dashboard = await readFile(
    new URL('../../docs/how-to/grafana.json', import.meta.url),
    'utf8',
  );
  const queried = new Set(JSON.stringify(JSON.parse(dashboard)).match(/\btendril_\w+/g));
  expect(queried.size).toBeGreaterThan(18);
  const missing = async () => {
    const paths = ['/metrics', `${IN_GARCHING}/metrics`];
    const answers = await Promise.all(paths.map((path) => rawRequest(root.server + path, root)));
    const present = answers.flatMap(({ text }) => text.match(/^\w+/gm) ?? []);
    return [...queried].filter((name) => !present.includes(name));
  };
  await expect.poll(missing, { timeout: 60_000 }).toEqual([]);
});
