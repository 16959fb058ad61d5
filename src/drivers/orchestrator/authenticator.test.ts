import { beforeEach, expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { TokenRole } from '../../core/model/token.ts';
import { putToken, putUser } from '../../core/orchestrator/testing/access.ts';
import { TestOrchestrator } from '../../core/orchestrator/testing/site.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { Authenticator } from './authenticator.ts';

const SECRET = 's'.repeat(43);
let site: TestOrchestrator;
let clock: VirtualClock;
let authenticator: Authenticator;

function tokenOf(id: string, role: TokenRole, user?: string): string {
  const secretHash = site.core.state.hash(SECRET);
  site.request({ ...putToken(id, role, user), secretHash, expiresAtMs: clock.nowMs() + 1_000 });
  return `tdl1.${'0'.repeat(64)}.${id}.${SECRET}`;
}

function outcomeOf(text: string, address?: string): string {
  const outcome = authenticator.authenticate(text, address);
  return outcome.ok ? outcome.value.name : outcome.error.code;
}

beforeEach(() => {
  site = new TestOrchestrator();
  site.request(putUser('alice'));
  clock = new VirtualClock(site.nowMs);
  authenticator = new Authenticator({ clock, driver: site });
});

test('only valid tokens of users, and those with the roles admin and viewer, give access', () => {
  const ofUser = tokenOf('u123', 'user', 'alice');
  expect(outcomeOf(ofUser)).toBe('alice');
  expect(outcomeOf(tokenOf('aaaa', 'admin'))).toBe('token aaaa');
  expect(outcomeOf(tokenOf('bbbb', 'viewer'))).toBe('token bbbb');
  expect(outcomeOf(tokenOf('cccc', 'worker'))).toBe('forbidden');
  expect(outcomeOf('tdl1.x')).toBe('token_malformed');
  expect(outcomeOf(`${ofUser.slice(0, -1)}A`)).toBe('token_unknown');
  clock.advance(1_000);
  expect(outcomeOf(ofUser)).toBe('token_expired');
});

test('tokens are listed by last use, with their addresses, and without a write to the log', () => {
  const [first, second] = [tokenOf('u111', 'user', 'alice'), tokenOf('u222', 'user', 'alice')];
  const entries = site.entries.length;
  for (let number = 0; number < 10; number++) outcomeOf(first, `10.0.1.${number}`);
  clock.advance(10);
  for (const address of ['10.0.0.1', '10.0.0.2', '10.0.0.1']) outcomeOf(second, address);
  outcomeOf(`${second.slice(0, -1)}A`, '10.6.6.6');
  const [newest, older] = authenticator.tokens();
  expect(newest).toMatchObject({
    id: 'u222',
    lastUses: [{ address: '10.0.0.1' }, { address: '10.0.0.2' }],
  });
  expect(older?.lastUses).toHaveLength(limits.tokenAddresses);
  expect(site.entries).toHaveLength(entries);
});

test('a boot in 1970 revives no token that had expired, and refuses no other', () => {
  const todayMs = Date.UTC(2027, 0);
  const secretHash = site.core.state.hash(SECRET);
  const create = (id: string, role: TokenRole, expiresAtMs: number) => {
    site.request({ ...putToken(id, role), secretHash, expiresAtMs });
    return `tdl1.${'0'.repeat(64)}.${id}.${SECRET}`;
  };
  site.setClock(todayMs);
  const [expired, valid] = [create('aaaa', 'admin', todayMs), create('bbbb', 'admin', todayMs + 1)];
  create('cccc', 'worker', todayMs);
  site.setClock(clock.nowMs());
  const created = tokenOf('dddd', 'admin');
  const outcomes = [expired, valid, created].map((token) => outcomeOf(token));
  expect(outcomes).toEqual(['token_expired', 'token bbbb', 'token dddd']);
  const join = { name: 'n1', kind: 'node', publicKeyFingerprint: 'k', secretHash } as const;
  expect(site.request({ type: 'registerChild', tokenId: 'cccc', ...join })).toMatchObject({
    error: { code: 'token_expired' },
  });
});
