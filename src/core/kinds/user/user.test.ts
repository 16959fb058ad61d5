/** Users, roles and role bindings at one orchestrator. */
import { beforeEach, describe, expect, test } from 'vitest';
import { ownerKeyOf } from '../../access/access-index.ts';
import { isAllowed, principalOfRole } from '../../access/principal.ts';
import { limits } from '../../base/limits/limits.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { accessIndexOf } from '../../orchestrator/access/access-state.ts';
import { refuseEscalation } from '../../orchestrator/access/escalation.ts';
import {
  putBinding,
  putRole,
  putToken,
  putUser,
  remove,
} from '../../orchestrator/testing/access.ts';
import { TestOrchestrator, web } from '../../orchestrator/testing/site.ts';
import { DEFAULT_NAMESPACE_SPEC } from '../namespace/schema.ts';

let site: TestOrchestrator;
const accept = (...requests: ClientRequest[]) => {
  for (const request of requests) expect(site.request(request)).toMatchObject({ ok: true });
};
const refusalOf = (request: ClientRequest) => {
  const answer = site.request(request);
  return answer?.ok === false ? `${answer.error.code}: ${answer.error.what}` : 'accepted';
};
const principalOf = (name: string, groups?: string[]) =>
  accessIndexOf(site.core.state).principalOf({ name, level: 0, groups });
const SHOP = { namespace: 'shop', level: 0 };

beforeEach(() => {
  site = new TestOrchestrator();
  const spec = DEFAULT_NAMESPACE_SPEC;
  accept({ type: 'applyResource', kind: 'Namespace', name: 'shop', labels: {}, spec });
  accept(putUser('alice'), putUser('bob'));
});

describe('a role binding', () => {
  test('gives the present permissions of its role, in its namespaces', () => {
    accept(putRole('reader', ['logs.read']));
    accept(putBinding('b', 'reader', { users: ['alice'], namespaces: ['shop'] }));
    expect(isAllowed(principalOf('alice'), 'logs.read', SHOP)).toBe(true);
    expect(isAllowed(principalOf('alice'), 'logs.read')).toBe(false);
    expect(principalOf('bob').grants).toEqual([]);
    accept(putRole('reader', ['tasks.read']));
    expect(isAllowed(principalOf('alice'), 'logs.read', SHOP)).toBe(false);
  });

  test('does not take a user of OpenID Connect for a user of the same name', () => {
    accept(putBinding('a', 'admin', { users: ['alice'] }));
    accept(putBinding('g', 'viewer', { groups: ['staff'] }));
    expect(principalOf('alice', ['staff']).bindings).toMatchObject([{ role: 'viewer' }]);
  });

  test('matches an email address only if it is verified (oidc/unverified-is-label)', () => {
    accept(putBinding('a', 'admin', { users: ['Ada@example.org'] }));
    accept(putBinding('g', 'viewer', { groups: ['ada@example.org'] }));
    const index = accessIndexOf(site.core.state);
    const ada = { name: 'oidc:ada@example.org', level: 0, groups: [] };
    const verified = index.principalOf({ ...ada, email: 'ada@example.org' });
    const namesake = index.principalOf({ ...ada, subject: 'x' });
    expect([verified.bindings, namesake.bindings]).toMatchObject([[{ role: 'admin' }], []]);
    expect(ownerKeyOf(namesake)).not.toBe(ownerKeyOf(verified));
  });

  test('is refused if it names something that does not exist', () => {
    site.node('n1');
    expect(
      refusalOf(putBinding('b', 'constructor', { users: ['eve'], namespaces: ['blog'] })),
    ).toBe('not_found: role constructor, user eve, namespace blog');
    expect(refusalOf(putBinding('b', 'viewer', { users: ['bob'], clusters: ['n1', 'a/b'] }))).toBe(
      'not_found: site n1, site a',
    );
  });

  test('keeps its role and its namespaces from being deleted', () => {
    accept(putRole('reader', ['logs.read']));
    accept(putBinding('b', 'reader', { users: ['alice'], namespaces: ['shop'] }));
    expect(refusalOf(remove('Role', 'reader'))).toContain('role reader is used by rolebinding b');
    expect(refusalOf(remove('Namespace', 'shop'))).toContain('shop is used by rolebinding b');
    accept(remove('RoleBinding', 'b'), remove('Role', 'reader'), remove('Namespace', 'shop'));
  });
});

test('a built-in role cannot be changed or deleted', () => {
  expect(refusalOf(putRole('viewer', ['users.write']))).toContain('is built in');
  expect(refusalOf(remove('Role', 'admin'))).toContain('is built in');
});

test('a deleted user leaves services, but no token or role for the next of this name', () => {
  site.node('n1');
  accept(putBinding('own', 'developer', { users: ['alice'] }), putToken('u1', 'user', 'alice'));
  accept(putBinding('shared', 'viewer', { users: ['alice', 'bob'] }));
  site.request(web(), undefined, 'alice');
  accept(remove('User', 'alice'), putUser('alice'));
  expect(site.on('n1')).toHaveLength(2);
  expect(principalOf('alice').grants).toEqual([]);
  expect(principalOf('bob').grants).toHaveLength(1);
  expect(site.core.state.tokens.has('u1')).toBe(false);
  expect(site.core.state.resource('RoleBinding', 'own')).toBeUndefined();
});

