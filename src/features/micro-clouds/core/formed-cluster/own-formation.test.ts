/** How a formed cluster follows the formation and the revocations of its home. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../../core/base/limits/limits.ts';
import { keyIdOf } from '../../../../core/model/messages/membership.ts';
import type { SentAssignment } from '../../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../../core/model/spec/service.ts';
import { addRevocation } from '../../../../core/orchestrator/access/revocations.ts';
import { TestOrchestrator, web } from '../../../../core/orchestrator/testing/site.ts';
import { dataRecord } from '../../../../data/core/testing.ts';
import type { Formation } from '../formation.ts';
import { formationOf, keyOf } from '../testing.ts';

const KEY = 'f'.repeat(64);

/** A formed cluster hears from its home. */
function receive(
  site: TestOrchestrator,
  formation: Formation,
  set: SentAssignment[] = [],
  revocations: string[] = [],
): void {
  site.step({ type: 'uplinkOpened', session: 'up' });
  const message = { type: 'desired', session: 'up', epoch: 'p', from: 0, to: 1 } as const;
  site.step({
    type: 'uplinkMessageReceived',
    message: {
      ...message,
      more: false,
      set,
      unset: [],
      heartbeatMs: 1_000,
      formation,
      revocations,
    },
  });
}

test('a formed cluster admits a member that has joined its home with a new key', () => {
  const { members, ...formation } = formationOf(2, ['a', 'b']);
  const site = new TestOrchestrator({ formation: formationOf(1, ['a', 'b']) });
  site.node('a');
  site.node('b');
  const renewed = members.map((member) =>
    member.name === 'b' ? { ...member, isVoter: false, publicKeyFingerprint: KEY } : member,
  );
  receive(site, { ...formation, members: renewed });
  site.pass(1_000, 'a');
  const joining = { type: 'registerChild', kind: 'node', name: 'b' } as const;
  const admission = { publicKeyFingerprint: KEY, tokenId: '', secretHash: '' };
  expect(site.request({ ...joining, ...admission })).toMatchObject({ ok: true });
});

test('a formed cluster forgets a member that has joined, but could never connect', () => {
  const site = new TestOrchestrator({ formation: formationOf(1, ['a', 'b']) });
  site.node('a');
  const joining = { type: 'registerChild', kind: 'node', name: 'b' } as const;
  site.request({ ...joining, publicKeyFingerprint: 'b', tokenId: 't', secretHash: 'h' });
  receive(site, formationOf(2, ['a']));
  expect([...site.core.state.children.keys()]).toEqual(['a', 'b']);
  site.pass(70_000, 'a');
  expect([...site.core.state.children.keys()]).toEqual(['a']);
});

describe('a member of a formed cluster (admission/members-need-no-token)', () => {
  const key = { publicKeyFingerprint: keyOf('b') };
  const request = {
    type: 'registerChild',
    kind: 'node',
    name: 'b',
    tokenId: '',
    secretHash: '',
  } as const;
  const join = (site: TestOrchestrator) => site.request({ ...request, ...key });
  const refusal = { error: { code: 'token_unknown' } };

  function withWorker(number: number): Formation {
    const { members, ...formation } = formationOf(number, ['a', 'b']);
    return { ...formation, members: members.map((one) => ({ ...one, isVoter: one.name === 'a' })) };
  }

  function startCluster(hasJoined = true): TestOrchestrator {
    const site = new TestOrchestrator({ formation: withWorker(1) });
    site.node('a');
    if (hasJoined) expect(join(site)).toMatchObject({ ok: true });
    return site;
  }

  test('stays out once it is removed there, however many revocations follow', () => {
    const site = startCluster();
    site.request({ type: 'removeChild', child: 'b' });
    for (let id = 0; id < 2 * limits.revocations; id += 1)
      addRevocation(site.core.state, `${id}`.padStart(16, 'a'));
    receive(site, withWorker(2));
    expect(join(site)).toMatchObject(refusal);
  });

  test.each([true, false])('stays out once its home has removed it (joined: %s)', (hasJoined) => {
    const site = startCluster(hasJoined);
    const { children, volumes } = site.core.state;
    volumes.add(dataRecord('db/data', 'b'));
    receive(site, withWorker(1), [], [keyIdOf(key)]);
    site.pass(2_000, 'a');
    expect([children.has('b'), volumes.hasAnyAt('b')]).toEqual([false, true]);
    receive(site, withWorker(1)); // newer revocations have displaced the key at the home
    expect(join(site)).toMatchObject(refusal);
  });

  test('stays out if a rollback names its key again', () => {
    const site = startCluster();
    receive(site, withWorker(1), [], [keyIdOf(key)]);
    site.pass(2_000, 'a');
    receive(site, formationOf(2, ['a']));
    for (let id = 0; id < 2 * limits.revocations; id += 1) addRevocation(site.core.state, `u${id}`);
    receive(site, withWorker(3));
    expect(join(site)).toMatchObject(refusal);
  });

  test('can return after it has left for the pool', () => {
    const site = startCluster();
    receive(site, formationOf(2, ['a']));
    site.pass(70_000, 'a');
    expect(site.core.state.children.has('b')).toBe(false);
    receive(site, withWorker(3));
    site.pass(1_000, 'a');
    expect(join(site)).toMatchObject({ ok: true });
  });
});

