/** The membership of a child with an orchestrator whose replicas change. */

import { once } from 'node:events';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { createWebSocketStream, WebSocketServer } from 'ws';
import { TlsSite } from '../../test/rig/tls-site.ts';
import { until } from '../../test/rig/until.ts';
import { systemClock } from '../adapters/system-clock/clock.ts';
import { makeAuthority } from '../adapters/tls/authority.ts';
import { refuseUpgrade } from '../adapters/tls/secure-server.ts';
import { MachineLoop } from '../async/machine-loop.ts';
import { must } from '../core/base/assert.ts';
import { PLACEMENT_POLICIES } from '../core/model/spec/service.ts';
import { TestOrchestrator } from '../core/orchestrator/testing/site.ts';
import { silentLogger } from '../ports/logger.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { MemoryDisk } from '../sim/memory/disk.ts';
import { MemoryStore } from '../sim/memory/store.ts';
import { readParentUrls } from './documents.ts';
import {
  join,
  openMembership,
  type ParentInfo,
  type ParentMembership,
  readMemberKey,
  removeParentIdentity,
} from './membership.ts';
import { ParentConnection } from './orchestrator/parent-connection.ts';
import { ReplicaEvents } from './orchestrator/replica-events.ts';
import { joinParent } from './up/join.ts';
import { readProfile, writeProfile } from './up/profile.ts';
import { tokenProblem } from './up/update-profile.ts';

const DAY_MS = 86_400_000;
const PROFILE = {
  uid: '0'.repeat(16),
  name: 'n1',
  orchestrates: true,
  works: false,
  listen: '127.0.0.1:0',
  advertise: [],
  policy: PLACEMENT_POLICIES[0],
  labels: {},
};

let first: TlsSite;
let second: TlsSite;
let disk: MemoryDisk;
let store: MemoryStore;
let clock: VirtualClock;
let parent: ParentInfo;
let membership: ParentMembership;

const open = () =>
  openMembership(
    { store, clock, logger: silentLogger, loop: new MachineLoop({ clock, logger: silentLogger }) },
    { name: 'n1', parent, machine: PROFILE },
  );
const certificate = () => Buffer.from(disk.content.documents.get('member.pem') ?? []).toString();

beforeEach(async () => {
  const documents = await makeAuthority(Date.now());
  [first, second] = await Promise.all([TlsSite.open({ documents }), TlsSite.open({ documents })]);
  disk = new MemoryDisk(systemClock);
  store = new MemoryStore(disk);
  clock = new VirtualClock(Date.now());
  const request = {
    url: first.url,
    token: first.token(),
    name: 'n1',
    kind: 'node' as const,
    clock: systemClock,
  };
  parent = await join(store, request);
  // The replicas have one state.
  for (const [name, record] of first.children) second.children.set(name, record);
  membership = await open();
});
afterEach(async () => {
  membership.close();
  await Promise.all([first.close(), second.close()]);
});

it('stores the URLs of the replicas, and writes them only when they change', async () => {
  const before = disk.syncs;
  membership.openLink().onOrchestrators?.([second.url, first.url]);
  await until('they are written', async () => (await readParentUrls(store)).length === 2, 5_000);
  expect(await readParentUrls(store)).toEqual([first.url, second.url]);
  membership.openLink().onOrchestrators?.([first.url, second.url]);
  membership.openLink().onOrchestrators?.([second.url, first.url]);
  membership.openLink().onOrchestrators?.([second.url, 'https://third:7443', 'https://[no-host']);
  await until(
    'the third is written',
    async () => (await readParentUrls(store)).length === 3,
    5_000,
  );
  expect(disk.syncs - before).toBe(2);
  membership.close();
  membership = await open();
  expect(membership.parentUrl()).toBe(first.url);
});

it('a replica that never had the link learns the URLs from the log', async () => {
  const [leader, follower] = [new TestOrchestrator(), new TestOrchestrator()];
  const shared = leader.entries.length;
  await writeProfile(store, { ...PROFILE, parent });
  const events = new ReplicaEvents();
  const connection = new ParentConnection(
    {
      clock,
      logger: silentLogger,
      loop: new MachineLoop({ clock, logger: silentLogger }),
      store,
      identity: { caPem: membership.identity.caPem, cipher: null },
      core: follower.core,
      driver: { setParent: () => undefined, submit: () => expect.unreachable() },
      group: { leader: null, log: { wantLeadership: () => expect.unreachable() } },
      events,
      hooks: () => [],
    },
    { name: 'n1', machine: PROFILE },
  );
  await connection.start();
  onTestFinished(() => connection.stop());

  const empty = { epoch: 'p', from: 0, to: 0, more: false, set: [], unset: [], heartbeatMs: 1_000 };
  leader.step({ type: 'uplinkOpened', session: 'up' });
  for (const orchestrators of [
    [first.url, second.url],
    [second.url, first.url],
  ])
    leader.step({
      type: 'uplinkMessageReceived',
      message: { ...empty, type: 'desired', session: 'up', orchestrators },
    });
  expect(leader.entries.filter((entry) => entry.includes('parentUrls'))).toHaveLength(1);
  for (const [index, data] of leader.entries.entries())
    if (index >= shared)
      follower.step({ type: 'entryCommitted', index: index + 1, data, proposal: undefined });
  events.emit('stateChanged');
  await until('they are written', async () => (await readParentUrls(store)).length === 2, 5_000);
  await first.close();
  await expect(connection.request('GET', '/v1/ca')).resolves.toHaveProperty('caPem');
});

