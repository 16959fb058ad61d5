/**
 * One simulated run of releases to two shops, through waves, windows and update locks, while links
 * and power fail. Windows recur every few minutes, so that a seed needs little time.
 */
import { isEqual } from '../../core/base/equal.ts';
import { chance, integerBetween, Prng, pick } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { applicationRequest } from '../../services/applications/core/testing/manifests.ts';
import { CALM_DEPLOYMENT } from '../deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../deployment/deployment-world.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { Machine } from '../kernel/machine.ts';
import { LockingPrograms } from '../locking-programs.ts';
import { BOTH_DIRECTIONS } from '../uplink-network.ts';
import { ActivationMonitor, MONITOR_TICK_MS, type ShopRelease } from './activation-monitor.ts';

const STEPS = 12;
const BOX = { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 };
const WAVES = [
  { name: 'test', sites: 'shop=c1' },
  { name: 'rest', approval: 'manual' },
];
const UPDATE = { provenAfter: '3s' };
const SPECS: Readonly<Record<string, object>> = {
  'shop-db': { volumes: [{ name: 'data', path: 'data' }] },
  'shop-till': { update: { ...UPDATE, maxLock: '20s' } },
};

/** Counts the forbidden activations, and rejects if a shop gets stuck. */
export function measureRolloutSeed(seed: number, print: Print = null) {
  const random = new Prng(seed);
  const knobs = {
    ...CALM_DEPLOYMENT,
    seed,
    nodesPerCluster: 0,
    latencyMs: pick(random, [5, 150]),
    syncMs: pick(random, [1, 40]),
    entriesPerSnapshot: pick(random, [32, 4_096]),
    lacksHardwareClock: chance(random, 0.5) || undefined,
    isUnchecked: true,
  } as const;
  const world = new DeploymentWorld(knobs, print);
  return world.play(() => new RolloutRun(world).play());
}

/** Like `measureRolloutSeed`, but also rejects after a forbidden activation. */
export async function runRolloutSeed(seed: number, print: Print = null) {
  const result = await measureRolloutSeed(seed, print);
  if (result.outsideWindow + result.unreleased + result.underLock === 0) return result;
  throw new SimulationFailure(`shops/activate-when-allowed: ${JSON.stringify(result)}`);
}

class RolloutRun {
  readonly #world: DeploymentWorld;
  readonly #shops: readonly ActivationMonitor[];
  readonly #tills: readonly LockingPrograms[];
  readonly #fired: Record<string, number> = {};
  #release: ShopRelease = { 'shop-db': 'v0', 'shop-till': 'v0' };
  #releases = 0;
  #isPaused = false;
  #isPromoted = true;

