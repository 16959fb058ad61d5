/**
 * Limits the ports that users declare. `limits.publishedPorts` bounds only those that are opened,
 * but every replica has to visit all of them to choose these (ADR 0021).
 *
 *  - connections/bounded-declarations: A request may not take the declared ports beyond
 *    `limits.namespaceDeclaredPorts` in a namespace, or beyond `limits.declaredPorts` in total.
 */

import { Ledger } from '../../../core/base/collections/ledger.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { dependsOnSites, sitesOf } from './declared-ports.ts';

/** Sites join without a check, so a small fleet must leave capacity for them. */
const ASSUMED_SITES_MIN = 100;

/** Says which limit the specs, by the names of their services, would exceed together. */
export function explainExcessPorts(
  state: OrchestratorState,
  pending: ReadonlyMap<string, ServiceSpec>,
): string | undefined {
  if (![...pending.values()].some(({ publish }) => publish.length > 0)) return undefined;
  const present = Math.max(ASSUMED_SITES_MIN, sitesOf(state, state.children.keys()).length);
  // Otherwise, a very large fleet could not have a single per-site port.
  const sites = Math.min(present, limits.publishedPorts);
  const byService = new Map<string, number>();
  // The largest stored version counts, because a rollback restores its ports without a check.
  for (const { deleting, key, owner, specs } of state.services.values())
    if (owner === 'user' && !deleting)
      byService.set(key, Math.max(...[...specs.values()].map((spec) => countPorts(spec, sites))));
  const growing = new Set<string>();
  for (const [name, spec] of pending) {
    const count = countPorts(spec, sites);
    if (count <= (byService.get(name) ?? 0)) continue;
    byService.set(name, count);
    growing.add(namespaceOf(name));
  }
  const ledger = new Ledger();
  for (const [name, count] of byService) ledger.add(namespaceOf(name), count);
  const budget = { share: limits.namespaceDeclaredPorts, total: limits.declaredPorts };
  for (const namespace of growing) {
    const excess = ledger.findExcess(namespace, 0, budget);
    if (excess)
      return `${excess.who} would declare ${excess.use} published ports, and the limit is ${excess.limit}; an entry for every site counts as ${sites}, and earlier versions count too, so delete unused services or write out the hosts and places`;
  }
  return undefined;
}

function countPorts({ publish }: ServiceSpec, sites: number): number {
  let count = 0;
  for (const entry of publish)
    count += dependsOnSites(entry) ? sites : Math.max(1, entry.at.length);
  return count;
}
