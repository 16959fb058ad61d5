/** Why instances have no node, grouped so that 10,000 refusals become a few lines. */

import type { InstanceView, RefusalView } from '../../../../src/core/model/views/views.ts';
import type { PlacementRefusalKind } from '../../../../src/core/placement/constraints.ts';

const ADVICE: Partial<Record<PlacementRefusalKind, string>> = {
  not_connected: 'Check that tendril is running there and can reach its parent.',
  cordoned: 'Uncordon it on its page.',
  cluster: 'Correct placement.site in the manifest.',
  node: 'Correct placement.node in the manifest.',
  no_nodes: 'Add a node to it.',
  software: 'Upgrade it: tendril upgrade.',
  host_port: 'Choose another hostPort, or stop the service that uses this port.',
  architecture: 'Add such a node, or change placement in the manifest.',
  runtime: 'Install the runtime there. tendril doctor shows what is missing.',
  labels: 'Label a node with tendril node label, or change placement.labels in the manifest.',
  location: 'Add a node nearby, or change placement in the manifest.',
  area: 'Add a node in this area, or change placement in the manifest.',
  combination: 'Remove one of these conditions from the manifest.',
  devices: 'Plug such a device into a node, or stop the instance that uses it.',
  resources: 'Lower resources in the manifest, stop other instances, or add a larger node.',
};

export interface RefusalGroup {
  readonly kind: string;
  /** What the user can do about the problem, or empty if there is no advice. */
  readonly advice: string;
  readonly refusals: readonly RefusalView[];
}

/**
 * Whether placement has failed for the instance. An instance without a reason does not count,
 * because it is only waiting for the next round of decisions.
 */
export function isUnplaced({ child, state, reason, node }: InstanceView): boolean {
  // After a restart, an orchestrator has no report from an offline site, where it may be running.
  if (reason === `${child} is not connected`) return false;
  const isWaiting =
    state === 'REQUESTED' || state === 'REFUSED' || (state === 'SCHEDULED_CLUSTER' && node === '');
  return isWaiting && reason !== '';
}

/**
 * Refusal kinds that only mean that the placement names a different node or cluster. They are the
 * least informative.
 */
const NOT_NAMED = ['node', 'cluster'];

/** Groups the refusals by problem, most frequent first. */
export function groupRefusals(refusals: readonly RefusalView[]): RefusalGroup[] {
  const meant = refusals.filter(({ kind }) => !NOT_NAMED.includes(kind));
  const byKind = new Map<string, RefusalView[]>();
  for (const refusal of meant.length > 0 ? meant : refusals) {
    const group = byKind.get(refusal.kind) ?? [];
    group.push(refusal);
    byKind.set(refusal.kind, group);
  }
  const advice: Partial<Record<string, string>> = ADVICE;
  return [...byKind]
    .map(([kind, group]) => ({ kind, advice: advice[kind] ?? '', refusals: group }))
    .sort((a, b) => b.refusals.length - a.refusals.length);
}
