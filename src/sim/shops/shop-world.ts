/**
 * A simulated chain of shops: a root, two sites with one box each, a site with two boxes, and a
 * micro cloud of two boxes with a spare.
 */

import { sleep } from '../../async/sleep.ts';
import { must } from '../../core/base/assert.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { topologySpecSchema } from '../../features/micro-clouds/core/topology.ts';
import { NodeWorld } from '../node-world.ts';
import { ApplicationWatch } from './application-watch.ts';
import { Box } from './box.ts';
import { FleetView } from './fleet-view.ts';
import { RootImages } from './image-delivery.ts';
import { joinRequests } from './joining.ts';
import { PoolBox } from './pool-box.ts';
import { Sales } from './sales.ts';
import type { ShopProgram } from './shop-host.ts';
import type { ShopKnobs } from './shop-knobs.ts';
import { HEAD_OFFICE, SHOP_LABELS, type SiteName } from './shop-services.ts';
import { ROOT, Site } from './site.ts';
import { Uptime } from './uptime.ts';

const REQUEST_TIMEOUT_MS = 2_000;

export class ShopWorld extends NodeWorld<ShopKnobs> {
  readonly sales = new Sales(this);
  readonly uptime = new Uptime(this);
  readonly fleetView = new FleetView(this);
  readonly application = new ApplicationWatch(this);
  readonly images = new RootImages();
  readonly root: Box;
  readonly sites: readonly Site[];
  #ids = 0;

  constructor(knobs: ShopKnobs, print: Print) {
    super(knobs, print);
    const init = { name: ROOT, site: null, labels: {}, orchestrates: ROOT, parent: null };
    this.root = new Box(this, init);
    this.sites = [
      this.#newSite(HEAD_OFFICE, [HEAD_OFFICE]),
      this.#newSite('jena', ['jena']),
      this.#newSite('graz', ['graz-1', 'graz-2']),
      this.#newSite('chain-south-linz', ['linz-1', 'linz-2', 'linz-3'], true),
    ];
  }

  get boxes(): readonly Box[] {
    return [this.root, ...this.sites.flatMap(({ boxes }) => boxes)];
  }

  /** Starts and joins all boxes, and declares the micro cloud. */
  async join(): Promise<void> {
    const { root } = this;
    root.start();
    for (const site of this.sites)
      for (const box of site.boxes) {
        const requests =
          box instanceof PoolBox
            ? joinRequests(box.name, 'free')
            : box.part.orchestrates
              ? joinRequests(site.name, 'cluster')
              : joinRequests(box.name, 'worker');
        const parent = box instanceof PoolBox || box.part.orchestrates ? root : site;
        for (const request of requests) await this.request(parent, request);
        box.start();
      }
    const linz = { nodes: { 'linz-1': {} }, select: 'shop=yes', count: 1, voters: 1 };
    const spec = topologySpecSchema.parse({ regions: { south: { linz } } });
    await sleep(this.clock, 10_000);
    const topology = { type: 'applyResource', kind: 'Topology', name: 'chain' } as const;
    await this.request(root, { ...topology, labels: {}, spec });
  }

  newId(prefix: string): string {
    this.#ids += 1;
    return `${prefix}-${this.#ids}`;
  }

  /** What the orchestrator on the box knows. Null: none runs there. */
  viewOf(box: Box | undefined): ViewContext | null {
    return box?.orchestrator?.core.viewContext(box.clock.nowMs()) ?? null;
  }

  /** The spec that the root wants. Undefined while the root is down. */
  specOf(name: string): ServiceSpec | undefined {
    const service = this.viewOf(this.root)?.state.services.get(name);
    return service?.specs.get(service.generation);
  }

  /** The programs of the service that run at the site. */
  programsAt({ boxes }: Site, service: string): readonly ShopProgram[] {
    const all = boxes.flatMap(({ host }) => host.programs());
    return all.filter(({ assignment }) => assignment.service === service);
  }

  /** Repeats the request until the orchestrator has answered it. */
  async request(to: Box | Site, request: ClientRequest): Promise<RequestResult> {
    const key = this.newId('request');
    for (;;) {
      const answer = await this.tryRequest(to instanceof Site ? to.leader : to, request, key);
      if (answer && (answer.ok || answer.error.code !== 'unavailable')) return answer;
      await sleep(this.clock, REQUEST_TIMEOUT_MS);
    }
  }

  /** Resolves with null after a timeout. The request may still have been applied. */
  tryRequest(
    to: Box | undefined,
    request: ClientRequest,
    idempotencyKey?: string,
  ): Promise<RequestResult | null> {
    const timeout = sleep(this.clock, REQUEST_TIMEOUT_MS).then(() => null);
    return Promise.race([timeout, to?.orchestrator?.submit(request, idempotencyKey) ?? timeout]);
  }

  /** Lets time pass until the work is done, and rejects if the work does. */
  async complete(work: Promise<unknown>, withinMs: number, what: string): Promise<void> {
    let isDone = false;
    work.then(
      () => {
        isDone = true;
      },
      (error) => this.fail(error),
    );
    await this.until(() => isDone, withinMs, what);
  }

  siteNamed(name: string): Site {
    return must(
      this.sites.find((site) => site.name === name),
      `site ${name}`,
    );
  }

  /** Each `ShopHost` checks its own starts. */
  protected checkStart(): void {}

  #newSite(name: SiteName, boxNames: readonly string[], isMicroCloud = false): Site {
    const site = new Site(this, name);
    for (const [at, boxName] of boxNames.entries()) {
      const isIdle = at === 0 && boxNames.length > 1 && this.knobs.areWorkersOnly;
      const init = { name: boxName, site, labels: isIdle ? {} : SHOP_LABELS };
      const box = isMicroCloud
        ? new PoolBox(this, { ...init, orchestrates: null, parent: ROOT })
        : new Box(this, { ...init, orchestrates: at === 0 ? name : null, parent: name });
      box.lan.addPath(name, boxName, at === 0 ? 0 : 1);
      if (isMicroCloud) site.uplink.addPath(ROOT, boxName, this.knobs.latencyMs);
      site.boxes.push(box);
    }
    return site;
  }
}
