/** Plans a random change of a random fleet, then makes the change, and compares the two. */
import { isDeepStrictEqual } from 'node:util';
import { chance, integerBetween, Prng, pick, type Random } from '../../../src/core/base/prng.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import type { FleetPlan } from '../../../src/features/plans/core/schema.ts';
import { RolloutTable } from '../../../src/services/waves/core/records.ts';
import { rolloutView } from '../../../src/services/waves/core/views.ts';
import { specOf } from '../scenario.ts';
import { PlannedFleet, type SiteLayout, shopRequest, tallyOf } from './planned-fleet.ts';

const UPDATE = { provenAfter: '2s', deadline: '20s' };
/** Longer than the deadline and the soak time. */
const QUIET_MS = 30_000;
const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };
/** Simulations start at midnight. */
const WINDOW = { timeZone: 'UTC', maintenanceWindows: [{ from: '00:01', to: '02:00' }] };

export interface PlanComparison {
  readonly plan: FleetPlan;
  readonly predicted: object;
  readonly actual: object;
  readonly agrees: boolean;
}

export async function comparePlan(seed: number): Promise<PlanComparison> {
  const random = new Prng(seed);
  const sites = randomSites(random);
  const fleet = await PlannedFleet.start(sites, seed);
  const release = randomReleases(random);
  const kind = pick(random, ['first', 'update', 'update', 'update', 'update', 'lose'] as const);
  if (kind !== 'first') await fleet.apply(release(1));
  // The place of a replacement depends on the load, which takes this long to reach the root.
  await fleet.world.run(kind === 'lose' ? 130_000 : 15_000);
  const requests = kind === 'lose' ? [] : [release(2)];
  const lose =
    kind === 'lose' ? `${pick(random, sites).path}${pick(random, ['', '/n1', '/n1'])}` : undefined;
  const before = fleet.dump();
  const plan = await fleet.plan(requests, { lose });
  const isUntouched = fleet.dump() === before;
  const predicted = {
    isUntouched: true,
    changes: tallyOf(plan),
    isRolledBack: plan.failures.some(({ outcome }) => outcome === 'rolls-back'),
    isHalted: plan.failures.some(({ outcome }) => outcome === 'halts'),
  };
  const actual = { isUntouched, ...(await carryOut(fleet, requests, lose)) };
  return { plan, predicted, actual, agrees: isDeepStrictEqual(predicted, actual) };
}

async function carryOut(
  fleet: PlannedFleet,
  requests: readonly ClientRequest[],
  lose: string | undefined,
) {
  const { world } = fleet;
  const { state } = fleet.coreOf();
  const rollouts = () =>
    [...state.part(RolloutTable).bySubject.values()].map((one) =>
      rolloutView(one, fleet.coreOf().viewContext(world.clock.nowMs())),
    );
  const progress = () =>
    JSON.stringify([
      state.part(RolloutTable),
      world.orchestrators.map(({ driver }) => [...(driver?.core.state.instances.keys() ?? [])]),
    ]);
  const changes = await fleet.watch(async () => {
    for (const machine of world.machines())
      if (`${machine.name}/`.startsWith(`${lose}/`)) machine.cutPower();
    await fleet.apply(...requests);
    // A site counts as lost after 90 s at most, and a deadline may begin only with a window.
    let endMs = world.clock.nowMs() + (lose ? 100_000 : 50_000 + QUIET_MS);
    while (world.clock.nowMs() < endMs) {
      const before = progress();
      await world.run(5_000);
      if (progress() !== before) endMs = Math.max(endMs, world.clock.nowMs() + QUIET_MS);
      for (const { kind, name, reason } of rollouts())
        if (reason.includes('needs approval'))
          await fleet.apply({ type: 'steerRollout', action: 'promote', kind, name });
    }
  });
  const versions = [...state.services.values()].flatMap((one) => one.versions ?? []);
  const isRolledBack = versions.some(({ outcome }) => outcome === 'failed');
  const isHalted = !isRolledBack && rollouts().some((one) => one.state === 'halted');
  return { changes, isRolledBack, isHalted };
}

function randomSites(random: Random): SiteLayout[] {
  const inRegion = pick(random, [0, 0, 0.6]);
  return Array.from({ length: integerBetween(random, 2, 5) }, (_, at) => {
    const memory = chance(random, 0.2) ? 512 : 4_096;
    return {
      path: `${chance(random, inRegion) ? 'south/' : ''}s${at + 1}`,
      nodes: Array.from({ length: pick(random, [1, 1, 2, 3]) }, () => memory),
      spec: {
        values: chance(random, 0.8) ? { VAT: '19' } : {},
        ...(chance(random, 0.2) && WINDOW),
      },
    };
  });
}

/** The second version may need more memory or a value, and may add and remove members. */
function randomReleases(random: Random): (version: 1 | 2) => ClientRequest {
  const isApplication = chance(random, 0.6);
  const replicas = pick(
    random,
    isApplication ? ['per-site', 'per-site', 'per-site', 1] : ['per-site', 'per-node', 3],
  );
  const common = {
    replicas,
    resources: { memory: '100Mi' },
    update: { ...UPDATE, maxParallel: pick(random, [1, 1, 2, 5]) },
  };
  const till = { ...common, ...(chance(random, 0.5) && VOLUME) };
  const next = {
    ...till,
    resources: { memory: pick(random, ['100Mi', '280Mi', '600Mi']) },
    env: { VERSION: chance(random, 0.3) ? `\${site.values.VAT}` : '2' },
  };
  const db = { ...common, ...VOLUME };
  const members = {
    db: { ...db, ...(chance(random, 0.3) && { env: { VERSION: '2' } }) },
    till: next,
    ...(chance(random, 0.6) && { web: common }),
    ...(chance(random, 0.4) && { sync: common }),
  };
  const rollout = replicas === 'per-site' && chance(random, 0.6) ? randomWaves(random) : undefined;
  return (version) =>
    isApplication
      ? shopRequest(version === 1 ? { db, till, web: common } : members, rollout)
      : {
          type: 'applyService',
          name: 'till',
          labels: {},
          spec: specOf({ ...(version === 1 ? till : next), rollout }),
        };
}

function randomWaves(random: Random): object {
  const maxFailed = pick(random, ['0%', '50%']);
  const waves = [
    { name: 'pilot', share: '30%', soak: '10s', maxFailed },
    { name: 'rest', approval: pick(random, ['automatic', 'manual']), maxFailed },
  ];
  return { waves, onFailure: pick(random, ['halt', 'rollback']) };
}
