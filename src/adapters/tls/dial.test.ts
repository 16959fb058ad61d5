/** Certificates that look out of date. Issuing them in the past has the effect of a clock ahead. */
import { once } from 'node:events';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { createServer } from 'node:tls';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { nestCertificate } from '../../../test/rig/forged-certificates.ts';
import { dial } from '../../io/dial.ts';
import { Authority, makeAuthority } from './authority.ts';
import { makeCertificateRequest, makeKey } from './certificate-request.ts';
import { type DialOptions, dialOptions, dialReplicaOptions } from './dial.ts';
import { download } from './download.ts';

const DAY_MS = 86_400_000;
let authority: Authority;
let foreign: Authority;
let keyPem: string;

beforeAll(async () => {
  authority = new Authority(await makeAuthority(Date.now()));
  foreign = new Authority(await makeAuthority(Date.now()));
  keyPem = await makeKey();
});

/** Certificates last 90 days. */
const issued = (name: string, daysAgo: number) => ({
  csrPem: makeCertificateRequest(keyPem, name),
  name,
  nowMs: Date.now() - daysAgo * DAY_MS,
});

async function member(daysAgo: number, name = 'n1') {
  const certificatePem = await authority.signChild({ ...issued(name, daysAgo), kind: 'node' });
  return { caPem: authority.caPem, certificatePem, keyPem };
}

const learner = (daysAgo: number, by = authority) =>
  by.signReplica({ ...issued('n2', daysAgo), id: 'r2', serverNames: [] });

/** Whether data that the client queues before the handshake reaches the server. */
async function isAccepted(cert: string, options: DialOptions): Promise<boolean> {
  let hasReceived = false;
  const server = createServer({ cert, key: keyPem }, (socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => {
      hasReceived = true;
      socket.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = dial({ host: '127.0.0.1', port }, { ...options, servername: 'broker' });
  socket.on('error', () => undefined).resume();
  socket.write('secret');
  await new Promise((resolve) => socket.once('close', resolve));
  await new Promise((resolve) => server.close(resolve));
  return hasReceived;
}

describe('a member (tls/distrust-own-clock)', () => {
  it.each([
    ['accepts a certificate that was valid when its own was issued', 200, 220, true],
    ['refuses a certificate that had expired by then', 200, 300, false],
    ['refuses an expired certificate while its own is valid', 60, 100, false],
  ])('%s', async (_, ownDays, serverDays, expected) => {
    const options = dialOptions(await member(ownDays));
    expect(await isAccepted(await learner(serverDays), options)).toBe(expected);
  });

  it('in 1970 refuses a certificate that had expired when its own was issued', async () => {
    // Both are valid for OpenSSL, as all certificates are in 1970.
    const [expired, current] = [await learner(0), await learner(-150)];
    const options = dialOptions(await member(-200));
    expect(await isAccepted(expired, options)).toBe(true); // its issuer may have been ahead
    vi.setSystemTime(0);
    onTestFinished(() => void vi.useRealTimers());
    expect(await isAccepted(expired, options)).toBe(false);
    expect(await isAccepted(current, options)).toBe(true);
  });

  it.each([0, 200])('refuses impostors with certificates that are %d days old', async (days) => {
    const options = dialOptions(await member(200));
    expect(await isAccepted(await learner(days, foreign), options)).toBe(false);
    expect(await isAccepted((await member(days, 'broker')).certificatePem, options)).toBe(false);
  });
});

it.each([0, 400])('a replica accepts exactly the expected one, %d days old', async (days) => {
  const [own, certificate] = [await member(0), await learner(days)];
  expect(await isAccepted(certificate, dialReplicaOptions(own, 'r2'))).toBe(true);
  expect(await isAccepted(certificate, dialReplicaOptions(own, 'r3'))).toBe(false);
  expect(await isAccepted(await learner(days, foreign), dialReplicaOptions(own, 'r2'))).toBe(false);
});

it('tls/check-proven-certificate: a genuine certificate inside another one is refused', async () => {
  const forged = await nestCertificate(await learner(0), keyPem);
  expect.soft(await isAccepted(forged, dialReplicaOptions(await member(0), 'r2'))).toBe(false);
  expect(await isAccepted(forged, dialOptions(await member(200)))).toBe(false);
});

it('downloads check the server, and share one connection', async () => {
  const tls = { cert: await learner(0), key: keyPem };
  const server = createHttpsServer(tls, ({ socket }, response) =>
    response.end(String(socket.remotePort)),
  );
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const readPort = async (replica: string) =>
    text(await download({ url, path: '/', trust: { caPem: authority.caPem, replica } }));
  const first = await readPort('r2');
  await new Promise(setImmediate);
  expect(await readPort('r2')).toBe(first);
  await expect(readPort('r3')).rejects.toThrow('r3 was expected');
});
