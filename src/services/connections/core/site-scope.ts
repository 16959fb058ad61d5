/**
 * Keeps connections to `per-site` and `per-node` services within one site (ADR 0040). Their
 * instances usually hold the data of their site, so they are not interchangeable.
 *
 *  - connections/stay-in-site: A connection to such a service reaches only an instance at the site
 *    where it starts, unless it has `scope: anywhere`. This depends on the spec, never on which
 *    instances exist.
 *  - https/own-site-only: A host with `${site.name}` reaches only the nodes of that site.
 */

import type { ConnectionScope } from '../../../core/model/messages/connections.ts';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

export function staysInSite(
  { generation, specs }: ServiceRecord,
  scope?: ConnectionScope,
): boolean {
  const spec = specs.get(generation);
  return scope !== 'anywhere' && spec !== undefined && isForEachPlace(spec);
}

/**
 * Whether the instance is at the site of `child`. The nodes of this orchestrator form one site. A
 * cluster may contain several sites, and applies the same rule to its own children.
 */
export function isAtSiteOf(
  state: OrchestratorState,
  child: string,
  instance: InstanceRecord,
): boolean {
  return isNode(state, child) ? isNode(state, instance.child) : instance.child === child;
}

/**
 * The instances that this orchestrator may offer in DNS and at its published ports: those on its
 * own nodes. An orchestrator without nodes is not a site, and offers all instances below it.
 */
export function instancesOfOwnSite(
  state: OrchestratorState,
  instances: readonly InstanceRecord[],
): readonly InstanceRecord[] {
  return isSite(state) ? instances.filter(({ child }) => isNode(state, child)) : instances;
}

/**
 * Whether this orchestrator is a site, meaning that it has nodes of its own. Nodes count even if
 * they are offline, cordoned or draining.
 */
export function isSite({ children }: OrchestratorState): boolean {
  for (const { record } of children.values())
    if (record.kind === 'node' && !record.isFree) return true;
  return false;
}

/**
 * The name under which a replica asks for the instances of a port, such as `shop`, or `shop@ulm` if
 * the port reaches only that site.
 */
export function targetOfPort({ service, site }: PublishedPort): string {
  return site === undefined ? service : `${service}@${site}`;
}

/** The inverse of `targetOfPort`. */
export function splitTarget(target: string): { service: string; site: string | undefined } {
  const [service = '', site] = target.split('@');
  return { service, site };
}

/** Whether the instance is at, or leads to, the site with this path (https/own-site-only). */
export function leadsToSite(
  state: OrchestratorState,
  { child }: InstanceRecord,
  site: string,
): boolean {
  return site === '' ? isNode(state, child) : child === site.split('/')[0];
}

/** The value of the `SITE` header for the child that leads to the site. */
export function siteBelowChild(site: string): string {
  return `/${site.split('/').slice(1).join('/')}`;
}

export function isNode({ children }: OrchestratorState, child: string | null): boolean {
  return children.get(child ?? '')?.record.kind === 'node';
}
