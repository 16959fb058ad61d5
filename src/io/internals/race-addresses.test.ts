/** Names with several addresses, all of them on loopback. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, isIP, type LookupFunction } from 'node:net';
import { text } from 'node:stream/consumers';
import { createServer as createTlsServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Certificates } from '../../../test/rig/certificates.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { dial } from '../dial.ts';

const WAIT = { timeout: 20_000 };

function nameWith(port: number, ...addresses: string[]) {
  const found = addresses.map((address) => ({ address, family: isIP(address) }));
  const lookup: LookupFunction = (_name, _options, done) => done(null, found);
  return { host: 'localhost', port, lookup };
}

async function listen(server: ReturnType<typeof createServer>, port = 0, host = '127.0.0.1') {
  onTestFinished(() => void server.close());
  await once(server.listen(port, host), 'listening');
  return (server.address() as AddressInfo).port;
}

const SLOW_SERVER = `
  const server = require('net').createServer((socket) => socket.on('error', () => {}).end('slow'));
  server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    require('fs').writeSync(1, String(server.address().port));
    require('fs').readSync(0, Buffer.alloc(1));
  });`;

/** The kernel drops each SYN to this server until `release`, because its backlog is full. */
async function startSlowServer() {
  const child = spawn(process.execPath, ['-e', SLOW_SERVER]);
  onTestFinished(() => void child.kill());
  const port = Number(String(await once(child.stdout, 'data')));
  for (const _ of ['first', 'second']) {
    const filler = connect(port, '127.0.0.1').on('error', () => undefined);
    onTestFinished(() => void filler.destroy());
    await once(filler, 'connect');
  }
  const synSent = `:${port.toString(16).toUpperCase().padStart(4, '0')} 02 `;
  const isDialled = () => readFileSync('/proc/net/tcp', 'utf8').includes(synSent);
  return { isDialled, port, release: () => child.stdin.end('x') };
}

test('a slow attempt stays alive while the later addresses are tried', async () => {
  const { port, release } = await startSlowServer();
  const socket = dial(nameWith(port, '127.0.0.1', '::1'));
  // A second dial shows when the delay between attempts has passed.
  await listen(
    createServer((client) => client.end()),
    port,
    '127.0.0.2',
  );
  await text(dial(nameWith(port, '127.0.0.1', '127.0.0.2')));
  release();
  expect(await text(socket)).toBe('slow');
});

test('a later address wins over a silent one, with one connection', async () => {
  const { isDialled, port } = await startSlowServer();
  let connections = 0;
  const server = createServer((client) => {
    connections += 1;
    client.write('hello ');
    client.pipe(client);
  });
  await listen(server, port, '127.0.0.2');
  const socket = dial(nameWith(port, '127.0.0.1', '127.0.0.2')).end('written early');
  await once(socket, 'connect');
  expect([socket.remoteAddress, isDialled()]).toEqual(['127.0.0.2', false]);
  expect([await text(socket), connections]).toEqual(['hello written early', 1]);
});

test('destroying the socket ends its attempts', async () => {
  const { isDialled, port } = await startSlowServer();
  const socket = dial(nameWith(port, '127.0.0.1', '127.0.0.2'));
  await vi.waitUntil(isDialled, WAIT);
  await once(socket.destroy(), 'close');
  expect(isDialled()).toBe(false);
});

test('the families alternate, and addresses above the limit are not tried', async () => {
  const port = await listen(createServer((client) => client.end('hello')));
  const many = (address: string) => Array<string>(limits.dialledAddresses).fill(address);
  expect(await text(dial(nameWith(port, ...many('::1'), '127.0.0.1')))).toBe('hello');
  const refused = text(dial(nameWith(port, ...many('127.0.0.2'), '127.0.0.1')));
  await expect(refused).rejects.toMatchObject({ code: 'ECONNREFUSED', address: '127.0.0.2' });
});

test('TLS keeps its server name, and resumes sessions', async () => {
  const { caPem, certificatePem, keyPem } = await (await Certificates.make()).serverIdentity();
  const server = createTlsServer({ cert: certificatePem, key: keyPem }, (client) =>
    client.on('error', () => undefined).end(`${Reflect.get(client, 'servername')}`),
  );
  const to = nameWith(await listen(server), '127.0.0.2', '127.0.0.1');
  const trust = { ca: caPem, checkServerIdentity: () => undefined };
  const first = dial(to, trust);
  const [[session], name] = await Promise.all([once(first, 'session'), text(first)]);
  const second = dial(to, { ...trust, session }).resume();
  await once(second, 'secureConnect');
  expect([name, second.isSessionReused()]).toEqual(['localhost', true]);
});
