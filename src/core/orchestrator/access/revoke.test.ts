/** Revocations in the state machine, against a model that never forgets a token. */
import { beforeEach, describe, expect, test } from 'vitest';
import { principalOfRole } from '../../access/principal.ts';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import { chance, Prng, pick } from '../../base/prng.ts';
import type { Issuer } from '../../model/messages/membership.ts';
import type { ClientRequest, RevocationRequest } from '../../model/requests.ts';
import type { TokenRole } from '../../model/token.ts';
import { checkToken } from '../children/admission.ts';
import { apply } from '../state/apply.ts';
import { OrchestratorState } from '../state/state.ts';
import { putBinding, putToken, putUser, remove } from '../testing/access.ts';
import { INIT } from '../testing/site.ts';
import { accessIndexOf } from './access-state.ts';
import { refuseEscalation } from './escalation.ts';
import { issuerOf } from './lineage.ts';
import { previewRevocation } from './revoke.ts';

let state: OrchestratorState;
let nowMs: number;

const send = (request: ClientRequest) =>
  must(apply(state, { command: { type: 'request', request }, atMs: nowMs }).answer, 'an answer');
const accept = (...requests: ClientRequest[]) => {
  for (const request of requests) expect(send(request)).toMatchObject({ ok: true });
};
const works = (id: string) => checkToken(state.tokens.get(id), `hash-${id}`, nowMs).ok;
const ids = () => [...state.tokens.keys()].sort();

function by(token: string): Issuer {
  const name = state.tokens.get(token)?.user;
  return { token, users: name === undefined ? [] : [{ name, level: 0 }] };
}

function addAdministrator(name: string): void {
  accept(putUser(name), putBinding(name, 'admin', { users: [name] }));
}

function start(): void {
  state = new OrchestratorState(INIT.hash);
  nowMs = 1_000;
  apply(state, { command: { type: 'initialise', epoch: 'e', name: 'root' }, atMs: nowMs });
  accept(putToken('first', 'admin'));
  for (const name of ['ann', 'bob']) addAdministrator(name);
}
beforeEach(start);

const issue = (sender: string, id: string, role: TokenRole, user?: string) =>
  accept({ ...putToken(id, role, user), by: by(sender) });
const revoke = (sender: string, id: string, more: Partial<RevocationRequest> = {}) =>
  send({ ...more, type: 'revokeToken', id, by: by(sender) });

interface ModelToken {
  readonly id: string;
  readonly role: TokenRole;
  readonly user: string | undefined;
  readonly expiresAtMs: number | null;
  parent: ModelToken | undefined;
  users: string[];
  isRevoked: boolean;
  isUsedUp?: true;
}

class Model {
  readonly tokens: ModelToken[] = [];
  readonly seen = new Set<string>();
  readonly #random: Prng;

  constructor(seed: number) {
    this.#random = new Prng(seed);
    const first = { id: 'first', role: 'admin', user: undefined, expiresAtMs: null } as const;
    this.tokens.push({ ...first, parent: undefined, users: [], isRevoked: false });
  }

  isValid = ({ expiresAtMs, isRevoked }: ModelToken) =>
    !isRevoked && nowMs < (expiresAtMs ?? Infinity);

  step(): void {
    const random = this.#random;
    const senders = this.tokens.filter((one) => this.isValid(one) && one.role !== 'worker');
    const sender = pick(random, senders);
    const roll = random.next();
    if (roll < 0.68) {
      const role = pick(random, ['user', 'user', 'user', 'user', 'admin', 'worker'] as const);
      const user = role === 'user' ? pick(random, ['ann', 'ann', 'ann', 'bob']) : undefined;
      this.#issue(sender, role, user, chance(random, 0.8) ? nowMs + 300 : null);
    } else if (roll < 0.8) nowMs += 100;
    else if (roll < 0.88) this.#join();
    else if (roll < 0.9)
      state = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
    else if (roll < 0.93) this.#rotate(sender);
    else if (roll < 0.99) {
      const listed = this.tokens.filter(({ id }) => state.tokens.has(id));
      this.#revoke(sender, pick(random, listed));
    } else this.#revoke(sender, pick(random, ['ann', 'bob']));
  }

