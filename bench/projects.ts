/**
 * What a per-site Compose project costs a root with 1,000 declared Sites, and how the cost of an
 * update grows at a site with the number of containers. All figures are CPU time.
 *
 * A root with 1,000 declared Sites, each with its own values, applies a per-site Compose project of
 * seven services with a pushed image. In the uniform project, every service has a variable that
 * differs by site. In the varied one, the sites also differ in a command, a host name, a port and a
 * mounted file. Each figure is the CPU time of the root and its converter for one whole command,
 * and a block is the CPU time of one turn of the root's event loop. No site is connected, so the
 * figures do not include a rollout.
 *
 * An unchanged `apply` reuses results from the leader's memory. After a restart, or once the values
 * of the first Site have changed, it costs as much as a changed release.
 *
 * A one-box site then updates all containers of a project with 20 services, and of one with 200.
 * Each has a volume and a health check. The time includes the site's helper processes, and the
 * health checks and snapshots that fall into the update, so a longer update also pays for more
 * checks of each container. That contributes to the ratio, which misses its goal. The benchmark
 * needs root and `runc`.
 */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { assert, must } from '../src/core/base/assert.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { Network } from '../test/rig/network.ts';
import { type Bench, type Figure, figure, type Goal } from './bench.ts';
import { pushBusybox } from './busybox.ts';
import { readTreeCpuMs } from './process-usage.ts';
import { withDeployment } from './with-deployment.ts';

const FULL = { sites: 1_000, runs: 3, containers: [20, 200] } as const;
const QUICK = { sites: 20, runs: 1, containers: [2, 4] } as const;
const IMAGE = 'box:1';
const SITES_PER_FILE = 200;

/** Appends the CPU time of each long turn of the event loop to `blocks`, beside the config. */
const BLOCK_PROBE = `import { appendFileSync } from 'node:fs';
  const file = process.env.TENDRIL_CONFIG.replace(/[^/]*$/, 'blocks');
  const read = () => Object.values(process.threadCpuUsage()).reduce((a, b) => a + b) / 1000;
  let last = read();
  if (process.argv[2] === 'up')
    setInterval(() => {
      const ms = read() - last;
      last += ms;
      if (ms > 20) appendFileSync(file, ms + ' ');
    }, 10).unref();`;

type Project = (release: number) => object;

/** Each service has eleven variables, a health check and a volume. */
function uniformProject(count: number, variables: object = {}): Project {
  const names = Array.from({ length: count }, (_, at) => `s${at}`);
  const keys = Array.from({ length: 9 }, (_, at) => `KEY_${at}`);
  const serviceOf = (name: string, release: number) => ({
    image: IMAGE,
    command: ['sleep', '100000'],
    restart: 'always',
    stop_grace_period: '1s',
    environment: {
      RELEASE: String(release),
      SHOP: 'shop',
      ...Object.fromEntries(keys.map((key) => [key, `${name}-${key}`])),
      ...variables,
    },
    healthcheck: { test: ['CMD', 'true'], interval: '30s' },
    volumes: [`${name}:/data`],
  });
  return (release) => ({
    name: 'shop',
    'x-tendril': { perSite: true },
    services: Object.fromEntries(names.map((name) => [name, serviceOf(name, release)])),
    volumes: Object.fromEntries(names.map((name) => [name, {}])),
  });
}

/** The sites also differ in a command, a host name, a port and a mounted file. */
const variedProject: Project = (release) => {
  const service = (more: object) => ({ image: IMAGE, restart: 'always', ...more });
  const afterDb = { depends_on: { db: { condition: 'service_healthy' } } };
  const services = {
    db: service({ healthcheck: { test: ['CMD', 'true'] }, volumes: ['data:/data'] }),
    cache: service({}),
    broker: service({ hostname: '${SHOP}' }),
    api: service({ ...afterDb, environment: { RELEASE: String(release), CITY: '${CITY}' } }),
    worker: service({ ...afterDb, command: ['work', '--shop', '${SHOP}', '--vat', '${VAT:-19}'] }),
    reports: service({ ...afterDb, configs: ['receipt'] }),
    proxy: service({ depends_on: ['api'], ports: ['${PORT}:80'] }),
  };
  const configs = { receipt: { content: 'Thank you for shopping in ${CITY}.\n' } };
  return { name: 'shop', 'x-tendril': { perSite: true }, services, volumes: { data: {} }, configs };
};

const GOALS: Readonly<Record<string, Goal>> = {
  'first apply': { atMost: 5 },
  'unchanged apply': { atMost: 0.5 },
  'changed release': { atMost: 5 },
};

interface StepCost {
  readonly step: string;
  readonly cpuSeconds: number;
  readonly blockMs: number;
}

