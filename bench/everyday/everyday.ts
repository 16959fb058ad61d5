/**
 * How long an operator waits, in a small fleet, in one with many sites, and in one with a large
 * application. operations.ts lists the commands, API routes and dashboard pages.
 *
 * The root, the command line and Chromium are real. Each site has its own values for a per-site
 * Compose project without volumes. The small fleet has real one-box sites. The others have the
 * simulated sites of `site-sessions`, and leave out the operations that call a site. The progress
 * output has every time.
 *
 * The figures are the median and the slowest operation of each kind. A time is that of the second
 * of two runs, except for a command that changes something, which runs once.
 */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../src/core/base/assert.ts';
import { TestBrowser } from '../../test/rig/browser.ts';
import { Network } from '../../test/rig/network.ts';
import { until } from '../../test/rig/until.ts';
import { type Bench, type BenchContext, type Figure, figure, timeOf } from '../bench.ts';
import { pushBusybox } from '../busybox.ts';
import { type LinkedFleet, withLinkedFleet } from '../load/linked-fleet.ts';
import { withDeployment } from '../with-deployment.ts';
import {
  CALLS_SITES,
  CHANGING_COMMANDS,
  commandOf,
  type EverydayOperation,
  listPages,
  listRoutes,
  READING_COMMANDS,
} from './operations.ts';

const IMAGE = 'box:1';
const SITES_PER_FILE = 500;

interface EverydayFleet extends Pick<LinkedFleet, 'deployment' | 'join' | 'size'> {
  readonly isReal?: boolean;
}

export const everyday: Bench = {
  async run({ isQuick, logProgress }) {
    const figures: Figure[] = [];
    const shapes = [
      [withRealFleet, 2, 3],
      [withLinkedFleet, isQuick ? 20 : 1_000, 3],
      [withLinkedFleet, 2, isQuick ? 10 : 200],
    ] as const;
    for (const [withFleet, sites, services] of shapes) {
      const shape = `${sites.toLocaleString('en')} sites, ${services} services`;
      const times = await withFleet(sites, async (fleet) => {
        await deploy(fleet, services);
        return measure(fleet, (line) => logProgress(`${shape}: ${line}`));
      });
      for (const [kind, all] of Object.entries(times))
        figures.push(...summarise(`${shape}: ${kind}`, all));
    }
    return figures;
  },
};

async function withRealFleet<T>(size: number, use: (fleet: EverydayFleet) => Promise<T>) {
  const network = await Network.open();
  const flags = (name: string) => (name === 'root' ? [] : ['--containers', 'builtin']);
  return withDeployment({ flags, network }, (deployment) => {
    const join = async () => {
      for (let at = 0; at < size; at += 1)
        await deployment.addOrchestrator(`shop-${at}`, 'root', true);
    };
    return use({ deployment, join, size, isReal: true });
  }).finally(() => network.close());
}

function summarise(name: string, times: ReadonlyMap<string, number>): Figure[] {
  const [slowest, slowestMs] = must([...times].sort((a, b) => b[1] - a[1])[0], 'an operation');
  return [
    figure({ name: `${name}, median`, unit: 'ms' }, [...times.values()]),
    figure({ name: `${name}, slowest`, unit: 'ms', comparison: `\`${slowest}\`` }, [slowestMs]),
  ];
}

async function deploy(fleet: EverydayFleet, services: number): Promise<void> {
  const { deployment, size } = fleet;
  const write = async (file: string, documents: readonly object[]) => {
    const path = join(deployment.directory, file);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, documents.map((one) => JSON.stringify(one)).join('\n---\n'));
  };
  const siteOf = (_: unknown, at: number) => ({
    apiVersion: 'tendril/v1',
    kind: 'Site',
    metadata: { name: `shop-${at}`, labels: { region: `r${at % 7}` } },
    spec: { values: { CITY: `city ${at}` } },
  });
  const sites = Array.from({ length: size }, siteOf);
  for (let from = 0; from < size; from += SITES_PER_FILE) {
    await write(`sites-${from}.yaml`, sites.slice(from, from + SITES_PER_FILE));
    await commandOf(deployment, `apply -f sites-${from}.yaml`).run();
  }
  for (const release of [1, 2])
    await write(`${release}/compose.yaml`, [projectOf(services, release)]);
  await pushBusybox(deployment, IMAGE);
  await fleet.join();
  await commandOf(deployment, 'apply -f 1/compose.yaml').run();
  await settle(fleet);
}

function projectOf(count: number, release: number): object {
  const service = {
    image: IMAGE,
    command: ['sleep', '100000'],
    restart: 'always',
    stop_grace_period: '0s',
    environment: { CITY: '${CITY}', RELEASE: String(release) },
    'x-tendril': { update: { maxParallel: 250, provenAfter: '1s' } },
  };
  const services = Array.from({ length: count }, (_, at) => [`s${at}`, service]);
  return { name: 'shop', 'x-tendril': { perSite: true }, services: Object.fromEntries(services) };
}

/** Waits until no rollout is progressing, and the root has had no event for three seconds. */
async function settle({ deployment }: EverydayFleet): Promise<void> {
  const read = async (path: string) =>
    JSON.stringify(await deployment.api('root').transport.json('GET', path));
  const isQuiet = async () => {
    const before = await read('/v1/events');
    await delay(3_000);
    const isProgressing = /"state":"(progressing|rolling-back)"/.test(await read('/v1/rollouts'));
    return !isProgressing && before === (await read('/v1/events'));
  };
  await until('the fleet has settled', isQuiet, 900_000);
}

async function measure(fleet: EverydayFleet, log: BenchContext['logProgress']) {
  const { deployment } = fleet;
  const timeAll = async (listed: readonly EverydayOperation[], after?: () => Promise<void>) => {
    const all = listed.filter(({ name }) => fleet.isReal || !CALLS_SITES.test(name));
    const times = new Map<string, number>();
    if (!after) for (const { run } of all) await run();
    for (const { name, run } of all) {
      times.set(name, await timeOf(run));
      log(`${times.get(name)?.toFixed()} ms ${name}`);
      await after?.();
    }
    return times;
  };
  const commandsOf = (lines: readonly string[]) => lines.map((line) => commandOf(deployment, line));
  const browser = await TestBrowser.start();
  const pages = await browser
    .open(await deployment.target('root'))
    .then(listPages)
    .then(timeAll)
    .finally(() => browser.close());
  return {
    pages,
    routes: await timeAll(await listRoutes(deployment)),
    'reading commands': await timeAll(commandsOf(READING_COMMANDS)),
    'changing commands': await timeAll(commandsOf(CHANGING_COMMANDS), () => settle(fleet)),
  };
}