  #issue(
    parent: ModelToken,
    role: TokenRole,
    user: string | undefined,
    expiresAtMs: number | null,
  ) {
    const id = `t${this.tokens.length}`;
    const { size } = state.tokens;
    const terms = { expiresAtMs, uses: role === 'worker' ? 1 : null, by: by(parent.id) };
    if (!send({ ...putToken(id, role, user), ...terms }).ok) return undefined;
    if (state.tokens.size === size) this.seen.add('pruned');
    const users = parent.user ? [parent.user] : [];
    this.tokens.push({ id, role, user, expiresAtMs, parent, users, isRevoked: false });
    return this.tokens.at(-1);
  }

  #join(): void {
    const token = this.tokens.findLast((one) => one.role === 'worker');
    if (!token) return;
    const name = `n${state.children.size}`;
    const secret = { tokenId: token.id, secretHash: `hash-${token.id}` };
    const node = { name, kind: 'node', publicKeyFingerprint: name } as const;
    const { ok } = send({ type: 'registerChild', ...node, ...secret });
    expect(ok).toBe(this.isValid(token) && !token.isUsedUp);
    if (ok) token.isUsedUp = true;
  }

  #rotate(old: ModelToken): void {
    const successor = this.#issue(old, old.role, old.user, old.expiresAtMs);
    if (!successor) return;
    expect(revoke(successor.id, old.id, { isRotation: true })).toMatchObject({ ok: true });
    for (const token of this.tokens) if (token.parent === old) token.parent = successor;
    successor.parent = old.parent;
    successor.users.push(...old.users);
    old.isRevoked = true;
    this.seen.add('rotated');
  }

  #revoke(sender: ModelToken, subject: ModelToken | string): void {
    const ends = (token: ModelToken | undefined): boolean =>
      token !== undefined &&
      (token === subject ||
        [token.user, ...token.users].some((user) => user === subject) ||
        ends(token.parent));
    const candidates = this.tokens.filter(
      (one) => one !== sender && this.isValid(one) && ends(one),
    );
    const kept = candidates.filter(() => chance(this.#random, 0.1));
    const to = kept.length > 0 && chance(this.#random, 0.5) ? 'bob' : undefined;
    const terms = { by: by(sender.id), keep: kept.map(({ id }) => id), to };
    const request: RevocationRequest =
      typeof subject === 'string'
        ? { type: 'revokeUser', name: subject, ...terms }
        : { type: 'revokeToken', id: subject.id, ...terms };
    const members = JSON.stringify([...state.children]);
    const preview = previewRevocation(state, request, nowMs);
    const changes = apply(state, { command: { type: 'request', request }, atMs: nowMs });
    expect(changes.answer).toEqual(preview);
    expect(JSON.stringify([...state.children])).toBe(members);
    expect([...changes.changedChildren, ...changes.reassignedChildren]).toEqual([]);
    expect(state.revocations.filter((id) => !/^(t\d+|first)$/.test(id))).toEqual([]);
    if (!preview.ok) {
      if (kept.length === 0) expect(preview.error.code).toBe('last_administrator');
      return;
    }
    if (preview.value.revocation?.members.length) this.seen.add('member listed');
    if (sender !== subject && sender.user !== subject && ends(sender)) {
      for (; sender.parent && ends(sender.parent); sender.parent = sender.parent.parent)
        sender.users.push(...sender.parent.users);
      sender.users = sender.users.filter((user) => user !== subject);
      this.seen.add('spared');
    }
    for (const token of kept) {
      token.parent = sender;
      token.users = [to, sender.user].flatMap((user) => user ?? []);
      this.seen.add('handed over');
    }
    for (const token of this.tokens.filter(ends)) token.isRevoked = true;
    if (typeof subject === 'string') addAdministrator(subject);
  }
}

test('access/ends-with-issuer, access/members-outlive-tokens: random histories', () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 30; seed++) {
    start();
    const model = new Model(seed);
    const hasSender = () => model.tokens.some((one) => one.role !== 'worker' && model.isValid(one));
    for (let step = 0; step < 200 && hasSender(); step++) {
      model.step();
      const wrong = model.tokens.filter((token) => works(token.id) !== model.isValid(token));
      expect(
        wrong.map(({ id }) => id),
        `seed ${seed}, step ${step}`,
      ).toEqual([]);
    }
    for (const one of model.seen) seen.add(one);
  }
  expect([...seen].sort()).toEqual(['handed over', 'member listed', 'pruned', 'rotated', 'spared']);
});