test('a user has a limited number of tokens, and expired ones make room', () => {
  for (let number = 0; number < limits.tokensPerUser; number++)
    accept({ ...putToken(`u${number}`, 'user', 'alice'), expiresAtMs: site.nowMs + 1_000 });
  expect(refusalOf(putToken('more', 'user', 'alice'))).toContain('limit_reached');
  expect(refusalOf(putToken('more', 'user', 'eve'))).toBe('not_found: user eve');
  accept(putToken('bob', 'user', 'bob'), putToken('join', 'worker'));
  site.pass(1_000);
  accept(putToken('more', 'user', 'alice'));
});

test('a token that is created while the clock is a year ahead removes no other token', () => {
  accept({ ...putToken('laptop', 'user', 'alice'), expiresAtMs: site.nowMs + 86_400_000 });
  site.nowMs += 365 * 86_400_000;
  accept(putToken('more', 'user', 'alice'));
  expect(site.core.state.tokens.has('laptop')).toBe(true);
});

describe('access/keep-last-administrator: the last administrator', () => {
  const removals: [string, ClientRequest][] = [
    ['user', remove('User', 'alice')],
    ['token', { type: 'revokeToken', id: 'u1' }],
    ['binding', remove('RoleBinding', 'b')],
    ['role', putBinding('b', 'viewer', { users: ['alice'] })],
    ['scope', putBinding('b', 'admin', { users: ['alice'], namespaces: ['shop'] })],
  ];
  beforeEach(() => {
    accept(putBinding('b', 'admin', { users: ['alice'] }), putToken('u1', 'user', 'alice'));
  });

  test.each(removals)('keeps the %s until there is another one', (_name, removal) => {
    accept({ ...putToken('expired', 'admin'), expiresAtMs: site.nowMs });
    accept(putBinding('without-token', 'admin', { users: ['bob'] }));
    expect(refusalOf(removal)).toContain('last_administrator');
    accept(putToken('other', 'admin'), removal);
    expect(refusalOf({ type: 'revokeToken', id: 'other' })).toContain('last_administrator');
  });

  test('of a cluster may go, because the parent has some', () => {
    site.fromParent();
    accept(remove('User', 'alice'));
  });
});

describe('access/no-escalation: a request hands out only what its sender has', () => {
  const lacks = (request: ClientRequest, principal = principalOf('alice')) =>
    refuseEscalation(site.core.state, principal, request)?.what.replace(/.* permission /, '');
  beforeEach(() => {
    accept(putRole('hr', ['users.write']), putBinding('hr', 'hr', { users: ['alice'] }));
    accept(putRole('reader', ['logs.read']));
    accept(putBinding('shop', 'reader', { users: ['alice'], namespaces: ['shop'] }));
    accept(putBinding('boss', 'admin', { users: ['bob'] }), putToken('u2', 'user', 'bob'));
  });

  test('in roles and bindings', () => {
    expect(
      lacks(putBinding('b', 'reader', { users: ['bob'], namespaces: ['shop'] })),
    ).toBeUndefined();
    expect(lacks(putBinding('b', 'reader', { users: ['alice'] }))).toBe('logs.read');
    expect(lacks(putBinding('b', 'reader', { groups: ['g'], clusters: ['a'] }))).toBe('logs.read');
    expect(lacks(putBinding('b', 'viewer', { users: ['alice'], namespaces: ['shop'] }))).toBe(
      'services.read in namespace shop',
    );
    expect(lacks(putRole('hr', ['users.write', 'secrets.read']))).toBe('secrets.read');
    expect(lacks(putBinding('boss', 'hr', { users: ['bob'] }))).toBeDefined();
    expect(lacks(remove('RoleBinding', 'boss'))).toBeDefined();
    expect(lacks(remove('User', 'bob'))).toBeDefined();
  });

  test('in tokens', () => {
    expect(lacks(putToken('x', 'user', 'alice'))).toBeUndefined();
    expect(lacks(putToken('x', 'user', 'bob'))).toBeDefined();
    expect(lacks({ type: 'revokeToken', id: 'u2' })).toBeDefined();
    for (const role of ['admin', 'viewer', 'voter', 'learner', 'worker'] as const)
      expect(lacks(putToken('x', role))).toBeDefined();
    expect(lacks(putToken('x', 'viewer'), principalOfRole('old', 'viewer'))).toBe('users.write');
  });

  test('a provider adds machines, but no replica, which would get the secrets', () => {
    accept(putUser('pat'), putBinding('pat', 'provider', { users: ['pat'] }));
    expect(lacks(putToken('x', 'worker'), principalOf('pat'))).toBeUndefined();
    expect(lacks(putToken('x', 'learner'), principalOf('pat'))).toBeDefined();
  });

  test("the parent's user gets no token of a site's user of the same name", () => {
    const above = accessIndexOf(site.core.state).principalOf({ name: 'bob', level: 1 });
    expect(lacks(putToken('x', 'user', 'bob'), above)).toBe('users.write');
  });
});
