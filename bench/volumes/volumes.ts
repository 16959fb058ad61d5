/**
 * Snapshots and restores of a Postgres over a link of 100 Mbit/s, beside restic (ADR 0031).
 *
 * A one-box site runs Debian's Postgres with a table of 1 GB, behind a link that the kernel limits
 * to 100 Mbit/s. `--megabytes 100` makes the table smaller. The benchmark takes a snapshot, adds 10
 * MB of rows and takes another. It then deletes the site's local snapshots, restores from the root
 * with `--discard-current`, and counts the rows. restic does the same with its default settings,
 * against `rclone serve restic` beside the root, so install `rclone` first. Unlike Tendril, it
 * neither freezes nor restarts the database.
 *
 * The extra memory is the peak resident memory of `tendril` and its tools, minus the idle value.
 * Tendril runs restic at a low priority, so the times mean little on a busy machine.
 *
 * An idle site with the default backup passes a night in which its data has not changed, by a step
 * of the clocks. The bytes on its link in the 45 s after the step are compared with those of the 45
 * s before it.
 *
 * Finally, `tendril migrate` moves the database to a second node over 1 Gbit/s, and two passes of
 * rsync move it back. A client inserts up to ten rows a second. The downtime is the longest gap
 * between two commits, minus the gap that a stop and a start with `pg_ctl` cause.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readOrNull } from '../../src/adapters/shared/linux/proc.ts';
import { assert } from '../../src/core/base/assert.ts';
import { Network } from '../../test/rig/network.ts';
import { type Bench, type BenchContext, type Figure, figure, timeOf } from '../bench.ts';
import { readCpuMs } from '../process-usage.ts';
import { withDeployment } from '../with-deployment.ts';
import { measureMove } from './move.ts';
import { measureQuietNight } from './quiet-night.ts';
import { BenchShop, BOUND_MS, SITE } from './shop.ts';

const UPLINK_MEGABITS = 100;
const ADDED_MB = 10;
const SAMPLE_MS = 50;
/** restic's exit code if a file has vanished. Postgres recycles its WAL files during a backup. */
const RESTIC_INCOMPLETE = 3;
/** A process below this size is a shell or a wrapper, whose forks may have children. */
const SHELL_MB = 20;

export const volumes: Bench = {
  async run(context) {
    const network = await Network.open();
    // Behind one router, packets stay in the kernel.
    const add = (name: string) => network.addBehind('router', name);
    try {
      const night = await measureQuietNight(network);
      return await withDeployment({ network: { add } }, async (edge) => {
        const shop = new BenchShop(edge);
        try {
          context.logProgress(`filling Postgres with ${context.megabytes} MB`);
          await shop.open(context.megabytes);
          const figures = await measureBackups(shop, network, context);
          context.logProgress('moving the database');
          return [...figures, await measureMove(shop, network), night];
        } finally {
          await shop.close();
        }
      });
    } finally {
      await network.close();
    }
  },
};

