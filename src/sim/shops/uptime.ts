/**
 * Watches the programs on the boxes, and not what the orchestrators say about them.
 *
 *  - shops/no-needless-downtime: A healthy instance stops only for an update or on request, and a
 *    site never stays without a service that it could run.
 */

import { must } from '../../core/base/assert.ts';
import { isInvalidCopy } from '../../services/volume-moves/core/records.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { Box } from './box.ts';
import type { MemberService } from './shop-application.ts';
import type { ShopProgram } from './shop-host.ts';
import { HEAD_OFFICE, SERVICES, type ServiceName } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';

/**
 * A restarted orchestrator waits 30 s for a node before it replaces the node's instances. A
 * download takes longer than this limit, so no download fits into an outage.
 */
const OUTAGE_MAX_MS = 45_000;

/** What the steps of the current round have asked for. Everything else is a violation. */
export class Allowances {
  /** Services that were deleted, and so may be down while a site downloads them again. */
  readonly deleted = new Set<string>();
  /** The service that an operator has stopped, until it is started again. */
  stopped: { readonly service: ServiceName; readonly site: Site } | null = null;
  /** The site whose new box has to download everything. */
  replaced: Site | null = null;
  readonly drained = new Set<Box>();
  /** Boxes that were offline, so that others may have taken over their stateless instances. */
  readonly failedOver = new Set<Box>();
  /** `SERVICE` or `SITE/SERVICE`. */
  readonly #changes = new Set<string>();

  /** Allows the service's instances to be replaced at one site, or at all sites. */
  change(service: ServiceName | MemberService, site?: Site): void {
    this.#changes.add(site ? `${site.name}/${service}` : service);
  }

  isChanged(service: string, site: Site | null): boolean {
    return this.#changes.has(service) || this.#changes.has(`${site?.name}/${service}`);
  }

  isStopped(service: string, site: Site): boolean {
    return this.stopped?.service === service && this.stopped.site === site;
  }
}

export class Uptime {
  allowed = new Allowances();
  readonly #world: ShopWorld;
  /** By site and service: since when it could run, and does not. */
  readonly #downSinceMs = new Map<string, number>();

  constructor(world: ShopWorld) {
    this.#world = world;
  }

  checkStop(program: ShopProgram): void {
    const { assignment, box, isCrashing } = program;
    const { allowed } = this;
    if (isCrashing || allowed.isChanged(assignment.service, box.site) || allowed.drained.has(box))
      return;
    if (box.agent?.core.rebootPhase === 'stopping') return;
    if (!this.#isSurplus(program))
      this.#fail(`${assignment.id} on ${box.name} is stopped without an update or a request`);
  }

  checkServices(): void {
    const nowMs = this.#world.clock.nowMs();
    for (const service of SERVICES)
      for (const site of sitesOf(this.#world, service)) {
        const key = `${site.name} has been without ${service}`;
        const isUp = this.#world.programsAt(site, service).some(({ isCrashing }) => !isCrashing);
        const isWanted =
          !this.allowed.isStopped(service, site) && !this.allowed.deleted.has(service);
        if (isUp || !isWanted || this.allowed.replaced === site || !this.couldRun(site, service)) {
          this.#downSinceMs.delete(key);
          continue;
        }
        const sinceMs = this.#downSinceMs.get(key) ?? nowMs;
        this.#downSinceMs.set(key, sinceMs);
        if (nowMs - sinceMs > OUTAGE_MAX_MS)
          this.#fail(`${key} for ${(nowMs - sinceMs) / 1000} s, although it could run it`);
      }
  }

  /** Whether another box has taken over the work of a stateless program. */
  #isSurplus({ assignment, box, volume }: ShopProgram): boolean {
    const { drained, failedOver } = this.allowed;
    const site = must(box.site, 'a site');
    const hasMoved = site.boxes.some((one) => failedOver.has(one) || drained.has(one));
    if (volume !== undefined || !hasMoved) return false;
    // A micro cloud replaces a box that stays offline, and the box then leaves.
    const hasLeft = !this.#world.viewOf(site.leader)?.state.children.has(box.name);
    if (hasLeft && failedOver.has(box)) return true;
    const isPerNode =
      assignment.service === 'till' && this.#world.knobs.tillReplicas === 'per-node';
    return !isPerNode && site.boxes.some((other) => other !== box && isForShop(other));
  }

  couldRun(site: Site, service: string): boolean {
    const state = this.#world.viewOf(site.leader)?.state;
    const children = state?.children;
    const keepers = site.boxes
      .filter(({ volumes }) => volumes.hasDataOf(service))
      .filter(({ name }) => !state || !isInvalidCopy(state, name, `${service}.1/data`));
    return (keepers.length > 0 ? keepers : site.members.filter(isForShop)).some((box) => {
      const child = children?.get(box.name);
      const hasData = keepers.length === 0 || box.volumes.isMounted;
      // A cordon keeps new instances away, and a drained box has lost its own.
      const isOpen =
        !child?.cordoned || (site.boxes.length === 1 && !this.allowed.drained.has(box));
      const isConnected = children !== undefined && box.hasAgent && !box.lan.isCut;
      return isConnected && hasData && isOpen && box.host.canStart(service);
    });
  }

  #fail(problem: string): void {
    this.#world.fail(new SimulationFailure(`shops/no-needless-downtime: ${problem}`));
  }
}

export function sitesOf(world: ShopWorld, service: string): readonly Site[] {
  return service === 'reports' ? [world.siteNamed(HEAD_OFFICE)] : world.sites;
}

export function isForShop({ init }: Box): boolean {
  return 'shop' in init.labels;
}
