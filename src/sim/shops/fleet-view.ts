/**
 * Compares `tendril get sites` and the root's alerts with the boxes while faults last.
 *
 *  - shops/accurate-fleet-view: The root lists a site as online exactly while it can be reached.
 *    A long outage raises an alert, and an alert has a real cause.
 */

import type { AlertType } from '../../core/model/views/active-alert.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import { siteView } from '../../services/sites/core/site-views.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { SERVICES } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';
import { isForShop, sitesOf } from './uptime.ts';

const MINUTE_MS = 60_000;

export class FleetView {
  readonly #world: ShopWorld;
  /** By fact: since when it has been true. */
  readonly #sinceMs = new Map<string, number>();
  /** How often all boxes together had started at the last check. */
  #starts = 0;

  constructor(world: ShopWorld) {
    this.#world = world;
  }

  /** Call it when the clocks jump, because all sessions then time out. */
  restartTimers(): void {
    this.#sinceMs.clear();
  }

  check(): void {
    const root = this.#world.viewOf(this.#world.root);
    // A box can restart between two checks.
    const starts = this.#world.boxes.reduce((sum, box) => sum + box.starts, 0);
    if (!root || starts !== this.#starts) this.restartTimers();
    this.#starts = starts;
    if (root) for (const site of this.#world.sites) this.#checkSite(root, site);
  }

  #checkSite(root: ViewContext, site: Site): void {
    const { name } = site;
    const isListedOnline = () => siteView(name, root)?.state === 'online';
    const isAlerted = () => hasAlert(root, 'SiteOffline', name);
    const isOnline = site.reachesRoot && site.leader !== undefined;
    const isCordoned = root.state.children.get(name)?.cordoned === true;
    this.#expect(`${name} is offline`, !isOnline, 2, 'is listed as online', isListedOnline);
    this.#expect(`${name} is online`, isOnline, 2, 'is listed as offline', () => !isListedOnline());
    this.#expect(`${name} is online`, isOnline, 3, 'has an alert', isAlerted);
    const isMissed = !isOnline && !isCordoned;
    this.#expect(
      `${name} is missed`,
      isMissed,
      5.5,
      'has no alert',
      () => hasAlerting(root) && !isAlerted(),
    );
    const isConnected = isOnline && site.members.every((box) => box.hasAgent && !box.lan.isCut);
    for (const service of SERVICES)
      if (sitesOf(this.#world, service).includes(site))
        this.#checkService(root, site, service, isConnected);
  }

  #checkService(root: ViewContext, site: Site, service: string, isConnected: boolean): void {
    const { allowed } = this.#world.uptime;
    const subject = `${service} at ${site.name}`;
    const programs = this.#world.programsAt(site, service);
    const isAlerted = () => hasAlert(root, 'ServiceDown', service, site);
    const isStopped = isConnected && allowed.isStopped(service, site);
    this.#expect(`${subject} is stopped`, isStopped, 1, 'still runs', () => programs.length > 0);
    const isPerNode = service === 'till' && this.#world.knobs.tillReplicas === 'per-node';
    const wanted = isPerNode ? site.members.filter(isForShop).length : 1;
    const isUp = programs.length >= wanted && programs.every(({ isCrashing }) => !isCrashing);
    // A crash counts towards a crash loop for 15 minutes.
    const isFine = isConnected && (isUp || isStopped);
    this.#expect(`${subject} is fine`, isFine, 17, 'has an alert', isAlerted);
    const lacksDisk =
      isConnected &&
      programs.length === 0 &&
      !allowed.isChanged(service, site) &&
      allowed.drained.size === 0 &&
      site.boxes.some(({ volumes }) => !volumes.isMounted && volumes.hasDataOf(service));
    const isHealthy = () => siteView(site.name, root)?.health === 'healthy';
    this.#expect(`${subject} lacks its disk`, lacksDisk, 1.5, 'is listed as healthy', isHealthy);
    this.#expect(
      `${subject} lacks its disk`,
      lacksDisk,
      2.5,
      'has no alert',
      () => hasAlerting(root) && !isAlerted(),
    );
  }

  /** Fails if `isWrong` holds when the fact has been true for this many minutes. */
  #expect(
    fact: string,
    isTrue: boolean,
    minutes: number,
    problem: string,
    isWrong: () => boolean,
  ): void {
    const nowMs = this.#world.clock.nowMs();
    const sinceMs = this.#sinceMs.get(fact) ?? nowMs;
    if (isTrue) this.#sinceMs.set(fact, sinceMs);
    else this.#sinceMs.delete(fact);
    if (!isTrue || nowMs - sinceMs < minutes * MINUTE_MS || !isWrong()) return;
    const message = `${fact}, and after ${minutes} minutes ${problem}`;
    this.#world.fail(new SimulationFailure(`shops/accurate-fleet-view: ${message}`));
  }
}

/** False in a program that was built without the alerts feature. */
function hasAlerting({ state }: ViewContext): boolean {
  return state.queries.some(({ activeAlerts }) => activeAlerts !== undefined);
}

function hasAlert({ state }: ViewContext, type: AlertType, name: string, site?: Site): boolean {
  return state.queries
    .flatMap((feature) => feature.activeAlerts?.(state) ?? [])
    .some(
      (one) => one.type === type && one.name === name && (!site || one.sites.includes(site.name)),
    );
}
