/**
 * Limits what a rollout stores about sites that only a child vouches for (ADR 0021).
 *
 * Invariant:
 *  - waves/bounded-undeclared-paths: Each list in the progress of a rollout gains at most
 *    `limits.undeclaredPathBytes` from the undeclared sites below one child.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { depthOfSite, splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declaredSite } from '../../sites/core/declared-sites.ts';

/** The quotes and the comma around a path in JSON. */
const PUNCTUATION_BYTES = 3;

/** Returns the paths that fit, in their order. Children, declared and `exempt` sites always do. */
export function limitUndeclared(
  state: OrchestratorState,
  paths: readonly string[],
  exempt: ReadonlySet<string> = new Set(),
): string[] {
  const undeclared = paths
    .filter((path) => path.includes('/') && !exempt.has(path) && !declaredSite(state, path))
    .map((path) => ({ path, depth: depthOfSite(path) }));
  const bytesByChild = new Map<string, number>();
  const omitted = new Set<string>();
  // The nearest sites come first, so that a site cannot displace the others in its region.
  for (const { path } of undeclared.sort((a, b) => a.depth - b.depth)) {
    const [child] = splitSitePath(path);
    const bytes = (bytesByChild.get(child) ?? 0) + path.length + PUNCTUATION_BYTES;
    bytesByChild.set(child, bytes);
    if (bytes > limits.undeclaredPathBytes) omitted.add(path);
  }
  return paths.filter((path) => !omitted.has(path));
}