export const projects: Bench = {
  async run({ isQuick, logProgress }) {
    const { containers, runs, sites } = isQuick ? QUICK : FULL;
    const shapes = { uniform: uniformProject(7, { SHOP: '${SHOP}' }), varied: variedProject };
    const figures: Figure[] = [];
    for (const [shape, project] of Object.entries(shapes)) {
      const costs: StepCost[] = [];
      for (let run = 1; run <= runs; run += 1) {
        const own = await measureRoot(project, sites);
        logProgress(`${shape} project, run ${run} of ${runs}: ${JSON.stringify(own)}`);
        costs.push(...own);
      }
      figures.push(...figuresOfRoot(`${shape} project`, costs));
    }
    const seconds: number[] = [];
    for (const count of containers) {
      logProgress(`a site with ${count} containers`);
      const cpuSeconds = await measureSite(count);
      seconds.push(cpuSeconds);
      figures.push(figure({ name: `update of ${count} containers`, unit: 's' }, [cpuSeconds]));
    }
    const name = `ratio of the updates of ${containers[1]} and ${containers[0]} containers`;
    const ratio = must(seconds[1], 'the larger update') / must(seconds[0], 'the smaller update');
    return [...figures, figure({ name, unit: '×', goal: { atMost: 12 } }, [ratio])];
  },
};

function figuresOfRoot(shape: string, costs: readonly StepCost[]): Figure[] {
  const times = [...Map.groupBy(costs, ({ step }) => step)].map(([step, all]) =>
    figure(
      { name: `${shape}: ${step}`, unit: 's', goal: GOALS[step] },
      all.map(({ cpuSeconds }) => cpuSeconds),
    ),
  );
  const block = figure(
    { name: `${shape}: longest block of the event loop`, unit: 'ms', goal: { atMost: 200 } },
    costs.map(({ blockMs }) => blockMs),
    (samples) => Math.max(...samples),
  );
  return [...times, block];
}

function measureRoot(project: Project, count: number): Promise<StepCost[]> {
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(BLOCK_PROBE)}` };
  return withDeployment({ env }, async (fleet) => {
    await pushBusybox(fleet, IMAGE);
    const sites = Array.from({ length: count }, (_, at) => siteOf(at, `city ${at}`));
    for (let from = 0; from < count; from += SITES_PER_FILE)
      await apply(fleet, 'sites.yaml', sites.slice(from, from + SITES_PER_FILE));
    const steps = {
      'first apply': () => apply(fleet, 'compose.yaml', [project(1)]),
      'unchanged apply': () => apply(fleet, 'compose.yaml', [project(1)]),
      'changed release': () => apply(fleet, 'compose.yaml', [project(2)]),
      'changed values of one site': () => apply(fleet, 'sites.yaml', [siteOf(5, 'Ulm', 'ulm')]),
      rollback: () => run(fleet, 'rollback', 'shop'),
    };
    const blocks = join(fleet.directory, 'blocks');
    const costs: StepCost[] = [];
    for (const [step, command] of Object.entries(steps)) {
      const cpuSeconds = await measureCpu(fleet.root.pid, async () => {
        await writeFile(blocks, '');
        await command();
      });
      const blockMs = Math.max(...(await readFile(blocks, 'utf8')).split(' ').map(Number));
      costs.push({ step, cpuSeconds, blockMs: Math.round(blockMs) });
    }
    return costs;
  });
}

function siteOf(index: number, CITY: string, SHOP = `shop-${index}`): object {
  const values = { CITY, PORT: String(10_000 + index), SHOP, TILLS: String(index % 5) };
  const metadata = { name: `shop${index}` };
  return { apiVersion: 'tendril/v1', kind: 'Site', metadata, spec: { values } };
}

async function measureSite(count: number): Promise<number> {
  const network = await Network.open();
  const flags = (name: string) => (name === 'ulm' ? ['--containers', 'builtin'] : []);
  try {
    return await withDeployment({ flags, network }, async (fleet) => {
      const site = await fleet.addOrchestrator('ulm', 'root', true);
      await pushBusybox(fleet, IMAGE);
      const project = uniformProject(count);
      const release = (number: number) =>
        apply(fleet, 'compose.yaml', [project(number)], '--wait', '--timeout', '20m');
      await release(1);
      const beforeMs = readTreeCpuMs(site.pid);
      await release(2);
      return (readTreeCpuMs(site.pid) - beforeMs) / 1000;
    });
  } finally {
    await network.close();
  }
}

/** The CPU seconds of a process and its helpers, from before `work` until they are idle again. */
async function measureCpu(pid: number, work: () => Promise<void>): Promise<number> {
  const beforeMs = await waitUntilIdle(pid);
  await work();
  return ((await waitUntilIdle(pid)) - beforeMs) / 1000;
}

/** Resolves to the CPU time at the start of the first half second without noticeable work. */
async function waitUntilIdle(pid: number): Promise<number> {
  for (;;) {
    const cpuMs = readTreeCpuMs(pid);
    await delay(500);
    if (readTreeCpuMs(pid) - cpuMs <= 10) return cpuMs;
  }
}

async function apply(fleet: Deployment, file: string, documents: object[], ...flags: string[]) {
  const text = documents.map((one) => JSON.stringify(one)).join('\n---\n');
  await writeFile(join(fleet.directory, file), text);
  await run(fleet, 'apply', '-f', file, ...flags);
}

async function run(fleet: Deployment, ...words: string[]): Promise<void> {
  const { exitCode, stderr } = await fleet.cli('--context', 'root', ...words);
  assert(exitCode === 0 && !stderr.includes('skips'), stderr);
}
