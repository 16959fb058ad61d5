import { expect, test } from 'vitest';
import { makeAuthority, signAuthority } from '../../adapters/tls/authority.ts';
import type { CaHistory } from '../../core/model/messages/join.ts';
import { fetchCaHistory } from './ca-history.ts';
import type { ApiTransport } from './transport.ts';

const nowMs = Date.now();
const [first, second, third] = await Promise.all([
  makeAuthority(nowMs),
  makeAuthority(nowMs),
  makeAuthority(nowMs),
]);
const formerCas = [
  { caPem: first.caPem, crossPem: await signAuthority(second.caKeyPem, first.caKeyPem, nowMs) },
  { caPem: second.caPem, crossPem: await signAuthority(third.caKeyPem, second.caKeyPem, nowMs) },
];
const before = { caPem: second.caPem, formerCas: formerCas.slice(0, 1) };
const after = { caPem: third.caPem, formerCas };

/** A transport that trusts the first CA, and gets these responses in turn. */
function respondWith(...responses: CaHistory[]): ApiTransport {
  const transport = {
    trustedCaPem: first.caPem,
    json: async () => ({ ...responses.shift(), nowMs }),
    withoutToken: () => transport,
    close: () => {},
  };
  return transport as unknown as ApiTransport;
}

test('follows a rotation between the report and its confirmation', async () => {
  expect(await fetchCaHistory(respondWith(before, after, after, after))).toMatchObject(after);
});

test('rejects a successor that does not confirm the rotation', async () => {
  const unrelated = { caPem: second.caPem };
  const transport = respondWith(before, unrelated, before, unrelated);
  await expect(fetchCaHistory(transport)).rejects.toThrow('reports a different CA');
});
