/** The downtime of a Postgres that moves within its site, beside two passes of rsync (ADR 0032). */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '../../src/core/base/assert.ts';
import type { Network } from '../../test/rig/network.ts';
import { type Figure, figure } from '../bench.ts';
import { type BenchShop, BOUND_MS, SITE } from './shop.ts';

const TARGET = 'spare';
const LAN_MEGABITS = 1_000;
const SALE_INTERVAL_MS = 100;

export async function measureMove(shop: BenchShop, network: Network): Promise<Figure> {
  const { edge } = shop;
  await edge.addNode(TARGET, SITE);
  for (const name of [SITE, TARGET]) await network.limitRate(name, LAN_MEGABITS);
  const [instance] = await edge.running('root', 'db', 1, BOUND_MS);
  const moved = await measureDowntime(shop, () =>
    shop.tendril(`migrate ${instance?.id} --to ${SITE}/${TARGET}`),
  );
  await shop.query('select 1', TARGET);
  await edge.remove('root', 'db');
  const { copied, restarted } = await moveBackByHand(shop);
  return figure(
    {
      name: 'downtime of a move, beyond a stop and a start',
      unit: 's',
      goal: { atMost: 5 },
      comparison: `two passes of rsync: ${(copied - restarted).toFixed(1)} s; stop and start: ${restarted.toFixed(1)} s`,
    },
    [moved - restarted],
  );
}

async function moveBackByHand(shop: BenchShop) {
  const { edge } = shop;
  const folderOf = (node: string) => join(edge.directory, `by-hand-${node}`);
  await shop.run(TARGET, 'mv', join(shop.volumeAt(TARGET), 'pg'), folderOf(TARGET));
  await mkdir(folderOf(SITE));
  const config = join(edge.directory, 'rsyncd.conf');
  await writeFile(config, `[db]\npath = ${folderOf(SITE)}\nread only = no\nuid = 0\ngid = 0\n`);
  shop.serve(
    SITE,
    'rsync',
    '--daemon',
    '--no-detach',
    `--config=${config}`,
    '--dparam=reverselookup=no',
  );
  const control = (node: string, action: 'start' | 'stop') =>
    shop.controlPostgres(node, folderOf(node), action);
  const copy = () =>
    shop.run(
      TARGET,
      'rsync',
      '-a',
      '--delete',
      '--inplace',
      '--fsync',
      '--modify-window=-1',
      `${folderOf(TARGET)}/`,
      `${shop.addressOf(SITE)}::db`,
    );
  try {
    await control(TARGET, 'start');
    const restarted = await measureDowntime(shop, async () => {
      await control(TARGET, 'stop');
      await control(TARGET, 'start');
    });
    const copied = await measureDowntime(shop, async () => {
      await copy();
      await control(TARGET, 'stop');
      await copy();
      await control(SITE, 'start');
    });
    return { copied, restarted };
  } finally {
    for (const node of [SITE, TARGET]) await control(node, 'stop').catch(() => undefined);
  }
}

/** The longest time between two sales during `work`, in seconds. Checks that none is lost. */
async function measureDowntime(shop: BenchShop, work: () => Promise<void>): Promise<number> {
  const query = (sql: string) => shop.query(sql).catch(() => shop.query(sql, TARGET));
  const sales: { id: number; atMs: number }[] = [];
  const sell = async () => {
    const id = ++shop.rows;
    await query(`insert into sales (id) values (${id})`);
    return sales.push({ id, atMs: performance.now() });
  };
  await sell();
  let isDone = false;
  const keepSelling = async () => {
    for (; !isDone; await sleep(SALE_INTERVAL_MS)) await sell().catch(() => undefined);
  };
  const working = work().finally(() => {
    isDone = true;
  });
  await Promise.all([working, keepSelling()]);
  await shop.edge.until('a sale succeeds', sell, BOUND_MS);
  const found = await query(
    `select count(*) from sales where id in (${sales.map(({ id }) => id)})`,
  );
  assert(Number(found) === sales.length, 'no sale is lost');
  return Math.max(...sales.map(({ atMs }, at) => atMs - (sales[at - 1]?.atMs ?? atMs))) / 1_000;
}
