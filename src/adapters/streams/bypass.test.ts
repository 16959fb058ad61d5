/** A tunnel over TCP, whose parent also accepts bypasses at its port. */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { must } from '../../core/base/assert.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { BypassGate, type ExpectBypass, setBypassSource } from './bypass.ts';
import { serveTunnel, Tunnel } from './tunnel.ts';
import type { TunnelStream } from './tunnel-stream.ts';

const BLOCK = randomBytes(100_003);

async function openTunnel({ isEncrypted = true, isBlocked = false } = {}) {
  const [gate, clock] = [new BypassGate(), new VirtualClock()];
  const [bypasses, others]: [Socket[], Socket[]] = [[], []];
  const offers = { count: 0 };
  const expectBypass: ExpectBypass = (arrived) => {
    offers.count += 1;
    return gate.expect((socket) => bypasses.push(socket) && arrived(socket));
  };
  const server = createServer((socket) => {
    if (isBlocked && others.length > 0) socket.destroy();
    else gate.sort(socket, () => others.push(socket));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const child = connect(address);
  const parent = await vi.waitUntil(() => others[0]);
  setBypassSource(child, { role: 'child', ...address });
  setBypassSource(parent, { role: 'parent', expect: expectBypass, clock });
  serveTunnel(parent, (request) => {
    const stream = Object.assign(request.accept(), { isEncrypted });
    stream.pipe(stream);
  });
  const tunnel = new Tunnel(child);
  onTestFinished(() => {
    tunnel.close();
    server.close();
  });
  return { address, bypasses, clock, gate, offers, others, stream: (await tunnel.open({})).stream };
}

/** Sends numbered blocks until `isDone`, and checks that exactly those bytes come back. */
async function expectEcho(stream: TunnelStream, isDone: (blocks: number) => boolean) {
  const [sent, received] = [createHash('sha1'), createHash('sha1')];
  function* blocks() {
    for (let count = 0; !isDone(count); count += 1) {
      const block = Buffer.concat([Buffer.from(`${count}`), BLOCK]);
      sent.update(block);
      yield block;
    }
  }
  Readable.from(blocks()).pipe(stream);
  for await (const chunk of stream) received.update(chunk);
  expect(received.digest('hex')).toBe(sent.digest('hex'));
}

test('a fast stream keeps its bytes in order while it enters and leaves bypasses', async () => {
  const { bypasses, clock, stream } = await openTunnel();
  const slowed = new Set<Socket>();
  await expectEcho(stream, () => {
    const latest = bypasses.at(-1);
    if (!latest || latest.bytesRead < 2_000_000 || slowed.has(latest)) return false;
    // The second check of the bypass finds no new bytes, although some are on their way.
    slowed.add(latest);
    clock.advance(20_000);
    return slowed.size === 4;
  });
  await vi.waitUntil(() => bypasses.every(({ destroyed }) => destroyed));
});

test('a stream that ends on a bypass delivers all its bytes', async () => {
  const { bypasses, stream } = await openTunnel();
  await expectEcho(stream, () => (bypasses[0]?.bytesRead ?? 0) > 5_000_000);
  await vi.waitUntil(() => bypasses[0]?.destroyed);
});

test('connections/bypass-only-ciphertext: other streams stay in the tunnel', async () => {
  const { offers, stream } = await openTunnel({ isEncrypted: false });
  await expectEcho(stream, (blocks) => blocks === 200);
  expect(offers.count).toBe(0);
});

test('a firewall that blocks bypasses costs one attempt', async () => {
  const { offers, stream } = await openTunnel({ isBlocked: true });
  let after = 0;
  await expectEcho(stream, () => offers.count > 0 && ++after > 200);
  expect(offers.count).toBe(1);
});

test('a bypass that is cut fails its stream, instead of skipping bytes', async () => {
  const { bypasses, stream } = await openTunnel();
  const echo = expectEcho(stream, () => {
    const [bypass] = bypasses;
    if (bypass && !bypass.destroyed && bypass.bytesRead > 2_000_000) bypass.resetAndDestroy();
    return false;
  });
  await expect(echo).rejects.toThrow(/cut|reset/);
});

test('a token works once, and other connections keep their first bytes', async () => {
  const { address, gate, others } = await openTunnel();
  const { token } = gate.expect((socket) => socket.end());
  const pending = gate.expect(() => undefined);
  expect(await text(connect(address).end(token))).toBe('ok');
  connect(address).end(token);
  await vi.waitUntil(() => others.length === 2);
  expect(await text(must(others[1], 'the connection'))).toBe(token);
  pending.cancel();
});