async function measureBackups(
  shop: BenchShop,
  network: Network,
  { logProgress }: BenchContext,
): Promise<Figure[]> {
  const { edge } = shop;
  const box = edge.node(SITE);
  for (const name of ['root', SITE]) await network.limitRate(name, UPLINK_MEGABITS);
  const readBytes = await network.countBytes('root');
  const readCpu = () => readCpuMs(box.pid) + readCpuMs(edge.root.pid);
  const idleMb = residentMbOf(box.pid);
  const measure = async (what: string, work: () => Promise<unknown>) => {
    await shop.run(SITE, 'sync', '-f', edge.directory);
    const [bytes, cpuMs] = [await readBytes(), readCpu()];
    let extraMb = 0;
    const sampler = setInterval(() => {
      extraMb = Math.max(extraMb, residentMbOf(box.pid) - idleMb);
    }, SAMPLE_MS);
    const seconds = (await timeOf(work).finally(() => clearInterval(sampler))) / 1_000;
    const mb = ((await readBytes()) - bytes) / 1e6;
    logProgress(`${what}: ${seconds.toFixed(1)} s, ${mb.toFixed(1)} MB`);
    return { seconds, mb, extraMb, cpuMs: readCpu() - cpuMs };
  };
  const restic = await startRestic(shop);
  const snapshot = () => shop.tendril('volume snapshot db');
  const backUp = () =>
    restic('backup', shop.volumeAt(SITE)).catch((error: { readonly code?: unknown }) => {
      if (error.code !== RESTIC_INCOMPLETE) throw error;
    });
  const sizeMb = Number(await shop.query("select pg_database_size('postgres')")) / 1e6;

  const first = await measure('first snapshot', snapshot);
  const resticFirst = await measure('restic init and backup', () => restic('init').then(backUp));
  await shop.addRows(ADDED_MB);
  const next = await measure('second snapshot', snapshot);
  const resticNext = await measure('restic backup', backUp);

  await loseLocalData(shop);
  const restore = await measure('restore', () =>
    shop.tendril('volume restore db --yes --discard-current'),
  );
  await shop.untilReady();
  assert(Number(await shop.query('select count(*) from sales')) === shop.rows, 'all rows are back');
  const target = join(edge.directory, 'restored');
  const resticRestore = await measure('restic restore and sync', async () => {
    await restic('--no-cache', 'restore', 'latest', '--target', target);
    await shop.run(SITE, 'sync', '-f', target);
  });
  return [
    figure({ name: 'size of the database', unit: 'MB' }, [sizeMb]),
    figure(
      {
        name: `uplink traffic after ${ADDED_MB} MB of new rows`,
        unit: 'MB',
        goal: { atMost: 50 },
        comparison: `restic: ${resticNext.mb.toFixed(1)} MB`,
      },
      [next.mb],
    ),
    compareTimes('first snapshot with its copy', first.seconds, resticFirst.seconds),
    compareTimes('restore from the root', restore.seconds, resticRestore.seconds),
    figure(
      { name: 'peak of extra memory on the node', unit: 'MB', goal: { atMost: 200 } },
      [first, next, restore].map(({ extraMb }) => extraMb),
      (samples) => Math.max(...samples),
    ),
    figure({ name: 'CPU time of site and root for the first copy', unit: 'ms/MB' }, [
      first.cpuMs / first.mb,
    ]),
  ];
}

/** Like a new box, the node then has no snapshot of its own to restore from. */
async function loseLocalData(shop: BenchShop): Promise<void> {
  const { edge } = shop;
  const box = edge.node(SITE);
  await shop.query('drop table sales');
  await box.stop();
  await rm(join(box.directory, 'backups'), { recursive: true });
  await box.start();
  await edge.until(
    'the site is back',
    () => shop.tendril('volume ls db/data').then(() => true),
    BOUND_MS,
  );
}

function compareTimes(name: string, seconds: number, resticSeconds: number): Figure {
  const comparison = `${seconds.toFixed(1)} s; restic: ${resticSeconds.toFixed(1)} s`;
  return figure({ name, unit: '× restic', goal: { atMost: 1.15 }, comparison }, [
    seconds / resticSeconds,
  ]);
}

/** Serves a repository beside the root. The result runs restic at the site, with its defaults. */
async function startRestic(shop: BenchShop) {
  const address = `${shop.addressOf('root')}:8000`;
  shop.serve(
    'root',
    'rclone',
    '-q',
    'serve',
    'restic',
    '--addr',
    address,
    join(shop.edge.directory, 'restic'),
  );
  const probe = () => shop.run(SITE, 'curl', '-s', `${address}/config`).then(() => true);
  await shop.edge.until('rclone listens', probe, BOUND_MS);
  return (...words: string[]) =>
    shop.run(SITE, 'restic', '-q', '-r', `rest:http://${address}/`, ...words);
}

/** The memory of a process and its descendants, without Postgres. */
function residentMbOf(pid: number): number {
  const status = readOrNull(`/proc/${pid}/status`) ?? '';
  if (status.startsWith('Name:\tpostgres')) return 0;
  const ownMb = (Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024) / 1e6;
  const children: string[] = readOrNull(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? [];
  // Between fork and exec, a child reports the memory of its parent.
  const commandOf = (one: number | string) => readOrNull(`/proc/${one}/cmdline`);
  return children
    .filter((child) => commandOf(child) !== commandOf(pid) || ownMb < SHELL_MB)
    .reduce((sum, child) => sum + residentMbOf(Number(child)), ownMb);
}
