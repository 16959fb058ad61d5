/** Users and role bindings on their way down a tree of three levels. */
import { beforeEach, expect, test } from 'vitest';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import {
  type DesiredMessage,
  desiredSchema,
  encodeMessage,
} from '../../model/messages/messages.ts';
import { encodeCommand } from '../state/commands.ts';
import { OrchestratorState } from '../state/state.ts';
import { putBinding, putRole, putToken, putUser, remove } from '../testing/access.ts';
import { TestOrchestrator } from '../testing/site.ts';
import { accessIndexOf } from './access-state.ts';

let root: TestOrchestrator;
let region: TestOrchestrator;
let munich: TestOrchestrator;
let sessions = 0;

/** Begins a session. Returns a function that delivers the parent's messages about users. */
function connect(parent: TestOrchestrator, name: string, child: TestOrchestrator) {
  const session = `s${++sessions}`;
  child.step({ type: 'uplinkOpened', session });
  const message = must(child.saidToParent.at(-1), 'a hello');
  parent.step({ type: 'childMessageReceived', child: name, message });
  let delivered = 0;
  return (): DesiredMessage[] => {
    const all = parent.saidToChildren.filter((sent) => sent.session === session && sent.access);
    const fresh = all.slice(delivered);
    delivered = all.length;
    for (const sent of fresh) {
      const parsed = desiredSchema.parse(JSON.parse(encodeMessage(sent)));
      child.step({ type: 'uplinkMessageReceived', message: parsed });
    }
    return fresh;
  };
}

const principalAt = ({ core }: TestOrchestrator, name: string, level: number) =>
  accessIndexOf(core.state).principalOf({ name, level });
const tokensAt = ({ core }: TestOrchestrator) => [...accessIndexOf(core.state).tokens.keys()];

beforeEach(() => {
  [root, region, munich] = [new TestOrchestrator(), new TestOrchestrator(), new TestOrchestrator()];
  root.cluster('region', ['a']);
  root.cluster('other', ['b']);
  region.cluster('munich', ['c']);
  for (const name of ['alice', 'bob']) {
    root.request(putUser(name));
    root.request(putToken(name, 'user', name));
  }
  root.request(putBinding('alice', 'developer', { users: ['alice'] }));
});

test('they reach each level, stay in its snapshot, and a revocation follows', () => {
  root.request(putToken('old', 'admin'));
  const links = [connect(root, 'region', region), connect(region, 'munich', munich)];
  for (const deliver of links) deliver();
  const { state } = munich.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect([...accessIndexOf(restored).tokens.keys()]).toEqual(['alice']);
  expect(principalAt(munich, 'alice', 2).grants).toMatchObject([{ namespaces: null, level: 2 }]);

  root.request({ type: 'revokeToken', id: 'alice' });
  for (const deliver of links)
    expect(deliver()).toMatchObject([
      { access: { all: false, set: [{ name: 'alice' }, { type: 'former' }] } },
    ]);
  expect(tokensAt(munich)).toEqual([]);
});

test('a cluster gets all users again only if it has missed a change', () => {
  connect(root, 'region', region)();
  const deliver = connect(root, 'region', region);
  root.request(putUser('unbound'));
  root.pass(1_000);
  expect(deliver()).toEqual([]);

  root.request(remove('User', 'alice')); // lost with the link
  expect(tokensAt(region)).toEqual(['alice']);
  connect(root, 'region', region)();
  expect(region.core.state.access.inherited.map(({ type }) => type)).toEqual(['former', 'former']);
});

test('an entry that commits after the next hello ends that session', () => {
  connect(root, 'region', region);
  const command = { type: 'parentAccess', session: 'old', all: true, set: [], unset: [] } as const;
  const data = encodeCommand({ atMs: 0, command: { ...command, set: [], unset: [] } });
  const input = { type: 'entryCommitted', index: 99, data, proposal: undefined } as const;
  expect(region.core.step(region.nowMs, input)).toContainEqual(
    expect.objectContaining({ type: 'restartUplink' }),
  );
});

test('access/binding-stays-below, access/relevant-bindings-only: a binding to a cluster holds there, and only leads through the levels above', () => {
  root.request(putBinding('bob', 'operator', { users: ['bob'], clusters: ['region/munich'] }));
  const other = new TestOrchestrator();
  connect(root, 'other', other)();
  connect(root, 'region', region)();
  connect(region, 'munich', munich)();
  expect(principalAt(root, 'bob', 0)).toMatchObject({ grants: [], clusters: ['region'] });
  expect(principalAt(region, 'bob', 1)).toMatchObject({ grants: [], clusters: ['munich'] });
  expect(principalAt(munich, 'bob', 2).grants).toHaveLength(1);
  expect(JSON.stringify(other.core.state)).not.toContain('bob');
});

