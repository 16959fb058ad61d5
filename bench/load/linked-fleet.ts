/** A real root with the simulated sites of linked-sites.ts, which share a few processes. */
import { setTimeout as delay } from 'node:timers/promises';
import { siteKind } from '../../src/services/sites/core/kind.ts';
import type { SiteView } from '../../src/services/sites/core/schema.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { Subprocess } from '../subprocess/subprocess.ts';
import { withDeployment } from '../with-deployment.ts';
import type { LinkedSiteStatus, SiteInvitation } from './linked-sites.ts';

const PROCESSES = 4;
/** Listing 1,000 sites is work for the root, so more frequent polls would distort the figures. */
const POLL_MS = 1_000;
const TIMEOUT_MS = 900_000;

export function withLinkedFleet<T>(
  sites: number,
  use: (fleet: LinkedFleet) => Promise<T>,
): Promise<T> {
  return withDeployment({}, async (deployment) => {
    const length = Math.min(sites, PROCESSES);
    const loads = Array.from({ length }, () => new Subprocess('linked-sites'));
    try {
      return await use(new LinkedFleet(deployment, loads, sites));
    } finally {
      for (const load of loads) await load.kill();
    }
  });
}

export class LinkedFleet {
  readonly deployment: Deployment;
  readonly size: number;
  readonly #loads: readonly Subprocess[];

  constructor(deployment: Deployment, loads: readonly Subprocess[], size: number) {
    this.deployment = deployment;
    this.size = size;
    this.#loads = loads;
  }

  async join(): Promise<void> {
    const url = `https://127.0.0.1:${this.deployment.root.port}`;
    await Promise.all(
      this.#loads.map(async (load, first) => {
        for (let number = first; number < this.size; number += this.#loads.length) {
          const name = `shop-${number}`;
          const token = await this.deployment.token('root', 'cluster', name);
          await load.call('join', { name, token, url } satisfies SiteInvitation);
        }
      }),
    );
    await this.#untilAll('are online', async () => {
      const sites = await this.#listOnline();
      return sites.filter(({ counts }) => counts.onlineNodes === 1);
    });
  }

  async release(version: number): Promise<void> {
    await this.deployment.apply('root', 'till', {
      replicas: 'per-site',
      env: { VERSION: String(version) },
      update: { maxParallel: 50, provenAfter: '1s' },
    });
    await this.untilRunning(version);
  }

  untilRunning(version: number): Promise<void> {
    const isRunning = ({ health, services: [till] }: SiteView) =>
      health === 'healthy' && till?.version === version && till.ready === 1;
    return this.#untilAll(`run version ${version}`, async () =>
      (await this.#listOnline()).filter(isRunning),
    );
  }

  /** Asks the sites, because a new root shows their stored reports before they are back. */
  untilReconnected(before: readonly LinkedSiteStatus[]): Promise<void> {
    return this.#untilAll('have reconnected', async () => {
      const { statuses } = await this.readTotals();
      return statuses.filter(({ sessions }, at) => sessions > (before[at]?.sessions ?? 0));
    });
  }

  async readTotals() {
    const calls = this.#loads.map((load) => load.call<LinkedSiteStatus[]>('status'));
    const statuses = (await Promise.all(calls)).flat();
    const sum = (key: keyof LinkedSiteStatus) => statuses.reduce((all, one) => all + one[key], 0);
    return { statuses, sessions: sum('sessions'), starts: sum('starts') };
  }

  async #listOnline(): Promise<readonly SiteView[]> {
    // The client has parsed them with the schema of the kind.
    const sites = (await this.deployment.api('root').resources(siteKind)) as readonly SiteView[];
    return sites.filter(({ state }) => state === 'online');
  }

  async #untilAll(what: string, list: () => Promise<readonly unknown[]>): Promise<void> {
    const endMs = performance.now() + TIMEOUT_MS;
    for (;;) {
      const { length } = await list();
      if (length === this.size) return;
      if (performance.now() > endMs)
        throw new Error(`only ${length} of ${this.size} sites ${what}`);
      await delay(POLL_MS);
    }
  }
}
