/**
 * The experiment of constellations (c12s, section 5.3.1) with real processes in networks of their
 * own: clusters are formed from a pool, and formed in another way while a service runs. Beside it,
 * the home is killed after each step of a formation.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceView } from '../../../src/core/model/views/views.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Network } from '../../rig/network.ts';

const NODES = Array.from({ length: 12 }, (_, at) => `pi${at + 1}`);
/** The root is killed when a formation has had so many steps. */
const KILLED_AFTER = Array.from({ length: 12 }, (_, at) => at + 3);
const TIMEOUT_MS = 180_000;

let network: Network;
let site: Deployment;

beforeAll(async () => {
  network = await Network.open();
  site = await startDeployment({ network });
  for (const name of NODES) await site.addNode(name, 'root', [], 'free');
}, TIMEOUT_MS);

afterAll(async () => {
  await site?.close();
  await network?.close();
});

async function tendril(...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...words);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

/** Clusters of this size, from all nodes. */
async function apply(size: number, ...flags: string[]): Promise<string> {
  const clusters = Array.from({ length: NODES.length / size }, (_, at) => {
    const nodes = NODES.slice(at * size, (at + 1) * size);
    return [`m${at + 1}`, { nodes: Object.fromEntries(nodes.map((node) => [node, {}])) }] as const;
  });
  const file = join(site.directory, 'milan.json');
  const regions = { north: Object.fromEntries(clusters) };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Topology', metadata: { name: 'milan' } };
  await writeFile(file, JSON.stringify({ ...manifest, spec: { regions } }));
  return tendril('apply', '-f', file, ...flags);
}

/** Of the node that runs it, without the path to it. */
const nameOf = (instance: InstanceView | undefined) => instance?.node?.split('/').at(-1) ?? '';

const WAIT = ['--wait', '--timeout', '170s'];

async function dissolve(): Promise<void> {
  await tendril('delete', 'topology', 'milan', '--no-wait');
  await site.until(
    'all nodes are free',
    async () => {
      const { items } = await site.api('root').nodes();
      return items.filter(({ state }) => state === 'free').length === NODES.length;
    },
    TIMEOUT_MS,
  );
}

test.each(KILLED_AFTER)(
  'a home that is killed after %i steps completes the formation later',
  async (count) => {
    await apply(2);
    await site.until(
      `${count} steps`,
      async () => {
        const last = (await site.api('root').microClouds.operations()).at(-1);
        return last && (last.steps.length >= count || last.endedAtMs !== null);
      },
      TIMEOUT_MS,
    );
    await site.root.kill();
    await site.root.start();
    expect(await apply(2, ...WAIT)).toBe('topology/milan unchanged\ntopology/milan is ready\n');
    await dissolve();
  },
  TIMEOUT_MS,
);

test(
  'clusters are formed in another way while a service keeps running',
  async () => {
    const size = NODES.length / 4;
    await apply(Math.max(2, size), ...WAIT);
    await site.apply('root', 'web', { replicas: 2 });
    await site.running('root', 'web', 2);
    const counts: number[] = [];
    let isChanging = true;
    const [output] = await Promise.all([
      apply(4, ...WAIT).finally(() => {
        isChanging = false;
      }),
      site.until(
        'the topology is changed',
        async () => {
          counts.push((await site.api('root').service('web')).running);
          return !isChanging;
        },
        TIMEOUT_MS,
      ),
    ]);
    expect(output).toContain('topology/milan is ready');
    expect(Math.min(...counts)).toBeGreaterThan(0);
  },
  TIMEOUT_MS,
);

test(
  'the work of a node that is cut off runs elsewhere, and the node is found again',
  async () => {
    await site.apply('root', 'web', { replicas: 1 });
    const [instance] = await site.running('root', 'web', 1);
    const node = nameOf(instance);
    await network.cut([node]);
    try {
      await site.until(
        `${node} is replaced`,
        async () => {
          const [one] = await site.api('root').instances('web');
          return one?.state === 'RUNNING' && nameOf(one) !== node;
        },
        30_000,
      );
    } finally {
      await network.heal();
    }
    await site.until(
      `${node} is ready again`,
      async () => {
        const { items } = await site.api('root').nodes();
        return items.some((one) => one.name.endsWith(node) && one.state === 'ready');
      },
      60_000,
    );
    await site.remove('root', 'web');
    await dissolve();
  },
  TIMEOUT_MS,
);
