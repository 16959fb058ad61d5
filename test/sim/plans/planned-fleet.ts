/** A simulated fleet with real cores and agents, and a planner at each orchestrator. */

import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { principalOfRole } from '../../../src/core/access/principal.ts';
import { assert, must } from '../../../src/core/base/assert.ts';
import { serviceOfId } from '../../../src/core/base/ids.ts';
import { ok } from '../../../src/core/base/result.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import { regionOfSite } from '../../../src/core/model/sites/site-path.ts';
import type { Orchestrator } from '../../../src/core/orchestrator/orchestrator.ts';
import { encodeRehearsal } from '../../../src/features/plans/core/call.ts';
import type { PlanQuery } from '../../../src/features/plans/core/query.ts';
import {
  type FleetPlan,
  rehearsalRequestSchema,
  rehearsalResponseSchema,
} from '../../../src/features/plans/core/schema.ts';
import { Planner, type PlannerComponents } from '../../../src/features/plans/node/planner.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import {
  applicationRequest,
  type MemberSpecs,
} from '../../../src/services/applications/core/testing/manifests.ts';
import { siteKind } from '../../../src/services/sites/core/kind.ts';
import { siteSchema } from '../../../src/services/sites/core/schema.ts';
import { CALM_DEPLOYMENT } from '../../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../../src/sim/deployment/deployment-world.ts';
import { machineName } from '../../../src/sim/uplink-end.ts';

export interface SiteLayout {
  readonly path: string;
  /** The memory of each node, in MiB. */
  readonly nodes: readonly number[];
  readonly labels?: object;
  readonly spec?: object;
}

/** Starts and stops by site and service, such as `{ 'ulm shop-db': [1, 1] }`. */
export type Tally = Record<string, [starts: number, stops: number]>;

const ADMIN = principalOfRole('admin', 'admin');

/** A planner for each core of a tree, whose calls pass through the real schemas. */
export abstract class PlannerTree {
  /** By default each step takes the same time, so that a seed does not depend on the machine. */
  timers: Omit<Clock, 'nowMs'> = { ...systemClock, elapsedMs: () => ++this.#steps / 10 };
  /** Carries the JSON of a call to a site, and of its response. */
  wire = (_site: string, body: string, serve: (body: string) => Promise<string>) => serve(body);
  prepare: PlannerComponents['prepare'] = async (_copy, request) => ok(request);
  measure: PlannerComponents['measure'] = async () => null;
  #steps = 0;
  readonly #planners = new Map<string, Planner>();

  abstract get nowMs(): number;
  abstract coreOf(name: string): Orchestrator;

  async plan(
    requests: readonly ClientRequest[],
    more: Partial<PlanQuery> = {},
    at = 'root',
  ): Promise<FleetPlan> {
    const { signal } = new AbortController();
    const { plan, results } = await this.#plannerOf(at).plan(
      { principal: ADMIN, requests, ...more },
      signal,
    );
    for (const result of results) assert(result.ok, JSON.stringify(result));
    return plan;
  }

  #plannerOf(name: string): Planner {
    const known = this.#planners.get(name);
    if (known) return known;
    const planner = new Planner({
      clock: { ...this.timers, nowMs: () => this.nowMs },
      core: this.coreOf(name),
      prepare: (...call) => this.prepare(...call),
      followUp: async () => [],
      measure: (...call) => this.measure(...call),
      callChild: async (child, request, { maxBytes, signal }) => {
        const site = machineName(name, child);
        const response = await this.wire(
          site,
          JSON.stringify(encodeRehearsal(request)),
          async (body) => {
            const received = rehearsalRequestSchema.parse(JSON.parse(body));
            return JSON.stringify(await this.#plannerOf(site).rehearse(received, signal));
          },
        );
        assert(response.length <= maxBytes, 'a response is within its limit');
        return rehearsalResponseSchema.parse(JSON.parse(response));
      },
    });
    this.#planners.set(name, planner);
    return planner;
  }
}

export class PlannedFleet extends PlannerTree {
  readonly world: DeploymentWorld;

  private constructor(world: DeploymentWorld) {
    super();
    this.world = world;
  }

