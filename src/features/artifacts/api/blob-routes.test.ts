/** The routes for artifacts and objects, over a store in memory. */
import { createHash } from 'node:crypto';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import {
  type ApiRig,
  begin,
  call,
  readText,
  response,
  startApi,
} from '../../../api/testing/api-rig.ts';
import { ADMIN, VIEWER } from '../../../api/testing/memory-backend.ts';
import { ProgramObjects } from '../../../core/access/program-objects.ts';
import type { ChildKind } from '../../../core/model/messages/membership.ts';
import { MemoryBlobStore } from '../../../sim/memory/blob-store.ts';
import { BlobCache } from '../node/blob-cache.ts';
import { deltaModules } from '../node/deltas/delta-modules.ts';

let rig: ApiRig;
/** What the certificate of a child says. */
let kind: ChildKind;
beforeEach(async () => {
  const store = new MemoryBlobStore(systemClock);
  const cache = new BlobCache({
    clock: systemClock,
    store,
    deltas: deltaModules,
    sources: () => [],
    used: () => [],
  });
  const refuse = () => Promise.reject(new Error('no child joins in this test'));
  const fingerprints = { publicKeyFingerprint: 'k', certificateFingerprint: 'c' };
  const peerOf = () => ({ name: 'child', kind, ...fingerprints });
  rig = await startApi({
    admission: { caPem: '', peerOf, join: refuse, renew: refuse },
    blobs: {
      checkChild: () => undefined,
      receive: (...piece) => cache.receive(...piece),
      read: (blob, from) => cache.read(blob, from),
      readDelta: (...wanted) => cache.readDelta(...wanted),
      filesOf: (blob) => cache.filesOf(blob),
      readOwn: (blob, from) => cache.read(blob, from),
      childReads: {
        allowObject: (_, { key }) => key === 'models/a',
        allowPackage: () => undefined,
        mayRead: async () => false,
      },
      parentObject: async () => null,
      obtain: (blob) => cache.obtain(blob),
      obtainFrom: (_, blob) => cache.obtain(blob),
      objectUsesOf: () =>
        new ProgramObjects([{ keys: 'models/*', write: false }], {
          namespace: 'default',
          level: 0,
        }),
    },
  });
});
afterEach(() => rig.close());

const TEXT = 'one two three';
const SHA256 = createHash('sha256').update(TEXT).digest('hex');
const pathFrom = (from: number) => `/v1/blobs/${SHA256}?bytes=${TEXT.length}&from=${from}`;

async function send(from: number, text: string, type = 'application/octet-stream', token = ADMIN) {
  const headers = { 'content-type': type, 'content-length': String(text.length) };
  const outgoing = begin(rig, pathFrom(from), { method: 'PUT', headers, token });
  const incoming = response(outgoing);
  outgoing.end(text);
  return JSON.parse(await readText(await incoming));
}

test('a file is sent in pieces, and read from any position', async () => {
  expect(await send(0, '')).toEqual({ received: 0 });
  expect(await send(0, 'one ')).toEqual({ received: 4 });
  expect(await send(9, 'hree')).toEqual({ received: 4 });
  expect(await send(4, 'two three')).toEqual({ received: 13 });
  const answer = await call(rig, pathFrom(8));
  expect(answer).toMatchObject({ status: 200, text: 'three' });
});

test('what is not there, damaged or not allowed is refused', async () => {
  expect((await call(rig, pathFrom(0))).json.error.code).toBe('artifact_missing');
  expect((await send(0, 'one two threE')).error.code).toBe('artifact_damaged');
  expect((await send(0, '"one"', 'application/json')).error.code).toBe('invalid_request');
  expect((await send(0, 'one', undefined, VIEWER)).error.code).toBe('forbidden');
  const wrong = await call(rig, '/v1/blobs/abc?bytes=1&from=0');
  expect(wrong.json.error.details).toEqual([{ field: ':sha256', message: expect.any(String) }]);
});

test('objects are set together, listed by pattern, and deleted', async () => {
  const objects = ['models/a', 'models/b', 'c'].map((key) => ({ key, sha256: SHA256, bytes: 13 }));
  const set = await call(rig, '/v1/objects', { method: 'POST', body: { objects } });
  expect(set.json).toEqual({ effect: 'created', name: '3 objects' });
  const listed = await call(rig, '/v1/objects?pattern=models/*&after=models/a');
  expect(listed.json.items).toMatchObject([{ key: 'models/b', version: 2 }]);
  expect((await call(rig, '/v1/objects/models%2Fa')).json).toMatchObject({ version: 1 });
  const asChild = (own: ChildKind) => {
    kind = own;
    return call(rig, '/v1/children/objects/models%2Fa', { token: null });
  };
  expect((await asChild('cluster')).json).toMatchObject({ version: 1 });
  expect((await call(rig, '/v1/children/objects/c', { token: null })).status).toBe(404);
  expect((await asChild('node')).json.error.code).toBe('certificate_refused');
  await call(rig, '/v1/objects?pattern=models/*', { method: 'DELETE' });
  expect((await call(rig, '/v1/objects')).json.items).toMatchObject([{ key: 'c' }]);
  expect((await call(rig, '/v1/objects/models%2Fa')).status).toBe(404);
});