const container = (image: string) => ({ runtime: 'container', image, replicas: 1 });
const volume = { id: 'a'.repeat(16), state: 'present' } as const;

/** `web` runs on `a`, and then the home closes the cluster. */
function closedCluster(owner: string, { hasVolume = false, hasRun = true } = {}): TestOrchestrator {
  const site = new TestOrchestrator({ formation: formationOf(1, ['a', 'b']) });
  site.runtimes = ['container'];
  site.node('a');
  const spec = serviceSpecSchema.parse(container('web:1'));
  const set = owner === 'parent' ? [{ id: 'web-1', service: 'web', spec }] : [];
  if (owner === 'parent') site.fromParent(...set);
  else site.request(web(container('web:1')));
  const name = `${owner === 'parent' ? 'web.1' : 'web'}/image-volumes`;
  if (hasVolume) site.report('a', [], [], { volumes: [{ ...volume, name }] });
  if (hasRun) site.converge('a');
  site.pass(60_000, 'a');
  site.node('b');
  receive(site, formationOf(2, ['a', 'b'], { closed: 'all' }), set);
  expect(site.on('a')).toHaveLength(1);
  return site;
}

describe.each(['user', 'parent'])('a closed cluster without its home, for a %s', (owner) => {
  test('replaces a container that has run there without data', () => {
    const site = closedCluster(owner);
    site.pass(30_000, 'b');
    expect(site.on('b')).toHaveLength(1);
  });

  test('does not replace one that has never run (topology/closed-before-release)', () => {
    const site = closedCluster(owner, { hasRun: false });
    site.pass(30_000, 'b');
    expect(site.on('b')).toEqual([]);
  });

  test('does not replace one with a VOLUME, even after its data was given up', () => {
    const site = closedCluster(owner, { hasVolume: true });
    site.pass(30_000, 'b');
    const { volumes } = site.core.state;
    expect(volumes.size).toBe(1);
    for (const set of volumes.all()) volumes.remove(set);
    site.request({ type: 'removeChild', child: 'a' });
    site.pass(30_000, 'b');
    expect([site.core.state.children.has('a'), site.on('b')]).toEqual([false, []]);
  });
});

test('a closed cluster names the members with a container that has yet to start', () => {
  const startingAt = ({ saidToParent }: TestOrchestrator) =>
    saidToParent.flatMap((one) => ('formation' in one && one.formation) || []).at(-1)?.starting;
  const site = closedCluster('user', { hasRun: false });
  site.pass(2_000, 'a', 'b');
  expect(startingAt(site)).toEqual(['a']);
  site.converge('a');
  site.pass(2_000, 'a', 'b');
  expect(startingAt(site)).toBeUndefined();
});

test('a closed cluster starts no other image', () => {
  const site = closedCluster('user');
  const before = site.on('a');
  site.request(web(container('web:2')));
  site.pass(5_000, 'a', 'b');
  expect([site.on('a'), site.on('b')]).toEqual([before, []]);
});
