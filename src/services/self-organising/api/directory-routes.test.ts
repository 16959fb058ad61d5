import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ApiRig, call, startApi } from '../../../api/testing/api-rig.ts';
import { CodedError } from '../../../core/model/errors.ts';

const DIRECTORY = {
  service: 'web',
  moves: [],
  measured: [],
  startsOnDemand: false,
  destinations: [{ instance: 'web-2', address: '198.51.100.2', port: 8080 }],
};
const PEER = { id: 'b', name: 'n2', publicKeyPem: '', publicKeyFingerprint: 'f' };

let rig: ApiRig;
let isCertified = true;
let isMember = true;

beforeAll(async () => {
  const unused = () => Promise.reject(new Error('not used here'));
  rig = await startApi({
    group: {
      join: unused,
      renew: unused,
      secrets: unused,
      move: unused,
      record: unused,
      shareParentIdentity: unused,
      view: () => ({ leader: null, quorum: false, paused: false, replicas: [] }) as never,
      peerOf: () => (isCertified ? PEER : null),
      checkMember: () => {
        if (!isMember) throw new CodedError('not_a_member');
      },
    },
  });
  rig.backend.directories.set('web', DIRECTORY);
});
afterAll(() => rig.close());

test('resolve names the instance for an address', async () => {
  const resolve = async (service: string, query: string) =>
    (await call(rig, `/v1/services/${service}/resolve${query}`)).json;
  expect(await resolve('web', '?for=203.0.113.7')).toMatchObject(DIRECTORY.destinations[0] ?? {});
  expect((await resolve('db', '?for=203.0.113.7')).error.code).toBe('not_found');
  expect((await resolve('web', '?for=here')).error.details).toEqual([
    { field: '?for', message: 'expected an address such as 203.0.113.7' },
  ]);
  expect((await resolve('web', '')).error.code).toBe('invalid_request');
});

test('only replicas read directories and wake services', async () => {
  const codes = async () => {
    const wake = { method: 'POST', token: null, body: { near: null } } as const;
    const answers = [
      await call(rig, '/v1/services/web/directory', { token: null }),
      await call(rig, '/v1/services/web/wake', wake),
    ];
    return answers.map(({ status, json }) => json.error?.code ?? status);
  };
  rig.backend.submitted.length = 0;
  isCertified = false;
  expect(await codes()).toEqual(['certificate_refused', 'certificate_refused']);
  isCertified = true;
  isMember = false;
  expect(await codes()).toEqual(['not_a_member', 'not_a_member']);
  expect(rig.backend.submitted).toEqual([]);
  isMember = true;
  expect(await codes()).toEqual([200, 'not_found']); // the backend has no service
  expect(rig.backend.submitted).toEqual([{ type: 'wakeService', name: 'web', near: null }]);
  expect((await call(rig, '/v1/services/web/directory', { token: null })).json).toEqual(DIRECTORY);
});
