import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { fstatSync, readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { descriptorOf } from './descriptor.ts';

test('an open socket has a descriptor, and a closed one has none', async () => {
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  expect(fstatSync(descriptorOf(socket)).isSocket()).toBe(true);
  await once(socket.destroy(), 'close');
  expect(descriptorOf(socket)).toBe(-1);
});

test.each(['bin/tendril', 'src/io/internals/v8-flags.ts'])('V8 knows the flags of %s', (path) => {
  const flags = readFileSync(path, 'utf8').match(/(?<=[ '`]--(no-)?)(?!no-)[a-z-]+/g) ?? [];
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  expect(flags).toContain('maglev');
  expect(flags.filter((flag) => !known.includes(`  --${flag} `))).toEqual([]);
});