  static async start(sites: readonly SiteLayout[], seed = 1): Promise<PlannedFleet> {
    const knobs = { seed, clusters: 0, nodesPerCluster: 0, isUnchecked: true } as const;
    const world = new DeploymentWorld({ ...CALM_DEPLOYMENT, ...knobs });
    for (const region of new Set(sites.map(({ path }) => regionOfSite(path))))
      if (region !== '') world.addCluster(world.root, region);
    for (const { nodes, path } of sites) {
      const parent = world.orchestrator(regionOfSite(path) || 'root');
      const site = world.addCluster(parent, must(path.split('/').at(-1), 'a name'));
      for (const [at, mebibytes] of nodes.entries()) {
        const total = { cpuMilli: 8_000, memoryBytes: mebibytes * 2 ** 20, diskBytes: 2 ** 33 };
        world.addNode(site, `n${at + 1}`, { total, runtimes: ['process'], labels: {} });
      }
    }
    await world.boot();
    const fleet = new PlannedFleet(world);
    await fleet.apply(...sites.map(siteRequest));
    await world.run(2_000);
    return fleet;
  }

  get nowMs(): number {
    return this.world.clock.nowMs();
  }

  coreOf(name = 'root') {
    return must(this.world.orchestrator(name).driver, name).core;
  }

  async apply(...requests: readonly ClientRequest[]): Promise<void> {
    const driver = must(this.world.root.driver, 'the root');
    const results = Promise.all(requests.map((one) => driver.submit(one)));
    await this.world.run(100);
    for (const result of await results) assert(result.ok, JSON.stringify(result));
  }

  async takeOffline(site: string): Promise<void> {
    this.world.orchestrator(site).cutPower();
    await this.world.until(() => !this.coreOf().hasSession(site), 120_000, `${site} is offline`);
  }

  /** Everything that a plan must leave as it is (plans/change-nothing). */
  dump(): string {
    const all = this.world.orchestrators.map(({ name }) => {
      const core = this.coreOf(name);
      return [core.state, core.logPosition, core.eventsAfter(0), core.viewContext(0).observations];
    });
    return JSON.stringify(all, (_key, value) => (value instanceof Map ? [...value] : value));
  }

  /** Counts the programs that the simulated machines start and stop during `work`. */
  async watch(work: () => Promise<void>): Promise<Tally> {
    const before = this.world.nodes.map(({ host, name }) => ({
      host,
      site: regionOfSite(name),
      running: host.running(),
      known: new Set(host.starts.keys()),
    }));
    await work();
    const tally: Tally = {};
    for (const { host, known, running, site } of before) {
      const started = [...host.starts].flatMap(([id, { starts }]) =>
        starts > 0 && !known.has(id) ? id : [],
      );
      for (const id of started) count(tally, `${site} ${serviceOfId(id)}`, 1, 0);
      for (const id of [...running, ...started])
        if (!host.running().includes(id)) count(tally, `${site} ${serviceOfId(id)}`, 0, 1);
    }
    return tally;
  }
}

export function siteRequest({
  labels = {},
  path,
  spec = {},
}: Omit<SiteLayout, 'nodes'>): ClientRequest {
  const metadata = { name: path, labels };
  const site = siteSchema.parse({ apiVersion: 'tendril/v1', kind: 'Site', metadata, spec });
  return siteKind.applyRequest({ ...site.metadata, spec: site.spec });
}

export function shopRequest(members: MemberSpecs, rollout?: object): ClientRequest {
  return applicationRequest('shop', members, false, rollout);
}

export function tallyOf({ sites }: FleetPlan): Tally {
  const tally: Tally = {};
  for (const { changes, name } of sites)
    for (const { action, count: times, service } of changes)
      count(
        tally,
        `${name} ${service}`,
        action === 'stop' ? 0 : times,
        action === 'start' ? 0 : times,
      );
  return tally;
}

function count(tally: Tally, key: string, starts: number, stops: number): void {
  const [started, stopped] = tally[key] ?? [0, 0];
  tally[key] = [started + starts, stopped + stops];
}
