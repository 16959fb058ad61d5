/** Large specs and configs on their way to a one-box site, over a slow link (ADR 0021). */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

const LARGE = ['a', 'b', 'c', 'd', 'e', 'f'];
let edge: Deployment;

async function run(line: string, input = ''): Promise<string> {
  const words = ['--context', 'root', ...line.split(' ')];
  const { exitCode, stderr, stdout } = await edge.cliWithInput(input, ...words);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

function applyPrices(bytes: number): Promise<string> {
  const spec = { data: { 'list.csv': randomBytes(bytes / 2).toString('hex') } };
  const config = { apiVersion: 'tendril/v1', kind: 'Config', metadata: { name: 'prices' }, spec };
  return run('apply -f -', JSON.stringify(config));
}

function withPrices(copies: number) {
  const configs = Array.from(
    { length: copies },
    (_, at) => ({ name: 'prices', folder: `p${at}`, onChange: 'none' }) as const,
  );
  return { configs, replicas: 'per-site' } as const;
}

async function countSessions(): Promise<number> {
  return (await run('events')).match(/ulm +connected/g)?.length ?? 0;
}

/**
 * Changes the config while the site is offline, so that the response to its hello has every spec.
 * A small service follows on the same link. Returns how many sessions the delivery took.
 */
async function deliverPrices(follower: string, bytesPerSecond: number): Promise<number> {
  const [wire, before] = [edge.wire('ulm'), await countSessions()];
  wire.refuse();
  await applyPrices(250_000);
  await edge.apply('root', follower, { replicas: 'per-site' });
  wire.bytesPerSecond = bytesPerSecond;
  wire.heal();
  await edge.running('root', follower, 1, 60_000);
  wire.bytesPerSecond = null;
  return (await countSessions()) - before;
}

beforeAll(async () => {
  edge = await startDeployment({ wires: true });
  await edge.addOrchestrator('ulm', 'root', true);
  await applyPrices(2);
});

afterAll(() => edge?.abandon());

test('one spec arrives although it takes longer than the timeouts of both ends', async () => {
  await edge.apply('root', 'slow', withPrices(4));
  await edge.running('root', 'slow', 1);
  await run('site report-interval ulm 5s');
  expect(await deliverPrices('first', 50_000)).toBe(1);
  await run('site report-interval ulm default');
});

test('12 MB of assignments arrive, and so do the changes after them', async () => {
  await applyPrices(2);
  for (const name of LARGE) await edge.apply('root', name, withPrices(8));
  for (const name of LARGE) await edge.running('root', name, 1);
  await deliverPrices('second', 2_000_000);
});

test('the site starts them again after a power cut, without its uplink', async () => {
  const site = edge.node('ulm');
  edge.wire('ulm').refuse();
  await site.powerCut();
  await site.start();
  await edge.until('all instances run', () => site.instances().length === LARGE.length + 3, 60_000);
  edge.wire('ulm').heal();
});

test('placer/bounded-assignments: a full namespace does not keep others from the site', async () => {
  await edge.apply('root', 'many', { ...withPrices(8), replicas: 1_000 });
  const isExplained = async () => /ulm already has 16 MiB/.test(await run('describe service many'));
  await edge.until('the service says why it waits', isExplained, 60_000);
  await run('namespace create other');
  const spec = { runtime: 'process', command: ['sleep', '1000'], replicas: 'per-site' };
  const service = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'till' }, spec };
  await run('apply --namespace other --wait -f -', JSON.stringify(service));
  await edge.running('root', 'till.other', 1);
  const placed = (await edge.api('root').instances('many')).filter(({ node }) => node);
  expect(placed.length).toBeLessThanOrEqual(2);
});
