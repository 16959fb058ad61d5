/** tls/screen-certificates, for the servers that Tendril dials. */
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import {
  type ConnectionOptions,
  createServer,
  rootCertificates,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Certificates } from '../../test/rig/certificates.ts';
import { forgeLongKeyUsage, SLOW_CERTIFICATE } from '../../test/rig/forged-certificates.ts';
import { limits } from '../core/base/limits/limits.ts';
import { hasSafeProfile, splitCertificates } from '../formats/public-keys.ts';
import { dial, startTls } from './dial.ts';

const { caPem, certificatePem, keyPem } = await (await Certificates.make()).serverIdentity();
const longKeyUsage = await forgeLongKeyUsage(keyPem);
const host = '127.0.0.1';
const trust = { ca: caPem, checkServerIdentity: () => undefined };

async function serve(
  options: TlsOptions,
  respond = (socket: TLSSocket) => void socket.end('hello'),
) {
  const server = createServer({ cert: certificatePem, key: keyPem, ...options }, (socket) =>
    respond(socket.on('error', () => undefined)),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), 'listening');
  return (server.address() as AddressInfo).port;
}

const PATHS: Record<string, (port: number, tls: ConnectionOptions) => TLSSocket> = {
  'by address': (port, tls) => dial({ host, port }, tls),
  'at a second address': (port, tls) => {
    const addresses = ['127.0.0.2', host].map((address) => ({ address, family: 4 }));
    return dial(
      { host: 'localhost', port, lookup: (_name, _options, done) => done(null, addresses) },
      tls,
    );
  },
  'in a socket': (port, tls) => startTls(connect(port, host), tls),
  'in a stream of single bytes': (port, tls) => {
    const [near, far] = duplexPair();
    const tcp = far.pipe(connect(port, host)).on('error', () => undefined);
    onTestFinished(() => void tcp.destroy());
    tcp.on('data', (chunk: Buffer) => {
      for (const byte of chunk) near.push(Buffer.of(byte));
    });
    tcp.once('end', () => near.push(null));
    return startTls(near, tls);
  },
};

describe.each(['TLSv1.2', 'TLSv1.3'] as const)('with %s', (maxVersion) => {
  test('a resumed session needs no certificate', async () => {
    const port = await serve({ maxVersion });
    const [session] = await once(dial({ host, port }, trust).resume(), 'session');
    const socket = dial({ host, port }, { ...trust, session });
    await once(socket, 'secureConnect');
    expect([socket.isSessionReused(), await text(socket)]).toEqual([true, 'hello']);
  });

  describe.each(Object.entries(PATHS))('%s', (_, open) => {
    // With TLS 1.3, P-256 makes the client repeat its hello.
    test.each(['auto', 'P-256'])('a handshake succeeds with the curve %s', async (ecdhCurve) => {
      expect(await text(open(await serve({ maxVersion, ecdhCurve }), trust))).toBe('hello');
    });

    test.each([
      ['unsupported key', SLOW_CERTIFICATE],
      ['malformed', longKeyUsage],
      ['too many certificates', caPem.repeat(70)],
      ['too large', caPem.repeat(200)],
    ])('a chain is refused: %s', async (reason, more) => {
      const port = await serve({ maxVersion, cert: certificatePem + more });
      await expect(text(open(port, trust))).rejects.toThrow(reason);
    });

    test('the chain after the last possible rotation passes', async () => {
      const cert = certificatePem + caPem.repeat(limits.rotations + 1);
      expect(await text(open(await serve({ maxVersion, cert }), trust))).toBe('hello');
    });

    test('OpenSSL still verifies the chain', async () => {
      const refused = text(open(await serve({ maxVersion }), {}));
      await expect(refused).rejects.toMatchObject({ code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' });
    });
  });
});

test.each([
  ['ChangeCipherSpec', '1403030000', 'unexpected record'],
  ['handshake record', '1603030000', 'unsupported key'],
])('an empty %s, which OpenSSL skips, does not end the screen', async (_, hex, reason) => {
  const port = await serve({ maxVersion: 'TLSv1.2', cert: certificatePem + SLOW_CERTIFICATE });
  const [near, far] = duplexPair();
  const tcp = far.pipe(connect(port, host)).on('error', () => undefined);
  onTestFinished(() => void tcp.destroy());
  tcp.once('data', (flight: Buffer) => {
    const helloEnd = 5 + flight.readUInt16BE(3);
    far.write(
      Buffer.concat([
        flight.subarray(0, helloEnd),
        Buffer.from(hex, 'hex'),
        flight.subarray(helloEnd),
      ]),
    );
    tcp.pipe(far);
  });
  await expect(text(startTls(near, trust))).rejects.toThrow(reason);
});

test('a server cannot send another chain in a second handshake', async () => {
  const port = await serve({ maxVersion: 'TLSv1.2' }, (socket) => {
    socket.once('data', () => socket.renegotiate({}, () => socket.end('renegotiated')));
  });
  const socket = dial({ host, port }, trust);
  socket.write('start');
  await expect(text(socket)).rejects.toThrow(/handshake failure/);
});

test("the certificates of all public CAs in Node's store pass", () => {
  const roots = splitCertificates(rootCertificates.join('\n'));
  expect(roots.filter(hasSafeProfile)).toHaveLength(rootCertificates.length);
});