describe('a thief', () => {
  beforeEach(() => issue('first', 'stolen', 'user', 'ann'));

  test('gains nothing by rotating the token', () => {
    issue('stolen', 'second', 'user', 'ann');
    revoke('second', 'stolen', { isRotation: true });
    issue('second', 'third', 'admin');
    revoke('third', 'second');
    const request = { type: 'revokeToken', id: 'stolen' } as const;
    expect(refuseEscalation(state, principalOfRole('v', 'viewer'), request)).not.toBeNull();
    expect(revoke('first', 'stolen')).toMatchObject({
      value: { revocation: { ended: [{ id: 'third' }] } },
    });
    expect(ids()).toEqual(['first']);
  });

  test('gains nothing by handing tokens to another user', () => {
    issue('stolen', 'middle', 'admin');
    issue('middle', 'hidden', 'admin');
    expect(revoke('stolen', 'middle', { keep: ['hidden'], to: 'bob' }).ok).toBe(true);
    revoke('first', 'stolen');
    expect(ids()).toEqual(['first']);
  });

  test('gets no token from a request that the revocation has overtaken', () => {
    const late = { ...putToken('late', 'admin'), by: by('stolen') };
    revoke('first', 'stolen');
    expect(send(late)).toMatchObject({ error: { code: 'token_unknown' } });
  });
});

test('access/no-escalation: a token goes only to someone who could have issued it', () => {
  accept(putUser('dev'), putBinding('dev', 'developer', { users: ['dev'] }));
  issue('first', 'own', 'user', 'dev');
  issue('own', 'strong', 'admin'); // as before a demotion
  const dev = accessIndexOf(state).principalOf({ name: 'dev', level: 0 });
  const request = { type: 'revokeToken', id: 'own' } as const;
  expect(refuseEscalation(state, dev, request)).toBeNull();
  expect(refuseEscalation(state, dev, { ...request, keep: ['strong'] })?.code).toBe('forbidden');
  expect(revoke('first', 'own', { keep: ['strong'], to: 'dev' })).toMatchObject({
    error: { code: 'forbidden' },
  });
});

test('access/keep-last-administrator counts the descendants', () => {
  issue('first', 'child', 'admin');
  expect(revoke('first', 'first')).toMatchObject({ error: { code: 'last_administrator' } });
  expect(revoke('child', 'first')).toMatchObject({
    value: { revocation: { kept: [{ id: 'child' }] } },
  });
  expect(ids()).toEqual(['child']);
});

test('the tokens of a login with OpenID Connect end with its name', () => {
  const identity = { name: 'oidc:ada@example.org', level: 0, groups: [] };
  const login = issuerOf(
    { name: identity.name, grants: [], identity },
    { name: '', token: 'sub:x' },
  );
  accept({ ...putToken('hers', 'viewer'), by: login });
  accept({ type: 'revokeUser', name: identity.name, by: by('first') });
  expect(ids()).toEqual(['first']);
});

test('a token without an issuer ends only by its own revocation', () => {
  accept(putToken('a', 'user', 'ann'), putToken('b', 'user', 'bob'), putToken('c', 'admin'));
  accept({ type: 'revokeToken', id: 'first' }, remove('User', 'ann'));
  expect(ids()).toEqual(['b', 'c']);
});

test('only the latest former issuers are remembered', () => {
  for (let number = 0; number <= limits.formerIssuers; number++) {
    issue('first', `t${number}`, 'admin');
    revoke('first', `t${number}`);
  }
  expect(state.formerIssuers).toHaveLength(limits.formerIssuers);
  expect(state.formerIssuers?.[0]?.name).toBe('t1');
});
