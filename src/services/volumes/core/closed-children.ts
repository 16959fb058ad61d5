/**
 * Children that may be dissolved or released without a further check, and must therefore not get
 * any data (topology/closed-before-release).
 */
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { hasState, keepsImageVolumes } from '../../../core/model/spec/volume.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/** Any container counts, because only its start shows whether its image has a `VOLUME`. */
function mayKeepData(spec: ServiceSpec): boolean {
  return hasState(spec) || keepsImageVolumes(spec);
}

function findClosed(state: OrchestratorState, spec: ServiceSpec): [string, string][] {
  if (!mayKeepData(spec)) return [];
  return state.queries.flatMap((feature) => feature.closedChildren?.(state) ?? []);
}

/** Why the child takes no instance with this spec now, or null if it does. */
export function whyClosed(
  state: OrchestratorState,
  spec: ServiceSpec,
  child: string,
): string | null {
  return findClosed(state, spec).find(([name]) => name === child)?.[1] ?? null;
}

export function excludeClosedChildren(
  state: OrchestratorState,
  spec: ServiceSpec,
  excluded: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const closed = findClosed(state, spec);
  return closed.length === 0 ? excluded : new Map([...excluded, ...closed]);
}
