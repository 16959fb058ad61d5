/** The scheduler and the rules of Git sources, with a real core in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { namespaceKind } from '../../../core/kinds/namespace/kind.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import { refuseEscalation } from '../../../core/orchestrator/access/escalation.ts';
import {
  putBinding,
  putRole,
  putToken,
  putUser,
} from '../../../core/orchestrator/testing/access.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { bindToToken } from '../core/authority.ts';
import { gitSourceKind } from '../core/kind.ts';
import { gitLimits } from '../core/limits.ts';
import { gitSourceSchema } from '../core/schema.ts';
import { findSource, type SyncOutcome } from '../core/state.ts';
import { GitRemote } from './git-remote.ts';
import { type SyncOrder, SyncScheduler } from './sync-scheduler.ts';

function putSource(fields: object = {}, name = 'shop') {
  const written = { repository: 'https://git.example/shop', user: 'ada', ...fields };
  return gitSourceKind.applyRequest({
    name,
    labels: {},
    spec: gitSourceSchema.shape.spec.parse(written),
  });
}

class Leader extends TestOrchestrator {
  readonly orders: SyncOrder[] = [];
  readonly timers = new VirtualClock();
  readonly scheduler: SyncScheduler;
  recorded = 0;
  isLeading = true;

  constructor(sync: (order: SyncOrder) => Promise<SyncOutcome | null>) {
    super();
    this.request(putUser('ada'));
    this.request(putSource());
    this.scheduler = new SyncScheduler({
      clock: this.timers,
      state: this.core.state,
      claimLead: () => this.isLeading,
      sync: (order) => {
        this.orders.push(order);
        return sync(order);
      },
      record: async (request) => {
        this.recorded += 1;
        return must(this.request(request), 'a result');
      },
    });
    this.scheduler.wake();
  }

  addTeam(name: string, user: string, sources: number): void {
    const manifest = { apiVersion: 'tendril/v1', kind: 'Namespace', metadata: { name }, spec: {} };
    const { spec } = namespaceKind.schema.parse(manifest);
    this.request(namespaceKind.applyRequest({ name, labels: {}, spec }));
    this.request(putUser(user));
    for (let at = 0; at < sources; at += 1)
      expect(this.request(putSource({ user }, `s${at}.${name}`))).toMatchObject({ ok: true });
  }

  async wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await new Promise(setImmediate);
      this.timers.advance(1_000);
    }
  }
}

test('git/idle-polls-write-nothing, and a lasting outage raises an alert', async () => {
  let failures = 0;
  const leader = new Leader(async () =>
    failures ? { problem: { reason: `no response after ${failures++} ms` } } : {},
  );
  await leader.wait(290);
  expect([leader.orders.length, leader.recorded]).toEqual([5, 0]);
  failures = 1;
  await leader.wait(600);
  expect(leader.recorded).toBe(1);
  const { state } = leader.core;
  const alerts = () => state.queries.flatMap((feature) => feature.activeAlerts?.(state) ?? []);
  leader.pass(60_000);
  expect(alerts()).toEqual([]);
  leader.pass(90_000);
  expect(alerts()).toMatchObject([{ type: 'GitSyncFailed', name: 'shop' }]);
});

test('a flood of webhooks polls once a second, and fetches a failed commit with back-off', async () => {
  const problem = { reason: 'too large', commitId: 'a' };
  const leader = new Leader(async ({ skippedCommitId }) => (skippedCommitId ? null : { problem }));
  for (let second = 0; second < 100; second += 1) {
    for (let count = 0; count < 50; count += 1)
      leader.scheduler.pollSoon(must(findSource(leader.core.state, 'shop'), 'a source'));
    await leader.wait(1);
  }
  expect(leader.orders).toHaveLength(101);
  expect(leader.orders.filter(({ skippedCommitId }) => !skippedCommitId)).toHaveLength(4);
});

test('a namespace has two syncs at once, which end with their source or the leadership', async () => {
  const leader = new Leader(() => new Promise(() => undefined));
  for (const name of ['two', 'three']) leader.request(putSource({}, name));
  leader.request(putSource({ suspend: true }));
  const aborted = () => leader.orders.map(({ signal }) => signal.aborted);
  await leader.wait(1);
  expect(aborted()).toEqual([true, false]);
  leader.isLeading = false;
  await leader.wait(1);
  expect(aborted()).toEqual([true, true]);
});

test('a user has two syncs at once, and namespaces take turns', async () => {
  const finish: ((outcome: SyncOutcome) => void)[] = [];
  const leader = new Leader(() => new Promise((resolve) => finish.push(resolve)));
  for (const [name, user] of Object.entries({ a: 'ada', b: 'eve', c: 'bob' })) {
    leader.addTeam(name, user, name === 'c' ? 0 : 5);
    await leader.wait(1);
  }
  leader.request(putSource({ user: 'bob' }, 'urgent.c'));
  finish[1]?.({});
  await leader.wait(1);
  const names = leader.orders.map(({ source }) => source.name);
  expect(names).toEqual(['shop', 's0.a', 's0.b', 's1.b', 'urgent.c']);
});

test('one namespace cannot take all sources', () => {
  const root = new Leader(async () => ({}));
  root.addTeam('a', 'ada', gitLimits.gitSourcesPerNamespace);
  expect(root.request(putSource({}, 'more.a'))).toMatchObject({ error: { code: 'limit_reached' } });
  for (const name of ['s0.a', 'more'])
    expect(root.request(putSource({ ref: 'next' }, name))).toMatchObject({ ok: true });
});

test('a server with a new commit for each poll is polled less often', async () => {
  let count = 0;
  const leader = new Leader(async () => ({ problem: { reason: 'bad', commitId: `${count++}` } }));
  leader.request(putSource({ interval: '1s' }));
  await leader.wait(200);
  const before = count;
  await leader.wait(100);
  expect(count - before).toBeGreaterThanOrEqual(9);
  expect(count - before).toBeLessThanOrEqual(11);
});

test('git/ends-with-token', () => {
  const root = new Leader(async () => ({}));
  const expiresAtMs = Date.UTC(2100, 0);
  root.request(putUser('boss'));
  root.request(putBinding('boss', 'admin', { users: ['boss'] }));
  const view = (nowMs = expiresAtMs - 1) =>
    gitSourceKind.view('shop', root.core.viewContext(nowMs));
  const apply = (name: string, id: string, fields: object = { ref: 'mine' }) => {
    root.request({ ...putToken(id, 'user', name), expiresAtMs });
    const user = accessIndexOf(root.core.state).principalOf({ name, level: 0 });
    root.request(bindToToken({ ...user, token: { id, expiresAtMs } }, putSource(fields)));
    return view();
  };
  expect(apply('ada', 'unchanged', {})).toMatchObject({ token: undefined });
  expect(apply('ada', 'one')).toMatchObject({
    state: 'pending',
    token: { id: 'one', expiresAtMs },
  });
  expect(view(expiresAtMs)?.reason).toContain('token one that applied this source has expired');
  root.request({ type: 'revokeToken', id: 'one' });
  expect(view()).toMatchObject({ state: 'failed', reason: expect.stringContaining('revoked') });
  expect(apply('ada', 'two')).toMatchObject({ state: 'pending', token: { id: 'two' } });
  apply('boss', 'three');
  expect(view(expiresAtMs)).toMatchObject({ state: 'pending', token: undefined });
});

test('TENDRIL_GIT_HOSTS limits hosts and ports', () => {
  vi.stubEnv('TENDRIL_GIT_HOSTS', 'git.example:443,git.example:22');
  onTestFinished(() => void vi.unstubAllEnvs());
  const create = (repository: string) =>
    new GitRemote(
      gitSourceSchema.shape.spec.parse({
        repository,
        user: 'ada',
        credentials: 'login',
        knownHosts: '',
      }),
      { repository, password: 'a', sshKey: 'b' },
    );
  for (const url of ['https://git.example/a', 'git@git.example:80/a']) create(url);
  for (const url of ['https://[::1]/a', 'ssh://git@git.example:80/a', 'git.example@other:a'])
    expect(() => create(url)).toThrow('TENDRIL_GIT_HOSTS');
});

test('git/no-borrowed-rights', () => {
  const root = new Leader(async () => ({}));
  const { state } = root.core;
  root.request(putRole('clerk', ['services.write', 'users.write']));
  for (const [name, role] of Object.entries({ ada: 'admin', bob: 'developer', eve: 'clerk' })) {
    root.request(putUser(name));
    root.request(putBinding(name, role, { users: [name] }));
  }
  const refusal = (name: string, fields: object) =>
    refuseEscalation(state, accessIndexOf(state).principalOf({ name, level: 0 }), putSource(fields))
      ?.what;
  expect(refusal('ada', { user: 'bob' })).toBeUndefined();
  expect(refusal('bob', { user: 'bob' })).toBeUndefined();
  expect(refusal('bob', { suspend: true })).toBeUndefined();
  expect(refusal('bob', {})).toContain('users.write');
  expect(refusal('bob', { suspend: true, ref: 'mine' })).toContain('users.write');
  expect(refusal('eve', { ref: 'mine' })).toContain('permissions that ada has');
  expect(refusal('eve', { user: 'eve', credentials: 'login' })).toContain('secrets.read');
});

test.each([
  ...[
    '/srv/shop',
    'file:///srv/shop',
    'ext::sh -c id',
    'http://host/shop',
    'https://ada:password@host/shop',
    'ssh://git@-oProxyCommand=id/shop',
    'git@host:-shop',
  ].map((repository) => ({ repository })),
  { ref: '--upload-pack=id' },
  { ref: 'main:other' },
  { path: '../shop' },
  { files: ['-'] },
  { knownHosts: undefined },
])('%j is refused', (fields) => {
  const valid = { repository: 'git@host:team/shop.git', credentials: 'login', knownHosts: 'key' };
  putSource(valid);
  expect(() => putSource({ ...valid, ...fields })).toThrow(Object.keys(fields).join());
});
