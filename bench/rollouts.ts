/**
 * Waves, windows, locks and plans in simulation, and a release from Git with real processes.
 *
 *  - Webhook. A real root fetches 15 commits from `git http-backend` over HTTPS on loopback. Each
 *    changes a variable of one process, so no image is resolved. The time runs from the webhook
 *    until the site lists the new instance on its node.
 *  - Plan. 1,000 simulated sites rehearse an update in two waves, and every fiftieth is too small.
 *    They share one thread with the root, and there is no network. Real sites compute in parallel,
 *    so the root's CPU time is also shown. No heartbeats are sent meanwhile: their delay is the
 *    most CPU time in one turn of the event loop, and a heartbeat counts as late after one second.
 *  - Bad version. A version that crashes everywhere is released to 1,000 simulated sites, with 1 %
 *    in the first wave.
 *  - Agreement. Each of 200 seeds plans a random change or failure in a small fleet, carries it
 *    out, and compares the starts and stops at each site and the outcome of the rollout.
 *  - Activations. These are 1,000 seeds of `npm run sim -- shop-rollouts`, in which links and power
 *    fail. A switch that begins in a window has 30 s to start its programs.
 */
import { assert } from '../src/core/base/assert.ts';
import { HEARTBEAT_MS } from '../src/core/model/messages/heartbeat.ts';
import { readApplication } from '../src/services/applications/cli/application-client.ts';
import { measureRolloutSeed } from '../src/sim/rollouts/rollout-run.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { GitServer, sendPushEvent } from '../test/rig/git-server.ts';
import { comparePlan } from '../test/sim/plans/agreement.ts';
import { measurePlan } from '../test/sim/plans/large-fleet.ts';
import { releaseBadVersion } from '../test/sim/wave-fleet.ts';
import { type Bench, type BenchContext, type Figure, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const FULL = { sites: 1_000, faultSeeds: 1_000, planSeeds: 200, webhooks: 15 };
const QUICK = { sites: 20, faultSeeds: 2, planSeeds: 2, webhooks: 2 };
const NONE = { atMost: 0 };
const WAIT_MS = 120_000;

type RolloutTrial = typeof FULL & Pick<BenchContext, 'logProgress'>;

export const rollouts: Bench = {
  async run({ isQuick, logProgress }) {
    const trial = { ...(isQuick ? QUICK : FULL), logProgress };
    const figures: Figure[] = [];
    // The timed parts come first, while the heap is small.
    for (const part of [timeWebhooks, timePlan, countBadSites, countWrongPlans, countActivations])
      for (const one of await part(trial)) {
        logProgress(`${one.name}: ${one.value} ${one.unit}`);
        figures.push(one);
      }
    return figures;
  },
};

async function countBadSites({ sites }: RolloutTrial): Promise<Figure[]> {
  const { firstWave, sitesThatRan, state } = await releaseBadVersion(sites);
  assert(state === 'halted' && sitesThatRan.length > 0, 'the bad version has run and was halted');
  const name = `sites beyond the first wave that run a bad version, of ${formatCount(sites)}`;
  const comparison = `${sitesThatRan.length} ran it, and the first wave has ${firstWave.length}`;
  const beyond = sitesThatRan.filter((site) => !firstWave.includes(site));
  return [figure({ name, unit: '', goal: NONE, comparison }, [beyond.length])];
}

async function countActivations({ faultSeeds, logProgress }: RolloutTrial): Promise<Figure[]> {
  let [activations, forbidden, failed] = [0, 0, 0];
  for (let seed = 1; seed <= faultSeeds; seed++) {
    try {
      const result = await measureRolloutSeed(seed);
      const count = result.outsideWindow + result.underLock + result.unreleased;
      if (count > 0) logProgress(`seed ${seed}: ${JSON.stringify(result)}`);
      activations += result.activations;
      forbidden += count;
    } catch (error) {
      logProgress(`seed ${seed}: ${error}`);
      failed += 1;
    }
    if (seed % 100 === 0) logProgress(`${seed} seeds with faults`);
  }
  const name = `activations outside a window, under a lock or before their wave, in ${formatCount(faultSeeds)} seeds`;
  const comparison = `${formatCount(activations)} activations in total`;
  return [
    figure({ name, unit: '', goal: NONE, comparison }, [forbidden]),
    figure({ name: 'seeds that got stuck or broke another invariant', unit: '', goal: NONE }, [
      failed,
    ]),
  ];
}

async function countWrongPlans({ logProgress, planSeeds }: RolloutTrial): Promise<Figure[]> {
  let wrong = 0;
  for (let seed = 1; seed <= planSeeds; seed++) {
    const { actual, agrees, predicted } = await comparePlan(seed);
    if (agrees) continue;
    logProgress(`plan of seed ${seed}: ${JSON.stringify({ predicted, actual })}`);
    wrong += 1;
  }
  const name = `plans that differ from what then happens, in ${planSeeds} seeds`;
  return [figure({ name, unit: '', goal: NONE }, [wrong])];
}

async function timePlan({ sites }: RolloutTrial): Promise<Figure[]> {
  const { longestSliceMs, plan, rootCpuMs, wallMs } = await measurePlan(sites, true);
  assert(plan.sites.filter(({ unknown }) => !unknown).length === sites, 'all sites have responded');
  assert(
    plan.sites.every((one) => one.changes[0] ?? one.problems[0]),
    'all waves were rehearsed',
  );
  const name = `plan over ${formatCount(sites)} sites`;
  const goal = { atMost: 5 };
  return [
    figure({ name: `${name}, all in one thread`, unit: 's' }, [wallMs / 1_000]),
    figure({ name: `${name}: CPU time of the root`, unit: 's', goal }, [rootCpuMs / 1_000]),
    figure(
      { name: `${name}: longest delay of a heartbeat`, unit: 'ms', goal: { atMost: HEARTBEAT_MS } },
      [longestSliceMs],
    ),
  ];
}

async function timeWebhooks({ webhooks }: RolloutTrial): Promise<Figure[]> {
  const server = await GitServer.start();
  try {
    const seconds = await withDeployment({}, (edge) =>
      releaseCommits(edge, server, webhooks).finally(() => edge.abandon()),
    );
    const name = 'from a webhook until the first site begins to stage';
    return [figure({ name, unit: 's', goal: { atMost: 2 } }, seconds)];
  } finally {
    server.close();
  }
}

/** Returns the seconds from each webhook until the site has given the new instance to its node. */
async function releaseCommits(edge: Deployment, server: GitServer, count: number) {
  const run = async (line: string, input = '') => {
    const { exitCode, stderr } = await edge.cliWithInput(
      input,
      '--context',
      'root',
      ...line.split(' '),
    );
    assert(exitCode === 0, `${line}: ${stderr}`);
  };
  await edge.addOrchestrator('ulm', 'root', true);
  const repository = server.createRepository('shop');
  repository.commit('Open the shop', shopFiles(1));
  const source = { repository: repository.url, user: 'deployer', interval: '1d' };
  await run('user create deployer --role developer --namespace default');
  await run('apply -f -', server.sourceManifests('shop', source));
  const target = await edge.target('root');
  const listPlaced = async () =>
    (await edge.api('ulm').instances()).flatMap(({ id, node }) => (node ? id : []));
  const seconds: number[] = [];
  for (let version = 1; version <= count; version++) {
    const hasWorked = async () =>
      (await readApplication(edge.api('root'), 'shop')).versions.at(-1)?.outcome === 'worked';
    await edge.until(`version ${version} works`, hasWorked, WAIT_MS);
    const known = await listPlaced();
    const isStaging = async () => (await listPlaced()).some((id) => !known.includes(id));
    repository.commit('Release the till', shopFiles(version + 1));
    const tookMs = await timeOf(async () => {
      assert((await sendPushEvent(target, 'shop')) === 200, 'the webhook is accepted');
      await edge.until('the site stages', isStaging, WAIT_MS);
    });
    seconds.push(tookMs / 1_000);
  }
  return seconds;
}

function shopFiles(version: number) {
  const manifest = (kind: string, name: string, spec: object) =>
    JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
  return {
    'shop.yaml': manifest('Application', 'shop', { rollout: { waves: [{ name: 'test' }] } }),
    'till.yaml': manifest('Service', 'till', {
      runtime: 'process',
      replicas: 'per-site',
      command: ['sleep', '1000000'],
      env: { VERSION: String(version) },
      update: { provenAfter: '1s' },
    }),
  };
}

function formatCount(count: number): string {
  return count.toLocaleString('en');
}
