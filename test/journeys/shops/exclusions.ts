/**
 * The combinations that Tendril does not handle yet, and that no seed generates. Remove an entry
 * together with its cause.
 *
 * Two more known gaps need operations that the journey does not have yet:
 *  - Updating a service with a fixed number of replicas at a site. The root sends the stop and the
 *    start separately, so a link that fails in between leaves the site without the service.
 *  - A release that crashes only at a site that was offline during its rollout. It is never rolled
 *    back. The journey's bad releases crash everywhere.
 */
import type { ShopFault } from './faults.ts';
import type { OperationName } from './operations.ts';

interface Exclusion {
  readonly operation: OperationName;
  readonly outages: readonly ShopFault['outage'][];
}

const EXCLUSIONS: readonly Exclusion[] = [
  // Only the root rolls back, so a site without its uplink keeps a release that crashes.
  { operation: 'bad update', outages: ['uplink'] },
  // A deletion waits for every site, and the name cannot be applied again until it completes.
  { operation: 'delete and apply', outages: ['uplink', 'box'] },
];

export function isExcluded(operation: OperationName, { outage }: ShopFault): boolean {
  return EXCLUSIONS.some((one) => one.operation === operation && one.outages.includes(outage));
}
