/**
 * What 1,000 sites cost the core of a root. site-downtime.ts adds the downtime of updates at one
 * real site.
 *
 * A root with 1,000 one-box sites, each running 20 `per-site` services. The root and the sites are
 * real cores on virtual time, as in `scale`. The heap is what the garbage collector frees when the
 * root's core is dropped. `get sites` is the real program, timed from the start of its process to
 * its exit, against the real API over TLS. The cores of the sites are gone by then, so no request
 * can reach them.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { configPath } from '../src/cli/context/config-file.ts';
import { CliRig } from '../src/cli/testing/cli-rig.ts';
import { assert } from '../src/core/base/assert.ts';
import { serviceSpecSchema } from '../src/core/model/spec/service.ts';
import { siteKind } from '../src/services/sites/core/kind.ts';
import { SiteStore } from '../src/services/sites/core/site-store.ts';
import { siteViews } from '../src/services/sites/core/site-views.ts';
import { ensureBuilt, PROGRAM } from '../test/rig/tendril-process.ts';
import { type Bench, figure, median, timeOf } from './bench.ts';
import { usedHeapBytes } from './scale/run-tree.ts';
import { VirtualTree } from './scale/virtual-tree.ts';
import { measureSiteDowntime } from './site-downtime.ts';
import { CLEARED_VARIABLES } from './with-deployment.ts';

const SITES = 1_000;
const SERVICES = 20;
const RUNS = 9;

export const sites: Bench = {
  async run(context) {
    // First, while this process is small and its probes are not delayed by garbage collection.
    const downtimes = await measureSiteDowntime(context);
    return [...downtimes, ...(await siteList.run(context))];
  },
};

/** The figures of the root alone. */
const siteList: Bench = {
  async run({ logProgress }) {
    logProgress(`${SITES} sites join and start ${SERVICES} services each`);
    const tree = startFleet();
    // The sites would slow down the garbage collector, and the root must not need them anyway.
    for (const site of tree.members.cluster) site.end();
    logProgress('get sites');
    const { listMs, startMs } = await timeListing(tree);
    const withRootBytes = usedHeapBytes();
    tree.root.end();
    const size = SITES.toLocaleString('en');
    return [
      figure(
        {
          name: `retained heap of the root's core for ${size} simulated sites with ${SERVICES} services each`,
          unit: 'MB',
          goal: { atMost: 60 },
        },
        [(withRootBytes - usedHeapBytes()) / 1e6],
      ),
      figure(
        {
          name: `get sites with ${size} sites`,
          unit: 'ms',
          goal: { atMost: 200 },
          comparison: `${Math.round(median(startMs))} ms for an empty list`,
        },
        listMs,
      ),
    ];
  },
};

function startFleet(): VirtualTree {
  const tree = new VirtualTree({ regions: 0, clusters: SITES, nodes: SITES });
  const { root } = tree;
  for (const { name } of tree.members.cluster) {
    const spec = { timeZone: 'Europe/Berlin', values: { STORE: name } };
    root.request(siteKind.applyRequest({ name, labels: { size: 'small' }, spec }));
  }
  tree.join();
  tree.pass(2_000);
  for (let at = 0; at < SERVICES; at += 1) {
    const spec = serviceSpecSchema.parse({
      runtime: 'process',
      command: ['serve', String(at)],
      replicas: 'per-site',
      resources: { cpu: 0.1, memory: '16Mi' },
    });
    root.request({ type: 'applyService', name: `service-${at}`, labels: {}, spec });
  }
  tree.passUntil('every site runs all services, and the root has stored that', () => {
    const views = siteViews(root.core.viewContext(root.nowMs));
    const isReady = views.every(({ counts }) => counts.readyServices === SERVICES);
    return isReady && root.core.local(SiteStore).isCurrent;
  });
  return tree;
}

/** Times the whole command, including the start of its process. */
async function timeListing({ root }: VirtualTree) {
  await ensureBuilt();
  const rig = await CliRig.open();
  rig.backend.resources = (kind) => kind.views(root.core.viewContext(root.nowMs));
  const env = { ...process.env, ...CLEARED_VARIABLES, TENDRIL_CONFIG: configPath(rig.place) };
  const timeGet = (kind: string, rows: number) =>
    timeOf(async () => {
      const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, 'get', kind], {
        env,
      });
      assert(stdout.split('healthy').length - 1 === rows, `get ${kind} lists ${rows} sites`);
    });
  try {
    const times = { listMs: [] as number[], startMs: [] as number[] };
    for (let run = 0; run < RUNS; run += 1) {
      times.startMs.push(await timeGet('configs', 0));
      times.listMs.push(await timeGet('sites', SITES));
    }
    return times;
  } finally {
    await rig.close();
  }
}
