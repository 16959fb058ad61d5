/** The test plays the other node: its relayed session, and its port for direct sessions. */
import { once } from 'node:events';
import { type Duplex, duplexPair } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { Certificates } from '../../../../test/rig/certificates.ts';
import { VirtualClock } from '../../../adapters/memory/clock.ts';
import { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import { listenLocally } from '../../../adapters/streams/listeners.ts';
import { serveTunnel, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { keyFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { secureAsServer } from '../../../adapters/tls/peer-tls.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { KEY, PEER, TICKET } from '../../../core/model/messages/connections.ts';
import { TargetSession } from './target-session.ts';

const PORT = { protocol: 'tcp' } as const;
const identity = await (await Certificates.make()).childIdentity('n1');

/** Resolves when the session has dialled the port. */
async function dialled() {
  let accept = (_socket: Duplex): void => undefined;
  const accepted = new Promise<Duplex>((resolve) => {
    accept = resolve;
  });
  const listener = await listenLocally({ host: '127.0.0.1', port: 0 }, accept);
  const offer = { [PEER]: `https://127.0.0.1:${listener.port}`, [TICKET]: 'ticket' };
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => {
    const stream = request.accept({ [KEY]: keyFingerprint(identity.keyPem) });
    void secureAsServer(stream, identity, null).then((secure) =>
      serveTunnel(secure, (one) => one.accept(offer).end()),
    );
  });
  const clock = new VirtualClock();
  const session = new TargetSession(
    { clock, identity: () => identity, tunnel: new KeptTunnel(async () => new Tunnel(near)) },
    { instance: 'shop-2', service: 'db', target: 'db-1' },
  );
  (await session.open(PORT)).destroy();
  const socket = await accepted;
  onTestFinished(() => {
    for (const connection of [socket, near, far]) connection.destroy();
    listener.close();
  });
  return { clock, session, socket };
}

test('a port that accepts the connection and then stays silent is given up', async () => {
  const { clock, socket } = await dialled();
  await once(socket, 'data');
  clock.advance(limits.handshakeTimeoutMs);
  await once(socket, 'end');
});

test('a direct session that opens after `close` is closed, too', async () => {
  const { session, socket } = await dialled();
  session.close();
  const secure = await secureAsServer(socket, identity, null);
  serveTunnel(secure, (request) => request.accept().end());
  await once(secure, 'close');
  expect(session.way).toBe('relayed');
});

test('a session that has ended does not open again', async () => {
  const { session } = await dialled();
  session.end();
  await expect(session.open(PORT)).rejects.toThrow('has ended');
});
