/** examples/topics as docs/how-to/topics.md describes it, with Debian's Mosquitto. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { signalProcess } from '../../../src/adapters/shared/linux/proc.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

const EXAMPLE = join(import.meta.dirname, '../../../examples/topics');
/** One each second, and far more than the 1,000 messages that Mosquitto queues. */
const SALES_PER_HOUR = 3_600;
const WAIT_MS = 180_000;

let site: Deployment;
/** The ids of the sales that each till has confirmed to its customers. */
const sold = { ulm: [] as string[], bonn: [] as string[] };
type Shop = keyof typeof sold;

beforeAll(async () => {
  site = await startDeployment({ rootWorks: true, wires: true });
  for (const shop of Object.keys(sold)) await site.addOrchestrator(shop, 'root', true);
  for (const words of [
    ['node', 'label', 'root', 'head-office=yes'],
    ['apply', '-f', EXAMPLE, '--wait'],
  ])
    expect(await site.cli('--context', 'root', ...words)).toMatchObject({ exitCode: 0 });
}, 400_000);
afterAll(() => site?.close());

function portOf(at: string, service: string): Promise<number> {
  const find = async () => {
    const instances = await site.api(at).instances(service);
    return instances.find(({ state }) => state === 'RUNNING')?.endpoints[0]?.port;
  };
  return site.until(`${service} runs at ${at}`, () => find().catch(() => null), WAIT_MS);
}

function get<T>(at: string, service: string, path = ''): Promise<NonNullable<Exclude<T, false>>> {
  const ask = async () =>
    (await fetch(`http://127.0.0.1:${await portOf(at, service)}/${path}`)).json() as T;
  return site.until(`${service} responds at ${at}`, () => ask().catch(() => null), WAIT_MS);
}

const tillOf = (shop: Shop) => get<{ waiting: number; news: string | null }>(shop, 'shop-till');
const ledgerOf = async (shop: Shop) =>
  (await get<{ id: string }[]>('root', 'ledger', shop)).map(({ id }) => id);

async function sell(shop: Shop, count: number): Promise<void> {
  await tillOf(shop);
  const url = `http://127.0.0.1:${await portOf(shop, 'shop-till')}/bread`;
  for (let sale = 0; sale < count; sale++) {
    const response = await fetch(url, { method: 'POST' });
    sold[shop].push(((await response.json()) as { id: string }).id);
  }
}

async function expectDelivered(shop: Shop): Promise<void> {
  const isEmpty = async () => (await tillOf(shop)).waiting === 0;
  await site.until(`each sale of ${shop} has its receipt`, isEmpty, WAIT_MS);
  expect((await ledgerOf(shop)).sort()).toEqual(sold[shop].toSorted());
}

async function publish(topic: string, message: string): Promise<void> {
  const port = String(await portOf('root', 'hub'));
  const words = ['-h', '127.0.0.1', '-p', port, '-r', '-t', topic, '-m', message];
  await promisify(execFile)('mosquitto_pub', words);
}

async function powerCut(name: string): Promise<void> {
  await site.node(name).powerCut();
  await site.node(name).start();
}

test('sales go up and news come down, and a malformed message stops neither', async () => {
  await publish('sales/ulm', 'not a sale');
  await publish('receipts/ulm', 'not a receipt');
  await publish('news/today', 'rye is on offer');
  for (const shop of ['ulm', 'bonn'] as const) {
    await sell(shop, 3);
    await expectDelivered(shop);
    const hasNews = async () => (await tillOf(shop)).news === 'rye is on offer';
    await site.until(`${shop} has the news`, hasNews, WAIT_MS);
  }
}, 400_000);

test("the guide's subscriber gets the sales of its own shop", async () => {
  const guide = readFileSync(join(EXAMPLE, '../../docs/how-to/topics.md'), 'utf8');
  const [, manifest = ''] = /```yaml\n([^`]*)```/.exec(guide) ?? [];
  const words = ['--context', 'root', 'apply', '-f', '-', '--wait'];
  expect(await site.cliWithInput(manifest, ...words)).toMatchObject({ exitCode: 0 });
  for (const shop of ['bonn', 'ulm'] as const) await sell(shop, 1);
  const logs = async () => (await site.cli('--context', 'ulm', 'logs', 'display')).stdout;
  await site.until('it has the sale', async () => (await logs()).includes('sales/ulm {'), WAIT_MS);
  await expectDelivered('bonn');
  expect(await logs()).not.toContain('sales/bonn');
}, 400_000);

test("an hour's sales survive an outage and a power cut at the shop", async () => {
  site.wire('ulm').stall();
  await sell('ulm', SALES_PER_HOUR / 2);
  await powerCut('ulm');
  await sell('ulm', SALES_PER_HOUR / 2);
  await sell('bonn', 3);
  await expectDelivered('bonn');
  expect(await tillOf('ulm')).toMatchObject({ waiting: SALES_PER_HOUR });
  site.wire('ulm').heal();
  await expectDelivered('ulm');
}, 600_000);

test.each(['hub', 'ledger', 'everything'])(
  'no sale is lost if %s at head office is killed during the delivery',
  async (victim) => {
    site.wire('ulm').refuse();
    await sell('ulm', SALES_PER_HOUR / 2);
    const [instance] = victim === 'everything' ? [] : await site.api('root').instances(victim);
    const victims = site.root.instances().filter((one) => one.instance === instance?.id);
    expect(victims.length > 0).toBe(victim !== 'everything');
    site.wire('ulm').heal();
    const hasBegun = async () => (await tillOf('ulm')).waiting < SALES_PER_HOUR / 2;
    await site.until('the delivery has begun', hasBegun, WAIT_MS);
    for (const { pid } of victims) signalProcess(pid, 'SIGKILL');
    if (victim === 'everything') await site.root.powerCut();
    expect((await tillOf('ulm')).waiting).toBeGreaterThan(0);
    if (victim === 'everything') await site.root.start();
    await expectDelivered('ulm');
  },
  600_000,
);
