import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { lineageOf } from '../../formats/pinned-ca.ts';
import { Authority, makeAuthority, signAuthority } from './authority.ts';
import { makeCertificateRequest, makeKey } from './certificate-request.ts';
import { DiscoveryMessages } from './discovery-messages.ts';
import { certificateFingerprint, keyFingerprint } from './fingerprint.ts';
import { addKey, presentedKeyOf, successionOf } from './key-ring.ts';
import { VoterCipher } from './voter-cipher.ts';

const nowMs = Date.now();
const [first, second, foreign] = await Promise.all([
  makeAuthority(nowMs),
  makeAuthority(nowMs),
  makeAuthority(nowMs),
]);
const historyWith = (crossPem: string) => ({
  caPem: second.caPem,
  formerCas: [{ caPem: first.caPem, crossPem }],
});
const history = historyWith(await signAuthority(second.caKeyPem, first.caKeyPem, nowMs));
const forged = historyWith(await signAuthority(second.caKeyPem, foreign.caKeyPem, nowMs));

function certify(keyPem: string, succession?: string): Promise<string> {
  const csrPem = makeCertificateRequest(keyPem, 'n1');
  return new Authority(first).signChild({ csrPem, succession, name: 'n1', kind: 'node', nowMs });
}

test('not even the CA can move a succession to another key', async () => {
  const old = await makeKey();
  const ring = await addKey(old);
  const formerKeyOf = async (keyPem: string) =>
    presentedKeyOf(new X509Certificate(await certify(keyPem, successionOf(ring)))).formerKey;
  expect(await formerKeyOf(ring)).toBe(keyFingerprint(old));
  expect(await formerKeyOf(await makeKey())).toBeUndefined();
});

test('only a CA certificate from the former CA continues its lineage', async () => {
  expect(lineageOf(history)).toEqual(
    [first, second].map(({ caPem }) => certificateFingerprint(caPem)),
  );
  expect(lineageOf(forged)).toEqual([]);
  expect(lineageOf(historyWith(await certify(second.caKeyPem)))).toEqual([]);
  expect(lineageOf({ ...history, caPem: foreign.caPem })).toEqual([]);
  expect(lineageOf({ ...history, caPem: second.caPem + foreign.caPem })).toEqual([]);
});

test('a former CA key opens no new secret, while digests and backup keys stay the same', () => {
  const before = new VoterCipher(first.caKeyPem);
  const after = new VoterCipher(second.caKeyPem + first.caKeyPem);
  expect(after.open(before.seal('old'))).toBe('old');
  expect(() => before.open(after.seal('new'))).toThrow('different CA');
  expect(after.digest('value')).toBe(before.digest('value'));
  expect(after.backupKey('ulm')).toBe(before.backupKey('ulm'));
});

test('a member that has missed a rotation still finds its orchestrator on the LAN', async () => {
  const keyPem = await makeKey();
  const own = { id: 'a1', name: 'root', serverNames: [], nowMs, lifetimeMs: Infinity };
  const csrPem = makeCertificateRequest(keyPem, 'root');
  const certificatePem = await new Authority(second).signReplica({ ...own, csrPem });
  const messages = new DiscoveryMessages(first.caPem);
  const [query, url] = [messages.createQuery(), 'https://10.0.0.9:7443'];
  const find = (cas: typeof history) =>
    messages.readResponse(
      query,
      messages.respond(query, url, { ...cas, certificatePem, keyPem }) ?? Buffer.of(),
    );
  expect(find(history)).toEqual({ id: 'a1', url });
  expect(find(forged)).toBeNull();
});