test("access/binding-per-level: a site's own user and role of the same name are other ones", () => {
  root.request(putRole('own', ['logs.read']));
  root.request(putBinding('alice', 'own', { users: ['alice'] }));
  region.request(putUser('alice'));
  region.request(putRole('own', ['secrets.read']));
  region.request(putBinding('alice', 'own', { users: ['alice'] }));
  connect(root, 'region', region)();
  expect(principalAt(region, 'alice', 0).grants).toMatchObject([{ permissions: ['secrets.read'] }]);
  expect(principalAt(region, 'alice', 1).grants).toMatchObject([{ permissions: ['logs.read'] }]);
});

test('nodes get none', () => {
  root.saidToChildren.length = 0;
  root.node('n1');
  root.request(putToken('second', 'user', 'alice'));
  const receivers = root.saidToChildren
    .filter(({ access }) => access)
    .map(({ session }) => session);
  expect(receivers.map((session) => session.split('-')[0])).toEqual(['region', 'other']);
});

test('a removed cluster loses them', () => {
  const deliver = connect(root, 'region', region);
  root.request({ type: 'removeChild', child: 'region' });
  expect(deliver()).toHaveLength(2);
  expect(tokensAt(region)).toEqual([]);
});

test('many of them come in several messages', () => {
  const groups = Array.from({ length: limits.bindingNames }, (_, number) =>
    String(number).padEnd(limits.bindingNameLength, 'g'),
  );
  for (let number = 0; number < 45; number++)
    root.request(putBinding(`b${number}`, 'viewer', { groups }));
  const lengths = connect(root, 'region', region)().map((sent) => encodeMessage(sent).length);
  expect(lengths).toHaveLength(2);
  expect(Math.max(...lengths)).toBeLessThan(limits.desiredBatchLength + 1_000);
  expect(region.core.state.access.inherited).toHaveLength(47);
});

test('access/expiry-is-final: a cluster records an expiry itself, and its parent overrules it', () => {
  const isExpired = () => accessIndexOf(region.core.state).tokens.get('brief')?.isExpired;
  root.request({ ...putToken('brief', 'user', 'alice'), expiresAtMs: root.nowMs + 1_000 });
  connect(root, 'region', region)();
  region.pass(1_000);
  expect(isExpired()).toBe(true);

  region.setClock(0);
  const deliver = connect(root, 'region', region);
  deliver();
  expect(isExpired()).toBeUndefined();
  root.pass(1_000);
  deliver();
  expect(isExpired()).toBe(true);
});

test('an expiry that both ends have recorded is not sent again', () => {
  root.request({ ...putToken('brief', 'user', 'alice'), expiresAtMs: root.nowMs + 1_000 });
  connect(root, 'region', region)();
  for (const one of [root, region]) one.pass(1_000);
  expect(connect(root, 'region', region)()).toEqual([]);
});

test('access/ends-with-issuer: a token at a site follows its issuer above, also if offline', () => {
  const issue = (id: string, token: string, name: string) =>
    munich.request({
      ...putToken(id, 'admin'),
      by: { token, isAbove: true, users: [{ name, level: 2 }] },
    });
  const reconnect = () => {
    connect(root, 'region', region)();
    connect(region, 'munich', munich)();
    return [...munich.core.state.tokens.keys()].filter((id) => id !== 't');
  };
  issue('one', 'alice', 'alice');
  issue('two', 'long-gone', 'bob');
  munich.request({ ...putToken('three', 'viewer'), by: { token: 'one', users: [] } });
  root.request({ ...putToken('next', 'user', 'alice'), by: { token: 'alice', users: [] } });
  const by = { token: 'next', users: [] };
  root.request({ type: 'revokeToken', id: 'alice', isRotation: true, by });
  expect(reconnect()).toEqual(['one', 'two', 'three']);
  root.request({ type: 'revokeToken', id: 'next' });
  expect(reconnect()).toEqual(['two']);
  expect(issue('late', 'alice', 'alice')).toMatchObject({ error: { code: 'token_unknown' } });
  root.request(remove('User', 'bob'));
  expect(reconnect()).toEqual([]);
});

test('a cluster of the first protocol version gets no former issuers', () => {
  root.request({ type: 'revokeToken', id: 'bob' });
  const typesFor = (child: TestOrchestrator) =>
    connect(root, 'region', child)().flatMap(({ access }) => access?.set.map(({ type }) => type));
  expect(typesFor(new TestOrchestrator({ protocol: 1 }))).toEqual(['user', 'binding']);
  expect(typesFor(region)).toEqual(['user', 'binding', 'former']);
});
