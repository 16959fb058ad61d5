import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { acceptFromQemu } from './migration-sockets.ts';

test('a QEMU that connects again and again gets one connection', async () => {
  const own = mkdtempSync(join(tmpdir(), 'tendril-sockets-'));
  const accepted: Socket[] = [];
  onTestFinished(() => {
    for (const socket of accepted) socket.destroy();
    rmSync(own, { recursive: true });
  });
  const dial = () => connect(join(own, 'memory')).resume();
  const ask = async () => {
    await once(dial(), 'connect');
    await Promise.all([dial(), dial()].map((socket) => once(socket, 'close')));
  };
  await acceptFromQemu({ own, work: own }, 'memory', (socket) => accepted.push(socket), ask);
  expect(accepted).toHaveLength(1);
});
