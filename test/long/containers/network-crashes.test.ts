/**
 * Kills a real Docker after each transaction with which it creates or removes a network. `strace`
 * holds the engine at every sync of its network database, so the test misses none.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { EngineApi } from '../../../src/adapters/docker/engine/engine-api.ts';
import { ContainerNetworks } from '../../../src/adapters/docker/networks/container-networks.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const TEST_LIMIT_MS = 120_000;
/** bbolt syncs a transaction's pages, and then the page that commits them. */
const SYNCS_PER_TRANSACTION = 2;
const CHOSEN_SUBNETS = {
  enableIpv6: true,
  subnets: [{ subnet: '10.77.0.0/24', range: '10.77.0.128/25' }, { subnet: 'fd00:77::/64' }],
};

let rig: DockerRig;

/** Each call acts as a node that has just started. */
const openNetworks = (node = 'node', servers: readonly string[] = []) =>
  new ContainerNetworks(new EngineApi(rig.socketPath), { node }, () => servers);

function create(definition: object, node?: string, servers?: readonly string[]): Promise<void> {
  const networks = [{ name: 'back', ...definition }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', networks });
  return openNetworks(node, servers).stage({ assignment: { id: 'db-1', service: 'db', spec } });
}

const removeAll = () => openNetworks().prune();

async function listNetworks(): Promise<string[]> {
  const ids = await rig.docker('network', 'ls', '--quiet', '--filter', 'label=tendril.node');
  return ids.split('\n').filter(Boolean);
}

/** Restarts the engine and returns true, unless `operation` has fewer transactions. */
async function crashAfter(transactions: number, operation: () => Promise<void>): Promise<boolean> {
  const directory = dirname(rig.socketPath);
  const strace = spawn('strace', [
    ...['-f', '-p', await readFile(join(directory, 'pid'), 'utf8')],
    ...['-P', join(directory, 'data/network/files/local-kv.db')],
    ...['-e', 'trace=fdatasync', '-e', 'inject=fdatasync:delay_enter=200ms'],
  ]);
  const closed = once(strace, 'close');
  let trace = '';
  let halted: Promise<void> | undefined;
  strace.stderr.on('data', (chunk) => {
    trace += chunk;
    const syncs = trace.split('fdatasync(').length - 1;
    if (syncs < transactions * SYNCS_PER_TRANSACTION) return;
    halted ??= rig.halt('SIGKILL');
    strace.kill('SIGKILL'); // strace can hang if a thread dies during a delay
  });
  await expect.poll(() => trace, { timeout: 10_000 }).toContain('attached');
  await operation().catch((error: unknown) => {
    if (!halted) throw error;
  });
  strace.kill('SIGKILL');
  await closed;
  if (!halted) return false;
  await halted;
  await rig.resume();
  return true;
}

inOwnNetwork('Docker survives a crash while it changes a network', import.meta.filename, () => {
  beforeEach(async () => {
    rig = await startDockerRig({ place: { command: [] } });
  });
  afterEach(async () => {
    await rig.docker('network', 'prune', '--force').catch(() => undefined);
    await rig.stop();
  });

  test.each([
    ['no subnets', {}],
    ['chosen subnets', CHOSEN_SUBNETS],
  ])(
    'a network with %s is removed and can return (docker/interruptible-removal)',
    { timeout: TEST_LIMIT_MS },
    async (_, definition) => {
      let transactions = 0;
      do {
        expect(await listNetworks()).toEqual([]);
        await create(definition);
        expect(await listNetworks()).toHaveLength(1);
      } while (await crashAfter(++transactions, removeAll));
      expect(transactions).toBeGreaterThan(3);
    },
  );

  test('an interrupted creation can be repeated', { timeout: TEST_LIMIT_MS }, async () => {
    let transactions = 0;
    while (await crashAfter(++transactions, () => create({}))) {
      await create({});
      expect(await listNetworks()).toHaveLength(1);
      await removeAll();
    }
    expect(transactions).toBeGreaterThan(1);
  });

  test('a bridge that a crash has left on a chosen subnet is named', {
    timeout: TEST_LIMIT_MS,
  }, async () => {
    expect(await crashAfter(1, () => create(CHOSEN_SUBNETS))).toBe(true);
    await expect(create(CHOSEN_SUBNETS)).rejects.toThrow(/br-\w{12}, a bridge without a network/);
  });

  test('no network covers the address of the parent (docker/no-shadowed-routes)', async () => {
    const createdSubnet = async (servers: readonly string[]) => {
      await create({}, 'node', servers);
      const format = ['--format', '{{(index .IPAM.Config 0).Subnet}}'];
      const subnet = await rig.docker('network', 'inspect', ...format, ...(await listNetworks()));
      await removeAll();
      return subnet.trim();
    };
    const usual = await createdSubnet([]);
    const parent = usual.replace(/0\/\d+$/, '10');
    expect(await createdSubnet([parent])).not.toBe(usual);
    await expect(create({ subnets: [{ subnet: usual }] }, 'node', [parent])).rejects.toThrow(
      `overlaps ${parent}, through which the node reaches its orchestrator`,
    );
  });

  test('nodes that share an engine get different subnets at the same time', async () => {
    await Promise.all(['a', 'b', 'c'].map((node) => create({}, node)));
    expect(await listNetworks()).toHaveLength(3);
  });
});
