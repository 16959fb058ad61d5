/** Simulated one-box sites that run the application `shop`, for tests and benchmarks of waves. */

import { assert, must } from '../../src/core/base/assert.ts';
import { kindNamed } from '../../src/core/kinds/registry.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { regionOfSite } from '../../src/core/model/sites/site-path.ts';
import type { RuntimeName } from '../../src/core/model/spec/service.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { findRollout } from '../../src/services/waves/core/records.ts';
import type { RolloutAction } from '../../src/services/waves/core/requests.ts';
import { rolloutView } from '../../src/services/waves/core/views.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import { Scenario } from './scenario.ts';

export const SHOP = { kind: 'Application', name: 'shop' } as const;
const UPDATE = { provenAfter: '2s', deadline: '20s', maxFailures: 2 };

/**
 * The version `bad` crashes everywhere, and versions that begin with `hangs` fail their readiness
 * check. A site called `small` has a quarter of the memory, and all nodes
 * except at `upstairs` have the label `floor=0`.
 */
export class WaveFleet extends Scenario {
  /** Fields of all members in the following versions. */
  common: object = {};
  /** Fields of single members, by their names. */
  own: Record<string, object> = {};
  /** Entries such as `ulm 2` or `ulm 2 shop-till`, for a version that crashes at one site. */
  readonly crashing = new Set<string>();
  /** The sites that have ever started each version. */
  readonly #started = new Map<string, Set<string>>();

  #runtime: RuntimeName = 'process';

  /** Each path gets one node and the label `name`. `root` stands for the root's own node. */
  static async start(paths: readonly string[], common: object, hasSnapshots = false) {
    const knobs = { seed: 7, clusters: 0, nodesPerCluster: 0, isUnchecked: true } as const;
    const snapshots = hasSnapshots && { entriesPerSnapshot: 5 };
    const fleet = new WaveFleet(
      new DeploymentWorld({ ...CALM_DEPLOYMENT, ...knobs, ...snapshots }),
    );
    if ('image' in common) fleet.#runtime = 'container';
    for (const path of paths) fleet.#addBox(path);
    await fleet.world.boot();
    for (const path of paths) await fleet.declare(path);
    const defaults = { name: 'defaults', labels: {}, spec: { values: { KEY: 'old' } } };
    await fleet.send({ type: 'applyResource', kind: 'ValueSet', ...defaults }, 0);
    fleet.common = common;
    await fleet.release('1', 12);
    return fleet;
  }

  #cluster(path: string): Scenario['root'] {
    const known = this.world.orchestrators.find(({ name }) => name === (path || 'root'));
    const name = path.split('/').at(-1) ?? '';
    return known ?? this.world.addCluster(this.#cluster(regionOfSite(path)), name);
  }

