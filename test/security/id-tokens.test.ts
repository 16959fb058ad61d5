/** ID tokens and the keys of a real provider, with a clock that the test moves. */
import { SignJWT, UnsecuredJWT } from 'jose';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { IdTokens } from '../../src/adapters/oidc/id-tokens.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { silentLogger } from '../../src/ports/logger.ts';
import { VirtualClock } from '../../src/sim/memory/clock.ts';
import { IdentityProvider } from '../rig/identity-provider.ts';

let provider: IdentityProvider;
let clock: VirtualClock;
let tokens: IdTokens;

beforeEach(async () => {
  provider = await IdentityProvider.start();
  clock = new VirtualClock(Date.now());
  const settings = { issuer: provider.issuer, clientId: 'tendril', groupsClaim: 'teams' };
  tokens = new IdTokens({ clock, logger: silentLogger }, settings);
});
afterEach(() => provider.close());

/** The name of the user, or why the token is refused. */
async function verify(token: string): Promise<string> {
  await tokens.verify(token);
  const user = tokens.userOf(token);
  return user.ok ? user.value.name : `${user.error.code}: ${user.error.what}`;
}

const ADA = 'oidc:ada';
const UNSIGNED = 'login_refused: the ID token was not signed by the provider';
const NO_KEYS = "provider_failed: the orchestrator cannot fetch the provider's keys";

test('a token has a name and groups, until it expires', async () => {
  const email = 'boss@example.org';
  expect(await verify(await provider.sign({ email, email_verified: true }))).toBe(`oidc:${email}`);
  expect(await verify(await provider.sign({ sub: 'a\nb' }))).toBe('oidc:a?b');
  const token = await provider.sign({ teams: ['shop', 7], groups: ['admins'] });
  await tokens.verify(token);
  expect(tokens.userOf(token)).toMatchObject({ value: { name: ADA, groups: ['shop'] } });
  clock.advance(2 * 3_600_000);
  expect(tokens.userOf(token)).toMatchObject({ error: { what: 'it has expired' } });
});

test('oidc/unverified-is-label: only a verified address can match a binding', async () => {
  const [email, name] = ['Bo@example.org', 'oidc:Bo@example.org'];
  for (const [claims, expected] of [
    [
      { email, email_verified: true },
      { name, email: 'bo@example.org' },
    ],
    [
      { email, email_verified: 'true' },
      { name, email: 'bo@example.org' },
    ],
    [{ email: '\u212aim@example.org', email_verified: true }, { name: 'oidc:?im@example.org' }],
    [{ email, email_verified: false, preferred_username: email }, { name: ADA }],
    [{ email, email_verified: 'false' }, { name: ADA }],
    [{ email }, { name, subject: 'ada' }],
    [{ preferred_username: email }, { name, subject: 'ada' }],
  ] as const) {
    const token = await provider.sign(claims);
    await tokens.verify(token);
    const value = { ...expected, groups: [], expiresAtMs: expect.any(Number) };
    expect(tokens.userOf(token)).toEqual({ ok: true, value });
  }
});

test("accepts Google's second spelling of its issuer, and names Entra's group overage", async () => {
  expect(await verify(await provider.sign({ iss: new URL(provider.issuer).host }))).toBe(ADA);
  const overage = await provider.sign({ _claim_names: { teams: 'src1' } });
  expect(await verify(overage)).toMatch(/^login_refused: .*group overage/);
  const ofOtherClaim = await provider.sign({ _claim_names: { groups: 'src1' }, hasgroups: true });
  expect(await verify(ofOtherClaim)).toBe(ADA);
});

test('refuses wrong claims', async () => {
  for (const [claims, reason] of [
    [{ aud: 'grafana' }, 'the ID token is for a different client'],
    [{ aud: ['grafana', 'tendril'], azp: 'grafana' }, 'the ID token is for a different client'],
    [{ iss: 'https://other.example.org' }, 'the ID token has an invalid iss claim'],
    [{ exp: 1 }, 'it has expired'],
    [{ exp: undefined }, 'the ID token has an invalid exp claim'],
    [{ nbf: 2 ** 40 }, 'the ID token has an invalid nbf claim'],
    [{ teams: Array(limits.oidcGroups + 1).fill('a') }, 'the ID token has more than 200 groups'],
    [{ name: 'a'.repeat(limits.oidcTokenLength) }, 'the ID token is too long'],
  ] as const)
    expect(await verify(await provider.sign(claims))).toBe(`login_refused: ${reason}`);
});

test('refuses tokens without a signature of the provider', async () => {
  const claims = { iss: provider.issuer, aud: 'tendril', sub: 'eve', exp: 2 ** 40 };
  const unsigned = new UnsecuredJWT(claims).encode();
  const keys = await (await fetch(`${provider.issuer}/jwks`)).arrayBuffer();
  const withPublicKeyAsSecret = await new SignJWT(claims)
    .setProtectedHeader({ alg: 'HS256' })
    .sign(new Uint8Array(keys));
  const changed = (await provider.sign()).replace(/\..*\./, `.${unsigned.split('.')[1]}.`);
  for (const token of [unsigned, withPublicKeyAsSecret, changed, 'eyJ', 'eyJ..'])
    expect(await verify(token)).toBe(UNSIGNED);
});

test('oidc/refresh-keys, oidc/throttle-refresh: finds a new key, and drops an old one', async () => {
  const first = await provider.sign();
  expect(await verify(first)).toBe(ADA);
  await provider.replaceKey();
  const second = await provider.sign();
  await Promise.all(Array.from({ length: 100 }, () => verify(second)));
  expect(provider.keyRequests).toBe(1);
  clock.advance(limits.oidcKeysPauseMs);
  expect([await verify(second), await verify(first)]).toEqual([ADA, UNSIGNED]);
  await provider.replaceKey();
  clock.advance(limits.oidcKeysMs);
  expect(await verify(second)).toBe(UNSIGNED);
  expect(provider.keyRequests).toBe(3);
});

test('oidc/keep-keys-offline: keeps its keys while the provider is down, and recovers', async () => {
  const known = await provider.sign();
  expect(await verify(known)).toBe(ADA);
  await provider.replaceKey();
  const unknown = await provider.sign();
  const otherIssuer = { issuer: 'https://a', jwks_uri: 'https://a', token_endpoint: 'https://a' };
  for (const answer of [null, '<html>', ' '.repeat(2 ** 20), JSON.stringify(otherIssuer)]) {
    provider.fault = (_request, response) => answer === null || response.end(answer);
    clock.advance(limits.oidcKeysMs);
    expect([await verify(known), await verify(unknown)]).toEqual([ADA, NO_KEYS]);
  }
  provider.fault = null;
  clock.advance(limits.oidcKeysPauseMs);
  expect(await verify(unknown)).toBe(ADA);
});

test('oidc/provider-time: a clock that is behind revives no login', async () => {
  const behindMs = Date.now() - 30 * 86_400_000;
  clock.nowMs = () => behindMs;
  const old = await provider.sign({ exp: Math.floor(Date.now() / 1000) - 3_600 });
  expect(await verify(old)).toBe('login_refused: it has expired');
  const current = await provider.sign({});
  expect(await verify(current)).toBe(ADA);
  clock.advance(2 * 3_600_000);
  expect(tokens.userOf(current)).toMatchObject({ error: { what: 'it has expired' } });
});