it('makes no requests while it is refused as a copy', async () => {
  first.server.onUpgrade('/mqtt', (_, socket) => refuseUpgrade(socket, 'identity_in_use'));
  const { uplink } = membership.openLink();
  await new Promise((closed) => uplink.open({ opened() {}, received() {}, closed }));
  await expect(membership.request('GET', '/v1/ca')).rejects.toThrow('another machine');
  expect(membership.endpoint).toThrow('another machine');
  await uplink.close();
  await expect(membership.request('GET', '/v1/ca')).resolves.toHaveProperty('caPem');
});

it('forgets the replicas of a former parent', async () => {
  membership.openLink().onOrchestrators?.([second.url, first.url]);
  await until('they are written', async () => (await readParentUrls(store)).length === 2, 5_000);
  const request = {
    url: second.url,
    token: second.token(),
    name: 'n1',
    kind: 'node' as const,
    clock: systemClock,
  };
  second.children.clear();
  await join(store, request);
  expect(await readParentUrls(store)).toEqual([]);
});

it('rejoins with a new key, unless it is still a member', async () => {
  const rejoinsWithSameKey = async (isRemoved: boolean, token = first.token()) => {
    const before = await readMemberKey(store);
    if (isRemoved) first.children.clear();
    const target = { url: first.url, token };
    await joinParent(
      { store, clock },
      { ...PROFILE, name: 'n1', orchestrates: false, parent: { ...parent, joinedWith: 'earlier' } },
      target,
    );
    return before === (await readMemberKey(store));
  };
  expect(await rejoinsWithSameKey(false)).toBe(true);
  const token = first.token();
  expect(await rejoinsWithSameKey(true, token)).toBe(false);
  // As after a power cut before the profile was stored.
  expect(await rejoinsWithSameKey(false, token)).toBe(true);
  // Release 0.1.0 has left this note at a site with several voters, which then kept its key.
  await store.write('member-key-shared', new TextEncoder().encode('yes'));
  expect(await rejoinsWithSameKey(true)).toBe(false);
});

it('does not join with its spent token after a power cut in the middle of a demotion', async () => {
  const target = { url: first.url, token: first.token() };
  first.children.clear();
  const fresh = { ...PROFILE, orchestrates: false, parent: null };
  await writeProfile(store, {
    ...fresh,
    parent: await joinParent({ store, clock }, fresh, target),
  });
  await removeParentIdentity(store);
  const profile = must(await readProfile(store), 'the profile');
  for (const token of [target.token, undefined])
    expect(await joinParent({ store, clock }, profile, { ...target, token })).toBeNull();
  const options = { directory: '', parent: target.url, token: first.token() };
  expect(tokenProblem(options, profile)).toContain('no effect on a learner');
});

it('accepts a new address without a token, if the same authority responds there', async () => {
  const profile = { ...PROFILE, parent };
  const moveTo = (url: string) => joinParent({ store, clock }, profile, { url, token: undefined });
  expect(await moveTo(second.url)).toEqual({ ...parent, url: second.url });
  expect(await moveTo('https://127.0.0.1:9')).toBe(parent);
  const foreign = await TlsSite.open();
  onTestFinished(() => foreign.close());
  await expect(moveTo(foreign.url)).rejects.toMatchObject({ code: 'conflict' });
});

it('renews its certificate at any replica that answers', async () => {
  membership.openLink().onOrchestrators?.([first.url, second.url]);
  const before = certificate();
  await first.close();
  clock.advance(75 * DAY_MS);
  await until('the certificate is a new one', () => certificate() !== before, 10_000);
});

it('dials a stream back to the replica that expects it', async () => {
  const asked: string[] = [];
  const sockets = new WebSocketServer({ noServer: true });
  first.server.onUpgrade('/v1/streams/', (request, socket) => {
    asked.push(`first ${request.url}`);
    refuseUpgrade(socket, 'not_leading');
  });
  second.server.onUpgrade('/v1/streams/', (request, socket, head) => {
    asked.push(`second ${request.url}`);
    sockets.handleUpgrade(request, socket, head, (webSocket) =>
      createWebSocketStream(webSocket)
        .on('error', () => undefined)
        .write('hello'),
    );
  });
  membership.openLink().onOrchestrators?.([first.url, second.url]);
  const stream = await membership.dialBack('abcdefghijklmnop');
  expect(String((await once(stream, 'data'))[0])).toBe('hello');
  expect(asked).toEqual([
    'first /v1/streams/abcdefghijklmnop',
    'second /v1/streams/abcdefghijklmnop',
  ]);
  stream.destroy();

  await second.close();
  await expect(membership.dialBack('abcdefghijklmnop')).rejects.toMatchObject({
    code: 'unreachable',
    message: expect.stringContaining(`127.0.0.1:${first.server.port}`),
  });
});