  #addBox(path: string) {
    const memoryBytes = path.endsWith('small') ? 2 ** 29 : 2 ** 31;
    const total = { cpuMilli: 2_000, memoryBytes, diskBytes: 2 ** 33 };
    const labels = { floor: path.endsWith('upstairs') ? '1' : '0' };
    const box = { total, labels, architecture: 'amd64', runtimes: [this.#runtime] } as const;
    return this.world.addNode(this.#cluster(path), 'box', box);
  }

  async join(path: string): Promise<void> {
    const [box, site] = [this.#addBox(path), this.#cluster(path)];
    if (!this.context.state.resource('Site', path)) await this.declare(path);
    await this.world.join(site);
    site.start();
    await this.world.until(() => site.isReady, 10_000, `${path} starts`);
    await this.world.join(box);
    box.start();
  }

  /** Gives the site a new machine with an empty disk. */
  async replace(path: string): Promise<void> {
    const site = this.#cluster(path);
    for (const node of this.world.nodesOf(site)) this.world.remove(node);
    site.remove();
    this.world.clusters.splice(this.world.clusters.indexOf(site), 1);
    await this.join(path);
  }

  async declare(path: string, spec = {}, labels = {}): Promise<void> {
    const kind = must(kindNamed('Site'), 'Site');
    const own = { name: path, labels: { name: path.split('/').at(-1), ...labels } };
    const manifest = { apiVersion: 'tendril/v1', kind: 'Site', metadata: own };
    const site = kind.schema.parse({ ...manifest, spec });
    await this.send(kind.applyRequest({ ...site.metadata, spec: site.spec }), 0);
  }

  /** Applies a version of these members, or one for each, and lets `seconds` pass. */
  release(
    version: string | Record<string, string>,
    seconds = 15,
    names = ['db', 'till'],
  ): Promise<void> {
    const volumes = [{ name: 'data', path: this.#runtime === 'container' ? '/data' : 'data' }];
    const members = names.map((name) => {
      const VERSION = typeof version === 'string' ? version : version[name];
      const env = { VERSION, KEY: `\${site.values.KEY}` };
      const spec = { replicas: 'per-site', env, update: UPDATE, ...this.common, ...this.own[name] };
      return [name, name === 'db' ? { ...spec, volumes } : spec];
    });
    return this.send(applicationRequest('shop', Object.fromEntries(members)), seconds);
  }

  steer(action: RolloutAction, seconds = 15): Promise<void> {
    return this.send({ type: 'steerRollout', ...SHOP, action }, seconds);
  }

  async send(request: ClientRequest, seconds = 15): Promise<void> {
    const result = await this.world.submit(this.root, request);
    assert(result.ok, JSON.stringify(result));
    await this.run(seconds);
  }

  async run(seconds: number): Promise<void> {
    for (let step = 0; step < seconds * 4; step++) {
      await this.world.run(250);
      for (const { host, id, service, site, spec } of this.#programs()) {
        const version = spec.env.VERSION ?? '';
        this.#started.set(version, (this.#started.get(version) ?? new Set<string>()).add(site));
        const entries = [`${site} ${version}`, `${site} ${version} ${service}`];
        if (version === 'bad' || entries.some((one) => this.crashing.has(one))) host.crash(id);
        else if (version.startsWith('hangs')) host.stall(id);
      }
    }
  }

  #programs() {
    return this.world.nodes.flatMap(({ host, parent }) =>
      host.running().map((id) => {
        const { service, spec } = must(host.instances.get(id), id).assignment;
        return { host, id, service, spec, site: parent?.machine ?? '' };
      }),
    );
  }

  sitesThatRan(version: string): string[] {
    return [...(this.#started.get(version) ?? [])].sort();
  }

  /** The variable in the running programs of each site, such as `a:22 b:11`. */
  running(variable = 'VERSION'): string {
    const bySite = new Map<string, string>();
    for (const { site, spec } of this.#programs())
      bySite.set(site, (bySite.get(site) ?? '') + spec.env[variable]);
    return [...bySite]
      .map((entry) => entry.join(':'))
      .sort()
      .join(' ');
  }

  /** The versions that run at the site, in the order of their services' names. */
  versionsAt(path: string): string {
    return this.#programs()
      .filter(({ site }) => site === path)
      .sort((a, b) => a.service.localeCompare(b.service))
      .map(({ spec }) => spec.env.VERSION)
      .join(' ');
  }

  membersAt(path: string): string[] {
    return this.#programs()
      .flatMap(({ service, site }) => (site === path ? service : []))
      .sort();
  }

  get context() {
    return must(this.root.driver, 'the root').core.viewContext(this.root.clock.nowMs());
  }

  get view() {
    return rolloutView(must(findRollout(this.context.state, SHOP), 'a rollout'), this.context);
  }

  get services() {
    const { context } = this;
    return [...context.state.services.values()].map((one) => serviceView(one, context));
  }

  get application() {
    return must(applicationKind.view('shop', this.context), 'shop');
  }

  site(path: string) {
    return this.view.waves.flatMap(({ sites }) => sites).find(({ name }) => name === path);
  }
}

/** Releases a version that fails everywhere to `count` sites, with `share` of them in wave one. */
export async function releaseBadVersion(count: number, share = '1%') {
  const paths = Array.from({ length: count }, (_, at) => `s${at}`);
  const rollout = {
    waves: [
      { name: 'first', share },
      { name: 'half', share: '50%' },
    ],
  };
  const fleet = await WaveFleet.start(paths, { rollout });
  await fleet.release('bad', 30);
  const { state, waves } = fleet.view;
  const firstWave = waves[0]?.sites.map(({ name }) => name) ?? [];
  return { state, firstWave, sitesThatRan: fleet.sitesThatRan('bad') };
}

/** Gives the sites a window that opens in this many minutes. */
export async function closeWindows(
  fleet: WaveFleet,
  paths: string[],
  inMinutes: number,
): Promise<void> {
  const at = (minutes: number) =>
    new Date(fleet.root.clock.nowMs() + minutes * 60_000).toISOString().slice(11, 16);
  const maintenanceWindows = [{ from: at(inMinutes), to: at(inMinutes + 30) }];
  for (const path of paths) await fleet.declare(path, { timeZone: 'UTC', maintenanceWindows });
  await fleet.run(3);
}
