/**
 * Children that may be dissolved or released without a further check, and must therefore not get
 * any data (topology/closed-before-release), and children with the invalid copy of a move.
 */

import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { isSameProgram } from '../../core/model/spec/spec-change.ts';
import { hasState, keepsImageVolumes } from '../../core/model/spec/volume.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { specOf } from '../../services/rollouts/core/versions.ts';
import { listInvalidCopies } from '../../services/volume-moves/core/records.ts';
import { type DataContext, hasData } from './reported-data.ts';
import { isStateful, ownerOfService } from './volumes.ts';

/** Whether this program has run on the own nodes, and has created no volume there. */
function isKnownStateless(state: OrchestratorState, key: string, spec: ServiceSpec): boolean {
  const service = state.services.get(key);
  // Another node may choose another variant, whose image has never run here.
  if (!service || 'variants' in spec || isStateful(state, key, spec)) return false;
  return (service.versions ?? []).some(
    (version) => version.hasRunWithoutData && isSameProgram(specOf(service, version), spec),
  );
}

/** Any new container counts, because only its start shows whether its image has a `VOLUME`. */
function findClosed(state: OrchestratorState, key: string, spec: ServiceSpec): [string, string][] {
  if (!hasState(spec) && !keepsImageVolumes(spec)) return [];
  const closed = state.queries.flatMap((feature) => feature.closedChildren?.(state) ?? []);
  const service = state.services.get(key);
  if (service) closed.push(...listInvalidCopies(state, ownerOfService(service), spec));
  if (closed.length === 0 || !isKnownStateless(state, key, spec)) return closed;
  // The own nodes prove nothing about a cluster, whose site values may name another image.
  return closed.filter(([name]) => state.children.get(name)?.record.kind !== 'node');
}

/** Why the child takes no instance with this spec now, or null if it does. */
export function whyClosed(
  state: OrchestratorState,
  service: string,
  spec: ServiceSpec,
  child: string,
): string | null {
  return findClosed(state, service, spec).find(([name]) => name === child)?.[1] ?? null;
}

export function excludeClosedChildren(
  state: OrchestratorState,
  service: string,
  spec: ServiceSpec,
  excluded: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const closed = findClosed(state, service, spec);
  return closed.length === 0 ? excluded : new Map([...excluded, ...closed]);
}

/**
 * Whether a container that was placed before the node closed may still add a volume to the log. A
 * lost node does not count, because its replacement would otherwise wait forever.
 */
export function mayStillGetData(context: DataContext, node: string): boolean {
  const { observations, state } = context;
  if (state.volumes.hasAnyAt(node)) return false;
  return state.instancesOn(node).some((instance) => {
    const spec = state.specOf(instance);
    if (instance.lost || !keepsImageVolumes(spec)) return false;
    if (hasData(context, instance)) return true;
    const hasRun = observations.isReady(instance) || observations.reportOf(instance)?.hasRun;
    return !hasRun && !isKnownStateless(state, instance.service, spec);
  });
}
