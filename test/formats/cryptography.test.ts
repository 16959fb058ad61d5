/**
 * What an earlier release has sealed, signed or derived. A changed label or layout passes every
 * round trip, but makes the secrets and backups of a fleet unreadable. The keys protect nothing.
 */
import { createPublicKey } from 'node:crypto';
import { expect, test } from 'vitest';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { Authority, makeAuthority } from '../../src/adapters/tls/authority.ts';
import { makeCertificateRequest, makeKey } from '../../src/adapters/tls/certificate-request.ts';
import { ChildSealer, openText, publicKeyOf } from '../../src/adapters/tls/child-sealer.ts';
import { DiscoveryMessages } from '../../src/adapters/tls/discovery-messages.ts';
import { addKey, describeKey, keysOf, successionOf } from '../../src/adapters/tls/key-ring.ts';
import { hashSecret } from '../../src/adapters/tls/token-secret.ts';
import { VoterCipher } from '../../src/adapters/tls/voter-cipher.ts';
import { DatagramSeal } from '../../src/adapters/udp/datagram-seal.ts';
import { must } from '../../src/core/base/assert.ts';
import { parseToken } from '../../src/core/model/token.ts';
import { MemberList } from '../../src/core/swim/member-list.ts';
import * as upgrades from '../../src/features/upgrades/node/upgrade-keys.ts';
import { encryptValue } from '../../src/formats/encrypted-values.ts';
import { endorse, leadsToCa } from '../../src/formats/endorsements.ts';
import { fingerprintOfCa } from '../../src/formats/pinned-ca.ts';
import { deriveSiteToken, siteKeyOf } from '../../src/formats/site-tokens.ts';
import { MemoryDisk } from '../../src/sim/memory/disk.ts';
import { MemoryStore } from '../../src/sim/memory/store.ts';
import { readRecorded, readRecordedText } from './recorded.ts';

async function readJson<T>(name: string, create: () => T | Promise<T>): Promise<T> {
  return JSON.parse(
    await readRecordedText(name, async () => JSON.stringify(await create(), null, 2)),
  );
}

/** A key that has been rotated once. */
const ring = await readRecordedText('test-keys.pem', async () => addKey(await makeKey()));
const formerKey = must(keysOf(ring)[1], 'a former key');
const cipher = new VoterCipher(ring);

test('derived keys, digests and tokens', async () => {
  const token = parseToken(`tdl1.${'a'.repeat(64)}.u123.${'s'.repeat(43)}`);
  if (!token.ok) return expect.unreachable('the token is malformed');
  const derived = {
    backupKey: cipher.backupKey('ulm'),
    gossipKey: cipher.gossipKey(1),
    publicKey: cipher.publicKey,
    digest: cipher.digest('password'),
    tokenHash: hashSecret(token.value.secret),
    siteKey: siteKeyOf(token.value.secret),
    siteToken: deriveSiteToken(token.value, 'b'.repeat(64)),
  };
  expect(derived).toEqual(await readJson('derived-keys.json', () => derived));
});

test('secrets in the log, in Git and on the uplink, from before a rotation', async () => {
  const former = new VoterCipher(formerKey);
  const { inLog, inGit, onUplink } = await readJson('sealed-secrets.json', () => ({
    inLog: former.seal('password'),
    inGit: encryptValue(former.publicKey, 'db', 'password'),
    onUplink: new ChildSealer().createSeal(publicKeyOf(formerKey), null)('password'),
  }));
  expect(cipher.open(inLog)).toBe('password');
  expect(cipher.decrypt('db', inGit)).toBe('password');
  expect(openText(ring, onUplink)).toBe('password');
});

test('the proof that a key replaces another', async () => {
  const proof = await readJson('key-succession.json', () => successionOf(ring));
  const { publicKeyFingerprint } = describeKey(createPublicKey(formerKey), undefined);
  expect(describeKey(createPublicKey(ring), proof).formerKey).toBe(publicKeyFingerprint);
});

test('a gossip datagram', async () => {
  const sealOf = (name: string) => {
    const seal = new DatagramSeal(name);
    seal.setMembers(new MemberList(['a', 'b'].map((one) => ({ name: one, address: null }))));
    seal.setKeys([{ number: 3, secret: Buffer.alloc(32, 7) }]);
    return seal;
  };
  const content = Buffer.from('ping');
  const datagram = await readRecorded('gossip-datagram.bin', () =>
    must(sealOf('a').seal('b', content), 'a datagram'),
  );
  expect(sealOf('b').open(datagram)).toEqual({ from: 'a', content });
});

test('a package that is signed with a rotated upgrade key', async () => {
  const { installed, order } = await readJson('signed-upgrade.json', () => {
    const first = upgrades.createSigningKey();
    const blobOf = (digit: string) => ({ sha256: digit.repeat(64), bytes: Number(digit) });
    const unsigned = { version: '0.2.0', package: blobOf('1'), nodejs: blobOf('2') };
    return {
      installed: upgrades.publicKeyOf(first),
      order: upgrades.signPackage(upgrades.createSigningKey(first), unsigned),
    };
  });
  const pinned = await upgrades.PinnedKey.open(
    new MemoryStore(new MemoryDisk(systemClock)),
    installed,
  );
  expect(() => pinned.requireSignature(order)).toThrow('its signature is wrong');
  await pinned.follow(order.rotations ?? []);
  expect(() => pinned.requireSignature(order)).not.toThrow();
});

test('a response to LAN discovery, and the endorsement of a site', async () => {
  const replica = { id: '0123456789abcdef', url: 'https://hq.example.com:7443' };
  const nonce = Buffer.alloc(16, 1);
  const sample = await readJson('signed-identities.json', async () => {
    const authority = new Authority(await makeAuthority(0));
    const keys = { caPem: authority.caPem, keyPem: formerKey };
    const request = { csrPem: makeCertificateRequest(formerKey, 'ulm'), name: 'ulm', nowMs: 0 };
    const ofReplica = await authority.signReplica({
      ...request,
      id: replica.id,
      serverNames: [],
      lifetimeMs: Infinity,
    });
    const ofSite = await authority.signChild({ ...request, kind: 'cluster' });
    const messages = new DiscoveryMessages(keys.caPem);
    const response = messages.respond(messages.createQuery(nonce), replica.url, {
      ...keys,
      certificatePem: ofReplica,
    });
    const endorsement = endorse('the CA of ulm', { ...keys, certificatePem: ofSite });
    return { caPem: keys.caPem, response: String(response), endorsement };
  });
  const messages = new DiscoveryMessages(sample.caPem);
  expect(messages.readResponse(messages.createQuery(nonce), Buffer.from(sample.response))).toEqual(
    replica,
  );
  const pin = { fingerprint: fingerprintOfCa(sample.caPem) ?? '', path: ['ulm'] };
  expect(leadsToCa(pin, 'the CA of ulm', [sample.endorsement], 0)).toBe(true);
});
