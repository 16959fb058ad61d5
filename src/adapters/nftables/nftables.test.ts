/** Runs the real `nft`, in network namespaces of its own, so it needs root. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ENV } from '../shared/networks/network-programs.ts';
import { Nftables } from './nftables.ts';

/** Resolves with the folder in which `written` receives the rules. */
async function makeNftHangOnce(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-nft-'));
  const { PATH } = ENV;
  onTestFinished(async () => {
    ENV.PATH = PATH;
    await rm(folder, { recursive: true });
  });
  const hangsOnce = `#!/bin/sh
    PATH='${PATH}'
    cd '${folder}'
    mkdir started 2>/dev/null && exec sleep 60
    [ "$1" = -f ] || exec unshare --net nft "$@"
    tee written | unshare --net nft "$@"`;
  await writeFile(join(folder, 'nft'), hangsOnce, { mode: 0o755 });
  ENV.PATH = `${folder}:${PATH}`;
  return folder;
}

test('a timeout is reported, and does not count as a kernel without tables for bridges', async () => {
  const folder = await makeNftHangOnce();
  const firewall = new Nftables('n1');
  const client = { address: '198.18.0.1' };
  const closed = [{ port: 5432, containerPort: 5432, protocol: 'tcp', reach: 'services' }] as const;
  const write = () => firewall.replace([{ client, services: [], closed }]);

  await expect(write()).rejects.toThrow('firewall rules: nft did not finish within 10 s');
  await write();
  await firewall.isIntact(); // waits for the listing, which still needs the folder
  expect(await readFile(join(folder, 'written'), 'utf8')).toContain('table bridge tendril-n1');
});

test.each(['findObstacle', 'findKeptPortObstacle'] as const)(
  '%s rejects after a timeout, so that no instance starts without its rules',
  async (probe) => {
    await makeNftHangOnce();
    const firewall = new Nftables('n1');
    await expect(firewall[probe]()).rejects.toMatchObject({ code: 'runtime_failed' });
    expect(await firewall[probe]()).toBeNull();
  },
);

test('a missing nft is an obstacle', async () => {
  await makeNftHangOnce();
  ENV.PATH = '/nonexistent';
  expect(await new Nftables('n1').findObstacle()).toContain('nft is not installed');
});

test("closeInside retries after a timeout, so that the container's ports do not stay open", async () => {
  const folder = await makeNftHangOnce();
  await writeFile(join(folder, 'nsenter'), '#!/bin/sh\nshift 2\nexec nft "$@"', { mode: 0o755 });
  const client = { address: '198.18.0.1', gateway: '127.0.0.1', pid: process.pid };
  const closed = [{ port: 5432, containerPort: 5432, protocol: 'tcp', reach: 'services' }] as const;
  expect(await new Nftables('n1').closeInside(client, closed)).toBeNull();
  expect(await readFile(join(folder, 'written'), 'utf8')).toContain('5432');
});
