/** Other streams give up after half a minute. */
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { Network } from '../../rig/network.ts';
import { startCommand } from '../../rig/running-command.ts';

const OUTAGE_MS = 45_000;

test.concurrent.each(['root', 'garching-1'])(
  'logs SERVICE -f waits for %s, however long it is away',
  async (name) => {
    const site = await startDeployment({ clusters: { garching: 1 } });
    try {
      await site.apply('root', 'counter', {
        command: ['sh', '-c', 'n=0; while :; do n=$((n+1)); echo $n; sleep 0.1; done'],
        disconnect: { lostAfter: '10m' },
      });
      const followed = startCommand(site, '--context', 'root', 'logs', 'counter', '-f');
      const numbers = () =>
        [...followed.said.stdout.matchAll(/ (\d+)\n/g)].map(([, n]) => Number(n));
      await followed.says('| 3\n');
      await site.node(name).kill();
      const endMs = Date.now() + OUTAGE_MS;
      await site.until('the outage is over', () => Date.now() > endMs, 2 * OUTAGE_MS);
      const before = numbers().length;
      await site.node(name).start();
      await site.until('the output continues', () => numbers().length > before + 100, 60_000);
      await followed.interrupt();
      expect(numbers()).toEqual(numbers().map((_, at) => at + 1));
    } finally {
      await site.close();
    }
  },
  180_000,
);

// The site gives up the quiet connection during the outage, and its reset never arrives.
test.concurrent("logs SERVICE -f continues after a site's uplink has dropped all packets", async () => {
  const network = await Network.open();
  const site = await startDeployment({ clusters: { garching: 1 }, network });
  try {
    const file = join(site.directory, 'lines');
    await appendFile(file, 'before\n', { mode: 0o644 });
    await site.apply('root', 'quiet', {
      command: ['tail', '-f', file],
      disconnect: { lostAfter: '10m' },
    });
    const followed = startCommand(site, '--context', 'root', 'logs', 'quiet', '-f');
    await followed.says('| before\n');
    await network.setCut('garching', 'root', true);
    const endMs = Date.now() + OUTAGE_MS;
    await site.until('the outage is over', () => Date.now() > endMs, 2 * OUTAGE_MS);
    await network.heal();
    await appendFile(file, 'after\n');
    const hasContinued = () => followed.said.stdout.includes('| after\n');
    await site.until('the output continues', hasContinued, 90_000);
    await followed.interrupt();
    expect(followed.said.stdout.match(/\| \w+/g)).toEqual(['| before', '| after']);
  } finally {
    await site.abandon();
    await network.close();
  }
}, 240_000);
