import { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import { readClientHello } from './client-hello.ts';

/** What a TLS client sends first. */
function helloFor(servername: string | undefined): Promise<Buffer> {
  return new Promise((resolve) => {
    const wire = new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _encoding, done) => {
        done();
        resolve(bytes);
      },
    });
    connect({ socket: wire, ...(servername && { servername }) }).on('error', () => undefined);
  });
}

/** The same message in records of this size. */
function split(hello: Buffer, size: number): Buffer {
  const message = hello.subarray(5);
  const records: Buffer[] = [];
  for (let at = 0; at < message.length; at += size) {
    const part = message.subarray(at, at + size);
    records.push(Buffer.from([22, 3, 1, part.length >> 8, part.length & 0xff]), part);
  }
  return Buffer.concat(records);
}

test('the server name of a TLS client, as soon as its message is complete', async () => {
  const hello = await helloFor('Shop.example.org');
  const read = { kind: 'read', name: 'shop.example.org' };
  expect(readClientHello(hello)).toEqual(read);
  expect(readClientHello(split(hello, 50))).toEqual(read);
  for (let length = 0; length < hello.length; length += 1)
    expect(readClientHello(hello.subarray(0, length)), String(length)).toEqual({
      kind: 'incomplete',
    });
});

test('a TLS client may send no name', async () => {
  expect(readClientHello(await helloFor(undefined))).toEqual({ kind: 'read', name: null });
});

test('other protocols and broken messages are invalid', async () => {
  expect(readClientHello(Buffer.from('GET / HTTP/1.1\r\n'))).toEqual({ kind: 'invalid' });
  const hello = await helloFor('shop.example.org');
  for (let at = 0; at < hello.length; at += 1) {
    const broken = Buffer.from(hello);
    broken[at] = 255;
    expect(['read', 'incomplete', 'invalid']).toContain(readClientHello(broken).kind);
  }
  hello.writeUInt8(255, 5 + 4 + 34); // the session is longer than the message
  hello.writeUInt8(255, 5 + 4 + 34 + 1 + 32);
  expect(readClientHello(hello)).toEqual({ kind: 'invalid' });
});
