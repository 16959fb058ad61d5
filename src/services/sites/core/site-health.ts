/** Sums up what is wanted at a site and what it has reported, in one word and one reason. */

import { AWAITS_CONVERSION } from '../../../core/model/sites/conversion-wait.ts';
import { awaitsData } from '../../../core/model/sites/data-wait.ts';
import { describePairProblem } from '../../../core/model/sites/pair.ts';
import type { SiteServiceView, SiteView } from './schema.ts';

type ServiceFacts = Pick<
  SiteServiceView,
  'name' | 'state' | 'ready' | 'wanted' | 'reason' | 'hold'
>;

interface SiteFacts
  extends Pick<SiteView, 'counts' | 'nodes' | 'failedTasks' | 'skippedServices' | 'pair'> {
  readonly services: readonly ServiceFacts[];
  readonly releases?: SiteView['releases'];
}

const CHANGING: readonly string[] = ['UPDATING', 'MIGRATING', 'STOPPING', 'TERMINATED'];

/** A service that has rolled back is ready, although it is `DEGRADED`. */
export function isServiceReady({ hold, ready, state, wanted }: ServiceFacts): boolean {
  // A service that a held version adds has no instance that could be ready.
  if (hold?.isStaged && state === 'UPDATING') return true;
  return ready >= wanted && state !== 'FAILED';
}

export function healthOfService(service: ServiceFacts): SiteView['health'] {
  const { reason, state } = service;
  if (state === 'FAILED') return service.ready > 0 ? 'degraded' : 'failed';
  if (state === 'DEGRADED' || state === 'STOPPED' || awaitsData(reason)) return 'degraded';
  if (service.hold?.isStaged && service.hold.cause !== 'clock') return 'healthy';
  if (CHANGING.includes(state)) return 'updating';
  if (isServiceReady(service)) return 'healthy';
  // An unplaced instance has a reason only if no node can take it.
  return state === 'REQUESTED' && reason !== '' ? 'degraded' : 'updating';
}

/** The health of a site is known only while it is online, so one word stands for both. */
export function shownStateOf({ health, state }: Pick<SiteView, 'health' | 'state'>) {
  return state === 'online' ? health : state;
}

export function isNodeDown(state: string): boolean {
  return state === 'offline' || state === 'faulty';
}

/** The health of an online site. A failed node is named first, because it explains the rest. */
export function healthOfSite(site: SiteFacts): Pick<SiteView, 'health' | 'reason'> {
  const { counts, failedTasks, nodes, releases = [], services, skippedServices = [] } = site;
  if (counts.nodes === 0) return { health: 'unknown', reason: 'has reported no nodes of its own' };
  const having = (health: SiteView['health']) =>
    describeServices(services.filter((service) => healthOfService(service) === health));
  const failed = having('failed');
  const skipped = (isBrief: boolean) =>
    skippedServices
      .filter(({ reason }) => isBrief === (reason === AWAITS_CONVERSION))
      .map(({ name, reason }) =>
        isBrief ? `${name}: the site ${reason}` : `${reason} for ${name}`,
      );
  // A missing input already explains why a release has not arrived.
  const absent = (state: 'blocked' | 'starting') =>
    releases
      .filter((one) => one.state === state && skippedServices.length === 0)
      .map(({ name, reason = 'starting' }) => `${name}: ${reason}`);
  const pairProblem = site.pair && describePairProblem(site.pair);
  const problems = [
    ...nodes.filter(({ state }) => isNodeDown(state)).map(describeNode),
    ...failed,
    ...having('degraded'),
    ...(pairProblem ? [`the pair is ${pairProblem}`] : []),
    ...skipped(false),
    ...absent('blocked'),
    ...failedTasks.map(({ name, reason }) => `task ${name} failed${reason && `: ${reason}`}`),
  ];
  if (problems.length > 0) {
    const isDown = failed.length > 0 || counts.onlineNodes === 0;
    return { health: isDown ? 'failed' : 'degraded', reason: firstOf(problems) };
  }
  const changes = [...having('updating'), ...skipped(true), ...absent('starting')];
  if (changes.length > 0) return { health: 'updating', reason: firstOf(changes) };
  const warned = nodes.filter(({ condition }) => condition !== undefined);
  return { health: 'healthy', reason: firstOf(warned.map(describeNode)) };
}

function describeNode({ condition, name, state }: SiteView['nodes'][number]): string {
  return condition === undefined ? `node ${name} is ${state}` : `node ${name}: ${condition}`;
}

/** A member that was rolled back because of another one names that member, and is left out. */
function describeServices(services: readonly ServiceFacts[]): string[] {
  const blamesOther = (one: ServiceFacts) =>
    services.some((other) => other !== one && one.reason.includes(`: ${other.name}: `));
  const own = services.filter((one) => !blamesOther(one));
  return (own.length > 0 ? own : services).map(
    ({ name, ready, reason, wanted }) => `${name}: ${reason || `${ready} of ${wanted} ready`}`,
  );
}

function firstOf([first = '', ...others]: readonly string[]): string {
  return others.length > 0 ? `${first} (and ${others.length} more)` : first;
}
