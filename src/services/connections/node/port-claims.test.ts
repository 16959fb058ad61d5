import { expect, test } from 'vitest';
import { PortClaims } from './port-claims.ts';

function createDisk() {
  const disk = { content: null as Uint8Array | null, isFull: false, writes: 0 };
  const store = {
    read: async () => disk.content,
    remove: async () => undefined,
    write: async (_name: string, content: Uint8Array) => {
      if (disk.isFull) throw new Error('ENOSPC');
      disk.content = content;
      disk.writes += 1;
    },
  };
  const start = async (...published: number[]) => {
    const claims = new PortClaims({ logger: { warn: () => undefined }, store });
    await claims.restore();
    await claims.retain(published);
    return claims;
  };
  return { disk, start };
}

test('a claim survives a restart, and ends when its port is no longer published', async () => {
  const { disk, start } = createDisk();
  const first = await start(80, 443, 8080);
  await Promise.all([first.add(80), first.add(443)]);
  expect([...(await start(80, 443, 8080)).ports]).toEqual([80, 443]);
  expect(disk.writes).toBe(1);
  await expect((await start(443)).add(80)).rejects.toMatchObject({ code: 'not_found' });
  expect([...(await start(80, 443)).ports]).toEqual([443]);
});

test('neither a damaged document nor a full disk closes a port', async () => {
  const { disk, start } = createDisk();
  Object.assign(disk, { content: Uint8Array.of(0), isFull: true });
  const claims = await start(80);
  await claims.add(80);
  expect([...claims.ports]).toEqual([80]);
  disk.isFull = false;
  await claims.save();
  expect([...(await start(80)).ports]).toEqual([80]);
});
