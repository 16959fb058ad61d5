/** What a node does with the configs and secrets that it gets as files. */
import { beforeEach, expect, test } from 'vitest';
import { CodedError } from '../../core/model/errors.ts';
import type { ContentsReport } from '../../core/model/messages/node-contents.ts';
import { silentLogger } from '../../ports/logger.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { MemoryDisk } from '../../sim/memory/disk.ts';
import { MemoryNodeFiles } from '../../sim/memory/node-files.ts';
import { MemoryStore } from '../../sim/memory/store.ts';
import { Retries } from '../retries.ts';
import { NodeContentsDriver } from './node-contents.ts';

let clock: VirtualClock;
let disk: MemoryDisk;
let files: MemoryNodeFiles;
let labels: Record<string, string>;
let reports: readonly ContentsReport[];
beforeEach(() => {
  clock = new VirtualClock();
  disk = new MemoryDisk(clock);
  files = new MemoryNodeFiles();
  labels = { till: '7' };
  reports = [];
});

async function start(open = (text: string) => text): Promise<NodeContentsDriver> {
  const driver = new NodeContentsDriver({
    files,
    logger: silentLogger,
    node: { name: 'n1', labels },
    open,
    store: new MemoryStore(disk),
    retries: new Retries({ clock, logger: silentLogger }),
    changed: (now) => {
      reports = now;
    },
    failed: (error) => {
      throw error;
    },
  });
  await driver.restore();
  return driver;
}

const config = (text: string) => ({
  id: 'Config/motd',
  select: '',
  digest: text,
  data: { text },
});
const secret = { id: 'Secret/vpn', select: '', digest: 's', data: {}, sealed: ['[{"key":"k"}]'] };

/** The node works, and its disk with it. */
async function settle(driver: NodeContentsDriver): Promise<void> {
  let isDone = false;
  const closed = driver.close().then(() => {
    isDone = true;
  });
  while (!isDone) {
    clock.runNext();
    await new Promise((resolve) => setImmediate(resolve));
  }
  await closed;
}

test('it has them after a reboot without its orchestrator, and writes nothing twice', async () => {
  const driver = await start();
  driver.received({ set: [config('a'), secret], unset: [] });
  await settle(driver);
  const written = [
    ['Config/motd', { text: 'a' }],
    ['Secret/vpn', { key: 'k' }],
  ];
  expect([...files]).toEqual(written);
  expect(reports).toMatchObject([
    { digest: 'a', ready: 1 },
    { digest: 's', ready: 1 },
  ]);
  const { syncs } = disk;
  driver.received({ set: [config('a')], unset: [] });
  await settle(driver);

  files = new MemoryNodeFiles();
  const again = await start();
  expect([...files]).toEqual(written);
  expect(disk.syncs).toBe(syncs);
  again.received({ set: [], unset: ['Config/motd', 'Secret/vpn'] });
  await settle(again);
  expect([files.size, reports]).toEqual([0, []]);
});

test('it says why it lacks one, and tries again when that can help', async () => {
  const driver = await start();
  const till = config(`till \${node.labels.till}`);
  const door = config(`door \${node.labels.door}`);
  driver.received({ set: [door], unset: [] });
  await settle(driver);
  const missing = expect.stringContaining('node.labels.door');
  expect(reports).toMatchObject([{ ready: 0, lacking: 1, examples: [{ reason: missing }] }]);
  labels.door = '2';
  driver.refresh();
  await settle(driver);
  expect([...files.values(), reports]).toMatchObject([{ text: 'door 2' }, [{ ready: 1 }]]);

  const write = files.write.bind(files);
  files.write = () => {
    files.write = write;
    return Promise.reject(new CodedError('disk_full', 'the disk'));
  };
  driver.received({ set: [till], unset: [] });
  await settle(driver);
  expect([...files.values(), reports]).toMatchObject([{ text: 'till 7' }, [{ ready: 1 }]]);
});

test('a secret that is sealed for another key is not reported, so the parent sends it again', async () => {
  const driver = await start(() => {
    throw new Error('another key');
  });
  driver.received({ set: [secret], unset: [] });
  await settle(driver);
  expect([files.size, reports]).toEqual([0, []]);
});
