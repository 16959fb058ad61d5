/** A simulated deployment with one application, for the tests of its updates. */
import { expect } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { shortName } from '../../src/core/base/namespaces.ts';
import type { Print } from '../../src/core/raft/testing/digest.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { Scenario } from './scenario.ts';

export const SECOND = 1_000;
const PORT = { ports: [{ name: 'http', hostPort: 8080 }] };
/** `web` is renamed to `front`, which needs its port. */
const SPECS: Readonly<Record<string, object>> = {
  db: { volumes: [{ name: 'data', path: 'data' }] },
  web: PORT,
  front: PORT,
};

export type Versions = Readonly<Record<string, string>>;

interface Layout {
  readonly clusters: number;
  readonly nodes: number;
  readonly replicas: number | string;
  readonly lacksHardwareClock?: true;
  readonly isSpread?: boolean;
  readonly namespace?: string;
  readonly print?: Print;
}

/** A root and its sites, with the application `shop`. The version `bad` crashes. */
export class ApplicationFleet {
  readonly scenario: Scenario;
  readonly #common: object;
  /** While set, the version `slow` is downloading. */
  isLinkSlow = true;
  isSpread = false;
  #name = 'shop';
  readonly #downloads: (() => void)[] = [];

  private constructor(scenario: Scenario, common: object) {
    this.scenario = scenario;
    this.#common = common;
    for (const { host } of scenario.world.nodes)
      host.download = ({ spec }) =>
        new Promise((resolve) => {
          if (spec.env.VERSION === 'slow' && this.isLinkSlow) this.#downloads.push(resolve);
          else resolve();
        });
  }

  static async start(
    { isSpread = false, namespace, nodes, replicas, ...knobs }: Layout,
    first: Versions = FIRST,
    more: Readonly<Record<string, object>> = {},
  ): Promise<ApplicationFleet> {
    const fleet = new ApplicationFleet(await Scenario.boot(knobs, nodes), { replicas });
    fleet.isSpread = isSpread;
    if (namespace) {
      const { root, world } = fleet.scenario;
      const declared = { kind: 'Namespace', name: namespace, labels: {}, spec: {} };
      await world.submit(root, { type: 'applyResource', ...declared });
      fleet.#name = `shop.${namespace}`;
    }
    await fleet.apply(first, more);
    await fleet.run(15 * SECOND);
    return fleet;
  }

  async apply(versions: Versions, more: Readonly<Record<string, object>> = {}): Promise<void> {
    const members = Object.entries(versions).map(([name, VERSION]) => [
      name,
      { ...this.#common, ...SPECS[name], env: { VERSION }, ...more[name] },
    ]);
    const request = applicationRequest(this.#name, Object.fromEntries(members), this.isSpread);
    expect(await this.scenario.world.submit(this.scenario.root, request)).toMatchObject({
      ok: true,
    });
  }

  #programs(site: string) {
    return this.scenario.world.nodes
      .filter(({ name }) => name.startsWith(site))
      .flatMap(({ host }) =>
        host.running().map((id) => {
          const { service, spec } = must(host.instances.get(id), id).assignment;
          return {
            host,
            id,
            name: shortName(service).replace('shop-', ''),
            version: spec.env.VERSION,
          };
        }),
      );
  }

  /** The version of each service that runs at the site, or anywhere. */
  versions(site = ''): Versions {
    const all: Record<string, string> = {};
    for (const { name, version } of this.#programs(site))
      all[name] = [all[name], version].filter(Boolean).join(' ');
    return all;
  }

  async run(ms: number, observe = () => {}): Promise<void> {
    for (let passed = 0; passed < ms; passed += 100) {
      await this.scenario.world.run(100);
      observe();
      for (const { host, id, version } of this.#programs('')) if (version === 'bad') host.crash(id);
      if (!this.isLinkSlow) for (const finish of this.#downloads.splice(0)) finish();
    }
  }

  /** Keeps stopping programs alive until the returned function is called. */
  delayStops(): () => void {
    let finish = () => {};
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    for (const { host } of this.scenario.world.nodes) {
      const stop = host.stop.bind(host);
      host.stop = (...parameters) => finished.then(() => stop(...parameters));
    }
    return finish;
  }

  exit(service: string, exitCode: number): void {
    for (const { host, id, name } of this.#programs(''))
      if (name === service) host.exit(id, exitCode);
  }

  /** Cuts the site's uplink as soon as it has stored any part of a new version. */
  async cutOnReceipt(site = 'c1', withinMs = 10 * SECOND): Promise<void> {
    const { world } = this.scenario;
    if (world.clusters.length === 0) return;
    const stored = () => world.orchestrator(site).driver?.core.state.upstream?.version;
    const before = stored();
    await world.until(() => stored() !== before, withinMs, `${site} has it`);
    this.scenario.cutOff(site);
  }

  async reconnect(): Promise<void> {
    for (const { name } of this.scenario.world.clusters) this.scenario.reconnect(name);
    await this.run(40 * SECOND);
  }

  async cutPower(site = 'c1'): Promise<void> {
    const { clusters, nodes, root } = this.scenario.world;
    const own = clusters.find(({ name }) => name === site);
    const machines = [own ?? root, ...nodes.filter(({ name }) => !own || name.startsWith(site))];
    for (const machine of machines) machine.cutPower();
    await this.scenario.world.run(SECOND);
    for (const machine of machines) machine.start();
  }

  get view() {
    const { clock, driver } = this.scenario.root;
    const context = must(driver, 'the root').core.viewContext(clock.nowMs());
    const view = must(applicationKind.view('shop', context), 'shop');
    return { ...view, known: [...context.state.services.keys()].sort() };
  }
}

export const FIRST = { db: '1', till: '1', web: '1' };