  constructor(world: DeploymentWorld) {
    this.#world = world;
    this.#shops = world.clusters.map((site) => new ActivationMonitor(world, site, 2));
    for (const shop of this.#shops) this.#addBox(shop);
    this.#tills = world.nodes.map((node) => new LockingPrograms(world.clock, [node]));
  }

  async play() {
    const world = this.#world;
    await world.boot();
    for (const shop of this.#shops) await this.#submit(siteRequest(shop, world.clock.nowMs()));
    await this.#apply(this.#release, []);
    await world.run(15_000);
    this.#tick();
    await this.#releaseNext(chance(world.random, 0.3));
    for (let step = 0; step < STEPS; step++) {
      await world.run(integerBetween(world.random, 0, pick(world.random, [3_000, 80_000])));
      await this.#takeStep();
    }
    await this.#finish();
    const total = (count: keyof ActivationMonitor['counts']) =>
      this.#shops.reduce((sum, { counts }) => sum + counts[count], 0);
    return {
      activations: total('activations'),
      outsideWindow: total('outsideWindow'),
      unreleased: total('unreleased'),
      underLock: this.#tills.flatMap(({ violations }) => violations).length,
      fired: this.#fired,
    };
  }

  #addBox(shop: ActivationMonitor): void {
    const { clock, random } = this.#world;
    const { host } = this.#world.addNode(shop.site, 'box', { total: BOX });
    const start = host.start.bind(host);
    host.download = () =>
      new Promise((resolve) => clock.startTimer(pick(random, [10, 2_000, 10_000]), resolve));
    host.start = async (runtime, request) => {
      const endpoints = await start(runtime, request);
      const { id, service, spec } = request.assignment;
      const { VERSION = '' } = spec.env;
      shop.programStarted(service, VERSION);
      if (VERSION.startsWith('bad')) clock.startTimer(500, () => host.crash(id));
      return endpoints;
    };
  }

  #tick(): void {
    for (const [wave, shop] of this.#shops.entries())
      shop.tick(!this.#isPaused && (wave === 0 || this.#isPromoted) ? this.#release : undefined);
    for (const tills of this.#tills) tills.pay(this.#world.random);
    this.#world.clock.startTimer(MONITOR_TICK_MS, () => this.#tick());
  }

  async #takeStep(): Promise<void> {
    const { clock, network, random, root } = this.#world;
    const { site } = pick(random, this.#shops);
    const steps = {
      release: () => this.#releaseNext(chance(random, 0.4)),
      pause: () => this.#steer('pause'),
      resume: () => this.#steer('resume'),
      promote: () => this.#steer('promote'),
      linkCut: () => {
        network.block(root.name, site.name, BOTH_DIRECTIONS);
        const forMs = pick(random, [5_000, 40_000, 280_000]);
        clock.startTimer(forMs, () => network.heal(root.name, site.name));
      },
      powerCut: () => this.#cutPower([site, ...this.#world.nodesOf(site)]),
      leaderRestart: () => this.#cutPower([pick(random, [root, site])]),
    };
    const [name, step] = pick(random, Object.entries(steps));
    this.#world.trace.add('step', `${name} ${site.name}`);
    this.#fired[name] = (this.#fired[name] ?? 0) + 1;
    await step();
  }

  #cutPower(machines: readonly Machine[]): void {
    const { clock, random } = this.#world;
    const forMs = integerBetween(random, 1_000, 40_000);
    for (const machine of machines) {
      machine.cutPower();
      clock.startTimer(forMs, () => machine.start());
    }
  }

  async #releaseNext(isBad: boolean): Promise<void> {
    const { random } = this.#world;
    const version = `v${++this.#releases}`;
    const { 'shop-mail': mail = version, ...kept } = this.#release;
    const release = {
      ...kept,
      'shop-till': isBad ? `bad-${version}` : version,
      ...(chance(random, 0.5) && { 'shop-db': version }),
      ...(chance(random, 0.5) && { 'shop-mail': mail }),
    };
    await this.#apply(release, WAVES);
    this.#isPaused = this.#isPromoted = false;
  }

  async #apply(release: ShopRelease, waves: readonly object[]): Promise<void> {
    const members = Object.entries(release).map(([service, VERSION]) => [
      service.replace('shop-', ''),
      { replicas: 'per-site', env: { VERSION }, update: UPDATE, ...SPECS[service] },
    ]);
    const onFailure = pick(this.#world.random, ['halt', 'rollback']);
    const rollout = waves.length > 0 ? { waves, onFailure } : undefined;
    const request = applicationRequest('shop', Object.fromEntries(members), false, rollout);
    this.#world.trace.add('operator', `releases ${JSON.stringify(release)}, ${onFailure}`);
    if (!(await this.#submit(request))) throw new SimulationFailure('the release was refused');
    this.#release = release;
  }

  async #steer(action: 'pause' | 'resume' | 'promote'): Promise<void> {
    const request = { type: 'steerRollout', kind: 'Application', name: 'shop', action } as const;
    if (!(await this.#submit(request))) return;
    if (action === 'promote') this.#isPromoted = true;
    else this.#isPaused = action === 'pause';
  }

  async #submit(request: ClientRequest): Promise<boolean> {
    const { root } = this.#world;
    await this.#world.until(() => root.isReady, 60_000, 'the root is up');
    return (await this.#world.submit(root, request)).ok;
  }

  /** A good release has to reach both shops once the faults have ended. */
  async #finish(): Promise<void> {
    const { clock } = this.#world;
    if (this.#release['shop-till']?.startsWith('bad')) await this.#releaseNext(false);
    const endMs = clock.nowMs() + 12 * 60_000;
    while (!this.#shops.every(({ running }) => isEqual(running, this.#release))) {
      if (clock.nowMs() > endMs) {
        const versions = JSON.stringify(this.#shops.map(({ running }) => running));
        throw new SimulationFailure(`${JSON.stringify(this.#release)} is stuck at ${versions}`);
      }
      await this.#steer(this.#isPaused ? 'resume' : 'promote');
      await this.#world.run(10_000);
    }
  }
}

/** India is five and a half hours ahead of UTC all year. */
function siteRequest({ periodMinutes, site }: ActivationMonitor, nowMs: number): ClientRequest {
  const first = Math.floor(nowMs / 60_000 / periodMinutes) * periodMinutes;
  const timeAt = (minute: number) =>
    new Date((first + minute + 330) * 60_000).toISOString().slice(11, 16);
  const maintenanceWindows = Array.from({ length: 14 }, (_, at) => ({
    from: timeAt(at * periodMinutes),
    to: timeAt(at * periodMinutes + 1),
  }));
  const spec = { timeZone: 'Asia/Kolkata', maintenanceWindows };
  return {
    type: 'applyResource',
    kind: 'Site',
    name: site.name,
    labels: { shop: site.name },
    spec,
  };
}
