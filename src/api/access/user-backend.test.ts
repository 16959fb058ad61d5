/** Attempts to get around the checks. all-routes.test.ts has the ordinary requests. */
import { createHash } from 'node:crypto';
import fastify from 'fastify';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { AccessIndex } from '../../core/access/access-index.ts';
import { writeFolder } from '../../core/model/spec/artifact.ts';
import { begin, call, EventReader, response } from '../testing/api-rig.ts';
import { blobOfSubject, blobPathOf, contentOf, manifestOf } from '../testing/route-cases.ts';
import { bindingOf, startTeams, type TeamRig, TO_SITE } from '../testing/team-rig.ts';
import { OTHER, OWN } from '../testing/try-routes.ts';
import { assertAccessIsNamed } from './authentication.ts';

let teams: TeamRig;
beforeAll(async () => {
  teams = await startTeams({ limits: { streamRightsMs: 10 } });
});
afterAll(() => teams.close());

const IN_SITE = '/v1/clusters/region/api/clusters/site/api';
const get = (path: string) => ({ method: 'GET', path });
const asDeveloper = (method: string, path: string, body?: unknown) =>
  teams.as('developer')({ method, path, body });

async function openWatch(path: string, token: string): Promise<EventReader> {
  const outgoing = begin(teams.root, path, { token });
  const reader = new EventReader(await response(outgoing.end()));
  await reader.until('synced');
  return reader;
}

test('a route without a permission does not start', () => {
  const app = fastify().addHook('onRoute', assertAccessIsNamed);
  expect(() => app.get('/v1/new', () => ({}))).toThrow('GET /v1/new names either its permission');
});

test('a refusal names the user, the permission and the namespace', async () => {
  const { json } = await call(teams.root, '/v1/services/db.team-b', { token: 'developer' });
  expect(json.error.message).toContain(
    'developer lacks the permission services.read in namespace team-b',
  );
});

test('one forbidden resource keeps all others of the request from being applied', async () => {
  const resources = [{ ...OWN, name: 'first' }, OTHER].map((one) => manifestOf('Config', one));
  expect((await asDeveloper('POST', '/v1/apply', { resources })).status).toBe(403);
  expect((await asDeveloper('GET', '/v1/configs/first.team-a')).status).toBe(404);
});

test('the status counts only what the user sees', async () => {
  const counted = async (token: string) =>
    (await call(teams.root, '/v1/status', { token })).json.services;
  expect(await Promise.all(['observer', 'developer', 'provider'].map(counted))).toEqual([2, 1, 0]);
});

test('the same idempotency key of two users names two requests', async () => {
  const put = (token: string, subject: typeof OWN) => {
    const body = manifestOf('Queue', { ...subject, name: 'keyed' });
    const options = { method: 'PUT', token, body, headers: { 'idempotency-key': 'k' } };
    return call(teams.root, `/v1/queues/${body.metadata.name}`, options);
  };
  await put('admin', OTHER);
  expect((await put('developer', OWN)).json).toEqual({ effect: 'created', name: 'keyed.team-a' });
});

test('the events of the system and of users are closed to each other (access/hide-unknown-events)', async () => {
  teams.root.backend.putEvent('is new', 'unknown/thing');
  const subjects = async (token: string) =>
    (await call(teams.root, '/v1/events', { token })).json.items.map(
      ({ subject }: { subject: string }) => subject,
    );
  expect(await subjects('provider')).toEqual(['node/node', 'node/node']);
  expect(await subjects('viewer')).toEqual(['service/tulip.team-a', 'instance/team-a_tulip-1']);
  expect(await subjects('admin')).toContain('unknown/thing');
});

describe('blobs (access/readable-blobs-only)', () => {
  const claim = { objects: [{ key: 'team-a:stolen', ...blobOfSubject(OTHER) }] };

  test('a hash is not enough to read or to name the file of another team', async () => {
    expect((await asDeveloper('PUT', blobPathOf(OTHER), '')).text).toBe('{"received":0}');
    const guess = 'x'.repeat(contentOf(OTHER).length);
    expect((await asDeveloper('PUT', blobPathOf(OTHER), guess)).text).toContain('artifact_damaged');
    expect((await asDeveloper('POST', '/v1/objects', claim)).text).toContain('artifact_missing');
    expect((await asDeveloper('GET', blobPathOf(OTHER))).text).toContain('artifact_missing');
  });

  test('nor is a folder that lists the hash', async () => {
    const list = writeFolder([{ path: 'stolen', ...blobOfSubject(OTHER) }]);
    const sha256 = createHash('sha256').update(list).digest('hex');
    await asDeveloper('PUT', `/v1/blobs/${sha256}?bytes=${list.length}&from=0`, list);
    const spec = { sha256, bytes: list.length, folder: true };
    const body = { ...manifestOf('Artifact', OWN), spec };
    const { text } = await asDeveloper('PUT', '/v1/artifacts/tulip.team-a', body);
    expect(text).toContain(blobOfSubject(OTHER).sha256);
    expect(text).toContain('artifact_missing');
  });

  test('a user who sends the same bytes can name them', async () => {
    const send = teams.as('operator');
    const [path, text] = [blobPathOf(OTHER), contentOf(OTHER)];
    await send({ method: 'PUT', path, body: text.slice(0, 5) });
    await send({ method: 'PUT', path: path.replace('from=0', 'from=5'), body: text.slice(5) });
    expect((await send({ method: 'POST', path: '/v1/objects', body: claim })).status).toBe(200);
  });

  test('uploads without a name are limited by the disk quota, until they get one', async () => {
    const setQuota = (quota: object) =>
      teams.as('admin')({
        method: 'PUT',
        path: `/v1/namespaces/${OWN.namespace}`,
        body: {
          apiVersion: 'tendril/v1',
          kind: 'Namespace',
          metadata: { name: OWN.namespace },
          spec: { quota },
        },
      });
    const begin = async (digit: string, bytes: number) =>
      (await asDeveloper('PUT', `/v1/blobs/${digit.repeat(64)}?bytes=${bytes}&from=0`, 'x')).text;
    expect((await setQuota({ disk: '1Mi' })).status).toBe(200);
    const sha256 = createHash('sha256').update('named').digest('hex');
    await asDeveloper('PUT', `/v1/blobs/${sha256}?bytes=5&from=0`, 'named');
    expect(await begin('1', 6 * 2 ** 20 - 4096)).toBe('{"received":1}');
    expect(await begin('2', 2)).toContain('quota_exceeded');
    const objects = [{ key: 'team-a:named', sha256, bytes: 5 }];
    expect((await asDeveloper('POST', '/v1/objects', { objects })).status).toBe(200);
    expect(await begin('2', 2)).toBe('{"received":1}');
    await setQuota({});
    expect(await begin('3', 2 ** 30)).toBe('{"received":1}');
  });
});

