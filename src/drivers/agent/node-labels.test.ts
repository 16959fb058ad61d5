import { expect, test } from 'vitest';
import { silentLogger } from '../../ports/logger.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { MemoryDisk } from '../../sim/memory/disk.ts';
import { MemoryStore } from '../../sim/memory/store.ts';
import { Retries } from '../retries.ts';
import { NodeLabels } from './node-labels.ts';

test('the labels that the parent has changed count after a restart without it', async () => {
  const clock = new VirtualClock();
  const disk = new MemoryDisk(clock);
  const start = async () => {
    const retries = new Retries({ clock, logger: silentLogger });
    const announced = { name: 'n1', labels: { site: 'north', old: 'yes' } };
    const labels = new NodeLabels(
      { logger: silentLogger, store: new MemoryStore(disk), retries },
      announced,
    );
    await labels.restore();
    return labels;
  };
  const before = await start();
  expect(before.labels).toEqual({ site: 'north', old: 'yes' });
  const saved = before.change({ site: 'south', old: null });
  expect(before.labels).toEqual({ site: 'south' });
  clock.advance(1);
  await saved;
  const { syncs } = disk;
  await before.change({ old: null, site: 'south' });
  expect(disk.syncs).toBe(syncs); // an idle node writes nothing
  expect((await start()).labels).toEqual({ site: 'south' });
});
