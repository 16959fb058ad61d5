import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { ObjectCopies } from './object-copies.ts';
import { ObjectServer } from './object-server.ts';

const SHA256 = 'ab'.repeat(32);
const VIEW = { key: 'models/a', sha256: SHA256, bytes: 3, version: 7, updatedAtMs: 1 };

let directory: string;
let url: string;
let close: () => void;
/** The answer of the orchestrator. */
let answer: () => Promise<unknown>;
let asked: unknown[][];
/** The access of the programs that connect from now on. */
let access: string;
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'tendril-'));
  asked = [];
  access = 'shop';
  const server = new ObjectServer(
    {
      clock: systemClock,
      logger: silentLogger,
      contents: {
        keep: async (read) => {
          let bytes = 0;
          for await (const chunk of read()) bytes += chunk.length;
          return { sha256: SHA256, bytes };
        },
        fetch: async () =>
          (async function* () {
            yield Buffer.from('one');
          })(),
      },
      copies: new ObjectCopies(
        { clock: systemClock, logger: silentLogger, has: async () => true },
        join(directory, 'copies'),
      ),
      request: (...request) => {
        asked.push(request);
        return answer();
      },
    },
    join(directory, 'uploads'),
  );
  const listener = createServer((connection) => server.serve({ id: 'web-1', access }, connection));
  await new Promise<void>((listening) => listener.listen(0, '127.0.0.1', listening));
  const address = listener.address();
  url = `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
  close = () => listener.close();
});
afterEach(() => {
  close();
  rmSync(directory, { recursive: true });
});

test('a program gets the last copy and its age while the orchestrator is away', async () => {
  answer = async () => VIEW;
  const first = await fetch(`${url}/objects/models/a`);
  expect([first.status, await first.text()]).toEqual([200, 'one']);
  expect([first.headers.get('etag'), first.headers.get('age')]).toEqual(['"7-abababab"', null]);
  answer = () => Promise.reject(new CodedError('unreachable', 'root'));
  const second = await fetch(`${url}/objects/models/a`);
  expect([await second.text(), second.headers.get('age')]).toEqual(['one', '0']);
  expect((await fetch(`${url}/objects/models/b`)).status).toBe(503);
  answer = () => Promise.reject(new CodedError('not_found', 'object models/a'));
  expect((await fetch(`${url}/objects/models/a`)).status).toBe(404);
  answer = () => Promise.reject(new CodedError('unreachable', 'root'));
  expect((await fetch(`${url}/objects/models/a`)).status).toBe(503);
});

test('the copy follows the writes of a program, and is not served to others', async () => {
  const statusOf = (method: string) =>
    new Promise((resolve) => {
      const send = request(`${url}/objects/models/a`, { method, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      );
      send.end();
    });
  const offline = () => Promise.reject(new CodedError('unreachable', 'root'));
  answer = async () => VIEW;
  await statusOf('PUT');
  answer = offline;
  access = 'blog';
  expect(await statusOf('GET')).toBe(503);
  access = 'shop';
  expect(await statusOf('GET')).toBe(200);
  answer = async () => ({});
  await statusOf('DELETE');
  answer = offline;
  expect(await statusOf('GET')).toBe(503);
});

test('a program sets an object at the version that it has read', async () => {
  answer = async () => VIEW;
  const set = (headers: Record<string, string>) =>
    fetch(`${url}/objects/models/a`, { method: 'PUT', body: 'one', headers });
  expect((await set({ 'if-match': '"7-abababab"' })).status).toBe(200);
  await set({ 'if-none-match': '*' });
  await set({});
  const versions = asked.map(([, , body]) => (body as { readonly ifVersion?: number }).ifVersion);
  expect(versions).toEqual([7, 0, undefined]);
  expect(asked[0]?.slice(0, 2)).toEqual(['PUT', '/v1/children/instances/web-1/objects/models%2Fa']);
  expect((await set({ 'if-match': 'seven' })).status).toBe(400);
});

test('a program that does not wait for answers is disconnected', async () => {
  answer = () => new Promise(() => undefined);
  const { hostname, port } = new URL(url);
  const connection = connect(Number(port), hostname);
  connection.write('GET /objects HTTP/1.1\r\nHost: tendril\r\n\r\n'.repeat(1_000));
  await once(connection, 'close');
  expect(asked).toHaveLength(1);
});

test.each([
  ['GET', '/', 404],
  ['GET', '/v1/objects', 404],
  ['GET', '/objects/..%2Fa', 400],
  ['GET', '/objects/%zz', 400],
  ['POST', '/objects', 404],
  ['POST', '/objects/a', 404],
])('%s %s has the status %s', async (method, path, status) => {
  answer = async () => VIEW;
  expect((await fetch(`${url}${path}`, { method })).status).toBe(status);
  expect(asked).toEqual([]);
});

test('a program sets a time to live, and an invalid one is refused', async () => {
  answer = async () => ({ ...VIEW, expiresInMs: 90_000 });
  const put = (ttl: string) => fetch(`${url}/objects/models/a?ttl=${ttl}`, { method: 'PUT' });
  expect([(await put('soon')).status, (await put('90s')).status]).toEqual([400, 200]);
  expect(asked.map(([, , body]) => body)).toMatchObject([{ ttl: 90_000 }]);
  const { headers } = await fetch(`${url}/objects/models/a`);
  expect(Date.parse(headers.get('expires') ?? '')).toBeGreaterThan(Date.now() + 60_000);
});
