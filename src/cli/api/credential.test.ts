import { beforeAll, expect, test } from 'vitest';
import { Authority, makeAuthority } from '../../adapters/tls/authority.ts';
import { makeToken } from '../../adapters/tls/token-secret.ts';
import { parseToken, USER_TOKEN_PREFIX } from '../../core/model/token.ts';
import { verifySiteToken } from '../../formats/site-tokens.ts';
import { credentialFor } from './credential.ts';

let root: Authority;
let ulm: Authority;
let graz: Authority;
beforeAll(async () => {
  const make = async () => new Authority(await makeAuthority(Date.now()));
  [root, ulm, graz] = [await make(), await make(), await make()];
});

const userToken = () => makeToken(root.caFingerprint, USER_TOKEN_PREFIX);

test('site-token/reveals-no-token: a site token is valid at its site, and at no other even with a changed CA', () => {
  const { siteKey = '', text } = userToken();
  const parsed = parseToken(credentialFor(text, ulm.caPem)?.token ?? '');
  if (!parsed.ok) expect.fail('no site token');
  const isValidAt = ({ caFingerprint }: Authority, key = siteKey) =>
    verifySiteToken({ ...parsed.value, caFingerprint }, key, caFingerprint);
  expect([ulm, graz, root].map((one) => isValidAt(one))).toEqual([true, false, false]);
  expect(isValidAt(ulm, userToken().siteKey)).toBe(false);
  expect(isValidAt(ulm, 'malformed')).toBe(false);
});

test('site-token/matching-ca-only: only its issuer gets a token without a user, and only its site a site token', () => {
  const { text } = makeToken(root.caFingerprint);
  expect(credentialFor(text, root.caPem)?.token).toBe(text);
  expect(credentialFor(text, ulm.caPem)).toBeNull();
  const siteToken = credentialFor(userToken().text, ulm.caPem)?.token ?? '';
  expect(credentialFor(siteToken, ulm.caPem)?.token).toBe(siteToken);
  expect(credentialFor(siteToken, graz.caPem)).toBeNull();
});

test('site-token/matching-ca-only: a site gains nothing by listing its CA together with another one', () => {
  const { text } = userToken();
  expect(credentialFor(text, `${root.caPem}\n${ulm.caPem}`)?.caPem.trim()).toBe(root.caPem.trim());
  expect(credentialFor(text, `${graz.caPem}\n${ulm.caPem}`)).toBeNull();
});
