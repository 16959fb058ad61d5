/** Sums up the nodes, services and tasks of a site in one word and one reason. */
import type { SiteServiceView, SiteView } from './schema.ts';

type ServiceFacts = Pick<
  SiteServiceView,
  'name' | 'state' | 'ready' | 'wanted' | 'reason' | 'hold'
>;

interface SiteFacts extends Pick<SiteView, 'counts' | 'nodes' | 'failedTasks' | 'skippedServices'> {
  readonly services: readonly ServiceFacts[];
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
  if (state === 'DEGRADED' || state === 'STOPPED') return 'degraded';
  if (service.hold?.isStaged && service.hold.cause !== 'clock') return 'healthy';
  if (CHANGING.includes(state)) return 'updating';
  if (isServiceReady(service)) return 'healthy';
  // An unplaced instance has a reason only if no node can take it.
  return state === 'REQUESTED' && reason !== '' ? 'degraded' : 'updating';
}

export function isNodeDown(state: string): boolean {
  return state === 'offline' || state === 'faulty';
}

/** The health of an online site. A failed node is named first, because it explains the rest. */
export function healthOfSite(site: SiteFacts): Pick<SiteView, 'health' | 'reason'> {
  const { counts, failedTasks, nodes, services, skippedServices = [] } = site;
  if (counts.nodes === 0) return { health: 'unknown', reason: 'has reported no nodes of its own' };
  const having = (health: SiteView['health']) =>
    services.filter((service) => healthOfService(service) === health).map(describeService);
  const failed = having('failed');
  const problems = [
    ...nodes.filter(({ state }) => isNodeDown(state)).map(describeNode),
    ...failed,
    ...having('degraded'),
    ...skippedServices.map(({ name, reason }) => `${reason} for ${name}`),
    ...failedTasks.map(({ name, reason }) => `task ${name} failed${reason && `: ${reason}`}`),
  ];
  if (problems.length > 0) {
    const isDown = failed.length > 0 || counts.onlineNodes === 0;
    return { health: isDown ? 'failed' : 'degraded', reason: firstOf(problems) };
  }
  const changes = having('updating');
  if (changes.length > 0) return { health: 'updating', reason: firstOf(changes) };
  const warned = nodes.filter(({ condition }) => condition !== undefined);
  return { health: 'healthy', reason: firstOf(warned.map(describeNode)) };
}

function describeNode({ condition, name, state }: SiteView['nodes'][number]): string {
  return condition === undefined ? `node ${name} is ${state}` : `node ${name}: ${condition}`;
}

function describeService({ name, ready, reason, wanted }: ServiceFacts): string {
  return `${name}: ${reason || `${ready} of ${wanted} ready`}`;
}

function firstOf([first = '', ...others]: readonly string[]): string {
  return others.length > 0 ? `${first} (and ${others.length} more)` : first;
}
