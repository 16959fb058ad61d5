import { Duplex, duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Certificates } from '../../../test/rig/certificates.ts';
import { nestCertificate } from '../../../test/rig/forged-certificates.ts';
import type { ChildIdentity } from './dial.ts';
import { keyFingerprint } from './fingerprint.ts';
import { secureAsClient, secureAsServer } from './peer-tls.ts';

/** A node with an authority of its own. */
const makeNode = async (name: string) => (await Certificates.make()).childIdentity(name);

let client: ChildIdentity;
let server: ChildIdentity;
beforeAll(async () => {
  [client, server] = await Promise.all([makeNode('a'), makeNode('b')]);
});

test('nodes of different authorities connect if both have the expected keys', async () => {
  const [near, far] = duplexPair();
  const [sender, receiver] = await Promise.all([
    secureAsClient(near, client, keyFingerprint(server.keyPem)),
    secureAsServer(far, server, [keyFingerprint(client.keyPem)]),
  ]);
  sender.end('hello');
  expect(await text(receiver)).toBe('hello');
});

test('a key is found behind the header that newer releases of Node give a session', async () => {
  const header = Buffer.from(`\0nodejs:tls:session:2\0\x01\0\x30${'0é'.repeat(16)}`);
  const { getSession } = TLSSocket.prototype;
  const spy = vi.spyOn(TLSSocket.prototype, 'getSession');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: TLSSocket) {
    return Buffer.concat([header, getSession.call(this) ?? Buffer.alloc(0)]);
  });
  const [near, far] = duplexPair();
  const sockets = Promise.all([
    secureAsClient(near, client, keyFingerprint(server.keyPem)),
    secureAsServer(far, server, [keyFingerprint(client.keyPem)]),
  ]);
  await expect(sockets).resolves.toHaveLength(2);
});

test('a node with another key is refused on both sides', async () => {
  const wrong = 'ab'.repeat(32);
  const [near, far] = duplexPair();
  const accepted = secureAsServer(far, server, [keyFingerprint(client.keyPem)]);
  accepted.catch(() => undefined);
  await expect(secureAsClient(near, client, wrong)).rejects.toThrow('key does not match');
  const [otherNear, otherFar] = duplexPair();
  secureAsClient(otherNear, client, keyFingerprint(server.keyPem)).catch(() => undefined);
  await expect(secureAsServer(otherFar, server, [wrong])).rejects.toThrow('key does not match');
});

test('a stream that has ended is refused', async () => {
  const ended = new Duplex({ read: () => undefined }).destroy();
  await expect(secureAsServer(ended, server, ['ab'.repeat(32)])).rejects.toMatchObject({
    code: 'unreachable',
  });
});

test("tls/check-proven-certificate: a node's certificate inside another one is refused", async () => {
  const { caPem, keyPem } = await makeNode('c');
  const certificatePem = await nestCertificate(client.certificatePem, keyPem);
  const attacker = { caPem, certificatePem, keyPem };
  const [ownKey, victimKey] = [keyFingerprint(server.keyPem), keyFingerprint(client.keyPem)];
  const [near, far] = duplexPair();
  secureAsClient(near, attacker, ownKey).catch(() => undefined);
  await expect(secureAsServer(far, server, [victimKey])).rejects.toThrow('does not issue');
  const [otherNear, otherFar] = duplexPair();
  secureAsServer(otherFar, attacker, [ownKey]).catch(() => undefined);
  await expect(secureAsClient(otherNear, server, victimKey)).rejects.toThrow('key does not match');
});
