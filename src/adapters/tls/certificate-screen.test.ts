/** tls/screen-certificates, at the port of an orchestrator and at that of a node. */
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type ConnectionOptions, connect, createSecureContext } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { Certificates } from '../../../test/rig/certificates.ts';
import {
  forgeLongKeyUsage,
  forgeManyNames,
  nestCertificate,
  pointAtInfinity,
  SLOW_CERTIFICATE,
} from '../../../test/rig/forged-certificates.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { acceptTls } from '../../io/internals/accept-tls.ts';
import { keyFingerprint } from './fingerprint.ts';
import { presentedKeyOf } from './key-ring.ts';
import { secureAsServer } from './peer-tls.ts';
import { isCertified, SecureServer } from './secure-server.ts';

const certificates = await Certificates.make();
const member = await certificates.childIdentity('n1');
const identity = await certificates.serverIdentity();
const withChain = (more: string) => ({ cert: member.certificatePem + more, key: member.keyPem });

function dial(options: ConnectionOptions) {
  const socket = connect({ host: '127.0.0.1', rejectUnauthorized: false, ...options });
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => undefined);
}

async function startOrchestrator() {
  let onRefused = (_reason: string): void => undefined;
  const refusal = new Promise<string>((resolve) => {
    onRefused = resolve;
  });
  const server = new SecureServer({
    host: '127.0.0.1',
    port: 0,
    // After a rotation, the key of every client is looked up.
    identity: { ...identity, formerCas: [], isImpostor: (one) => !presentedKeyOf(one) },
    onRefused,
    request: ({ socket }, response) => response.end(`certified: ${isCertified(socket)}`),
  });
  await server.open();
  onTestFinished(() => server.close());
  return { port: server.port, refusal, server };
}

test.each(['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'])(
  'the longest chain of a member passes in small records, with %s',
  async (ciphers) => {
    const { port } = await startOrchestrator();
    const socket = dial({ ...withChain(member.caPem.repeat(limits.rotations + 1)), ciphers, port });
    socket.setMaxSendFragment(512);
    socket.write('GET / HTTP/1.0\r\n\r\n');
    expect(await text(socket)).toContain('certified: true');
  },
);

test.each([
  ['a slow curve', withChain(SLOW_CERTIFICATE), 'does not issue'],
  ['the point at infinity', pointAtInfinity(), 'does not issue'],
  [
    'an unknown extension',
    withChain(await nestCertificate(member.caPem, member.keyPem)),
    'not issue',
  ],
  [
    'a long key usage',
    { cert: await forgeLongKeyUsage(member.keyPem), key: member.keyPem },
    'not issue',
  ],
  [
    'thousands of names',
    { cert: await forgeManyNames(member.keyPem), key: member.keyPem },
    'not issue',
  ],
  ['70 certificates', withChain(member.caPem.repeat(70)), 'too many certificates'],
  ['200 certificates', withChain(member.caPem.repeat(200)), 'too large'],
])('both ports refuse %s', async (_, options, reason) => {
  const { port, refusal } = await startOrchestrator();
  dial({ ...options, port });
  expect(await refusal).toContain(reason);

  const node = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void node.close());
  await once(node, 'listening');
  dial({ ...options, port: (node.address() as AddressInfo).port });
  const [socket] = await once(node, 'connection');
  const accepted = secureAsServer(socket, identity, [keyFingerprint(member.keyPem)]);
  await expect(accepted).rejects.toThrow(reason);
});

test('a relayed stream is screened too', async () => {
  const relay = () => {
    const [near, far] = duplexPair();
    dial({ ...pointAtInfinity(), socket: near });
    return far;
  };
  const { refusal, server } = await startOrchestrator();
  server.serve(relay());
  expect(await refusal).toContain('does not issue');
  const accepted = secureAsServer(relay(), identity, [keyFingerprint(member.keyPem)]);
  await expect(accepted).rejects.toThrow('does not issue');
});

test.each([
  ['', 'accepted'],
  [SLOW_CERTIFICATE, 'does not issue'],
])('a client that has to repeat its hello is screened too (%#)', async (more, outcome) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  // The first hello has a key share only for the first curve.
  dial({ ...withChain(more), ecdhCurve: 'X25519:P-256', port });
  const [socket] = await once(server, 'connection');
  const result = await new Promise((resolve) =>
    acceptTls(socket, {
      secureContext: createSecureContext({ ...withChain(''), ecdhCurve: 'P-256' }),
      timeoutMs: 60_000,
      onSecure: () => resolve('accepted'),
      onFailure: ({ message }) => resolve(message),
    }),
  );
  expect(result).toContain(outcome);
});

test('tls/whole-records-only: a record that begins right after the hello is screened', async () => {
  const { port, refusal } = await startOrchestrator();
  const tcp = createConnection(port, '127.0.0.1').on('error', () => undefined);
  const [near, far] = duplexPair();
  tcp.pipe(far);
  // The client's next flight always begins with these bytes: a ChangeCipherSpec, and a header.
  const early = Buffer.from('140303000101170303', 'hex');
  far.once('data', (hello) => {
    tcp.write(Buffer.concat([hello, early]));
    far.once('data', (flight) => {
      tcp.write(flight.subarray(early.length));
      far.pipe(tcp);
    });
  });
  dial({ ...withChain(SLOW_CERTIFICATE), socket: near });
  expect(await refusal).toContain('does not issue');
});

test('a relayed handshake inside another TLS connection passes', async () => {
  const { port, refusal, server } = await startOrchestrator();
  server.onUpgrade('/relay', (_request, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\n\r\n', () => server.serve(socket));
  });
  const outer = dial({ ...withChain(''), port });
  outer.write('GET /relay HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n');
  await once(outer, 'data');
  // Handshakes begin in order, so the server is now waiting for the relayed one.
  await once(dial({ port }), 'secureConnect');
  const inner = dial({ ...withChain(''), socket: outer });
  inner.write('GET / HTTP/1.0\r\n\r\n');
  expect(String(await Promise.race([once(inner, 'data'), refusal]))).toContain('certified: true');
});