describe('requests that go down', () => {
  test('each level uses its own copy of the bindings (access/local-grants)', async () => {
    const { backend } = teams.site;
    const { access } = backend;
    backend.access = new AccessIndex([]);
    const { status, text } = await teams.as('admin', TO_SITE)(get('/v1/services'));
    backend.access = access;
    expect(status).toBe(403);
    expect(text).toContain('admin of the parent of the parent lacks');
  });

  test('a binding to a cluster leads to it, and gives nothing on the way', async () => {
    const statusAt = async (through: readonly string[]) =>
      (await teams.as('visitor', through)(get('/v1/services'))).status;
    expect(await Promise.all([[], ['region'], TO_SITE].map(statusAt))).toEqual([403, 403, 200]);
    const { json } = await call(teams.root, '/v1/nodes?recursive=true', { token: 'visitor' });
    expect(json.items).toMatchObject([{ name: 'region/site/node' }]);
    const cordon = { token: 'visitor', body: { cordoned: true } };
    expect((await call(teams.root, '/v1/clusters/region/cordon', cordon)).status).toBe(403);
  });

  test("a site's own user does not see the parent's namespace of the same name (access/no-upward-grant)", async () => {
    teams.site.backend.putInstance('team-a_upper-1.1', 'parent:upper.team-a', 'team-a_upper-1');
    const list = get('/v1/instances');
    expect((await teams.as('local', [], teams.site)(list)).text).not.toContain('upper');
    expect((await teams.as('developer', TO_SITE)(list)).text).toContain('upper');
  });

  test.each(['/v1', IN_SITE])('headers that name another user have no effect at %s', async (at) => {
    const user = encodeURIComponent(JSON.stringify({ name: 'admin', level: 0 }));
    const headers = { 'tendril-user': user, 'tendril-role': 'admin', connection: 'tendril-user' };
    const { json } = await call(teams.root, `${at}/whoami`, { token: 'viewer', headers });
    expect(json.roles).toMatchObject([{ role: 'viewer', namespaces: ['team-a'] }]);
  });

  test.each([
    'services/tulip.team-a/../walnut.team-b',
    'services/tulip.team-a%2F..%2Fwalnut.team-b',
    'services/walnut%2Eteam-b',
    'services/walnut.team-b.team-a',
    'services/walnut.team-b%00.team-a',
    'services/parent:walnut.team-b',
    '../v1/services/walnut.team-b',
    '%2e%2e/v1/services/walnut.team-b',
    'instances/team-a_team-b_walnut-1/logs',
    'instances/team-a_x.1/logs?node=../team-b_walnut-1',
    'objects/team-a:team-b:walnut',
    'clusters/node/api/instances/team-b_walnut-1/logs',
  ])('the path %s gets nowhere', async (path) => {
    const { status } = await call(teams.root, `${IN_SITE}/${path}`, { token: 'developer' });
    expect([400, 403, 404]).toContain(status);
  });

  test('a body cannot become a request of the parent', async () => {
    const body = 'DELETE /v1/clusters/site HTTP/1.1\r\nHost: region\r\n\r\n';
    const headers = { 'transfer-encoding': 'chunked' };
    const options = { method: 'DELETE', token: 'viewer', headers, body };
    const { json } = await call(teams.root, '/v1/clusters/region/api/tokens/abcd', options);
    // The region has read the text as the body.
    expect(json.error.code).toBe('invalid_request');
    expect(teams.region.backend.child('site')).not.toBeNull();
  });
});

describe('streams', () => {
  test('a watch sends no change of another team', async () => {
    const reader = await openWatch('/v1/watch?kind=instance,event', 'viewer');
    teams.root.backend.putInstance('team-b_walnut-2', 'walnut.team-b');
    teams.root.backend.putEvent('placed', 'instance/team-b_walnut-2');
    teams.root.backend.putInstance('team-a_tulip-2', 'tulip.team-a');
    expect(await reader.next()).toMatchObject({ data: { name: 'team-a_tulip-2' } });
  });

  test('end when the token is revoked', async () => {
    const reader = await openWatch('/v1/watch', 'operator');
    teams.root.backend.principals.delete('operator');
    expect(await reader.next()).toBeNull();
  });

  test('end when the user loses a permission, also two levels below', async () => {
    const reader = await openWatch(`${IN_SITE}/watch`, 'developer');
    const scope = { level: 2, namespaces: [OWN.namespace] };
    teams.site.backend.access = new AccessIndex([bindingOf('developer', 'viewer', scope)]);
    expect(await reader.next()).toBeNull();
  });
});
