import { type Duplex, duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { join } from '../../../adapters/streams/join.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { PortFailure, PublishedPort } from '../../../core/model/messages/publication.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { PortPublisher } from './port-publisher.ts';

const published = (more: Partial<PublishedPort> = {}): PublishedPort => ({
  at: '',
  port: 443,
  service: 'shop',
  proxyProtocol: false,
  ...more,
});

/** Ports of a machine, and services that answer with their name and what they have received. */
class Machine {
  readonly clock = new VirtualClock();
  readonly #accept = new Map<number, (user: Duplex) => void>();
  readonly taken = new Set<number>();
  readonly connected: Duplex[] = [];
  closed: readonly PortFailure[] = [];
  readonly publisher = new PortPublisher({
    clock: this.clock,
    join,
    logger: silentLogger,
    listen: async (port, accept) => {
      if (this.taken.has(port)) throw new CodedError('port_in_use', String(port));
      this.#accept.set(port, accept);
      return { close: () => this.#accept.delete(port) };
    },
    connect: async (service, host) => {
      if (service === 'broken') throw new CodedError('unavailable', service);
      const [near, far] = duplexPair();
      far.write(`${service} ${host}:`);
      far.pipe(far);
      this.connected.push(near);
      return near;
    },
    onClosed: (ports) => {
      this.closed = ports;
    },
  });

  async user(port = 443, remoteAddress = '192.0.2.1'): Promise<Duplex> {
    const [near, far] = duplexPair();
    const accept = await vi.waitUntil(() => this.#accept.get(port));
    accept(Object.assign(far, { remoteAddress }));
    return near;
  }

  isOpen(port: number): boolean {
    return this.#accept.has(port);
  }
}

test('users are connected with the service, and it answers', async () => {
  const machine = new Machine();
  machine.publisher.publish([published()]);
  const user = await machine.user();
  user.end('hello');
  expect(await text(user)).toBe('shop undefined:hello');
});

test('each host has its service, and the bytes of the user are unchanged', async () => {
  const machine = new Machine();
  const hosts = ['shop.example.org', 'blog.example.org'];
  machine.publisher.publish(hosts.map((host) => published({ host, service: host.slice(0, 4) })));
  const user = await machine.user();
  const sent: Buffer[] = [];
  const [near, far] = duplexPair();
  far.on('data', (bytes: Buffer) => {
    sent.push(bytes);
    user.write(bytes);
  });
  connectSecurely({ socket: near, servername: 'blog.example.org' }).on('error', () => undefined);
  const received: Buffer[] = [];
  user.on('data', (bytes: Buffer) => received.push(bytes));
  const expected = () => Buffer.concat([Buffer.from('blog blog.example.org:'), ...sent]);
  await vi.waitFor(() => expect(Buffer.concat(received)).toEqual(expected()));
  expect(sent).not.toEqual([]);
});

test('a user who sends the name of the host byte by byte is disconnected', async () => {
  const machine = new Machine();
  machine.publisher.publish([published({ host: 'shop.example.org' })]);
  const user = await machine.user();
  const begin = [22, 3, 1, 64, 0, 1, 0, 63, 0];
  for (let at = 0; at < limits.clientHelloPackets; at++) user.write(Uint8Array.of(begin[at] ?? 0));
  await vi.waitUntil(() => machine.publisher.uses[0]?.refused === 1);
});

test('a port that is taken is reported, and opened as soon as it is free', async () => {
  const machine = new Machine();
  machine.taken.add(443);
  machine.publisher.publish([published(), published({ port: 80 })]);
  await vi.waitUntil(() => machine.closed.length === 1);
  expect(machine.closed).toMatchObject([{ port: 443, service: 'shop' }]);
  expect(machine.isOpen(80)).toBe(true);
  machine.taken.clear();
  machine.clock.advance(60_000);
  await vi.waitUntil(() => machine.isOpen(443) && machine.closed.length === 0);
});

test('a port closes, with its users, when nothing publishes it', async () => {
  const machine = new Machine();
  machine.publisher.publish([published()]);
  await machine.user();
  await vi.waitUntil(() => machine.connected.length === 1);
  machine.publisher.publish([]);
  expect(machine.isOpen(443)).toBe(false);
  await vi.waitUntil(() => machine.connected[0]?.destroyed);
});

test('a program gets the address of its user first', async () => {
  const machine = new Machine();
  machine.publisher.publish([published({ proxyProtocol: true })]);
  const user = await machine.user();
  user.end('hello');
  expect(await text(user)).toMatch(/^shop undefined:\r\n\r\n\0\r\nQUIT\n.*hello$/s);
});

test('unauthenticated clients disturb nobody', async () => {
  const machine = new Machine();
  machine.publisher.publish([published({ host: 'shop.example.org' }), published({ port: 80 })]);
  const silent = await machine.user();
  const wrong = await machine.user();
  wrong.write('GET / HTTP/1.1\r\n\r\n');
  await vi.waitUntil(() => machine.publisher.uses[0]?.refused === 1);
  machine.clock.advance(limits.clientHelloMs);
  await vi.waitUntil(() => machine.publisher.uses[0]?.refused === 2);
  expect(machine.connected).toEqual([]);
  silent.destroy();
  for (let count = 0; count <= limits.publishedConnections; count += 1) await machine.user(80);
  const { publishedConnections: open } = limits;
  expect(machine.publisher.uses[1]).toEqual({ port: 80, open, refused: 1 });
});

test('an address that holds all connections of a port keeps no other address out', async () => {
  const machine = new Machine();
  machine.publisher.publish([published({ port: 80 })]);
  for (let count = 0; count < limits.publishedConnections; count += 1) await machine.user(80);
  const user = await machine.user(80, '192.0.2.2');
  for (let count = 0; count < 10; count += 1) await machine.user(80);
  user.end('hello');
  expect(await text(user)).toBe('shop undefined:hello');
  expect(machine.publisher.uses[0]?.refused).toBe(10);
});
