/**
 * A site's name selects its values and secrets, so a machine must not be free to choose it
 * (ADR 0068).
 *
 *  - values/names-need-tokens: A new site gets a name that selects values or secrets only with a
 *    token that was created for that name.
 */

import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { sourcesOf } from './resolver.ts';

/** A region is not sent the Sites that are declared above it, so any name could be one of them. */
export function reservesAllSiteNames(state: OrchestratorState): boolean {
  return state.upstream !== null;
}

/** The children for which, or for whose sites, a Site or a Secret is declared here. */
export function declaredChildNames(state: OrchestratorState): ReadonlySet<string> {
  const paths = [
    ...state.resourcesOf('Site').map(({ name }) => name),
    ...state.resourcesOf('Secret').flatMap((secret) => sourcesOf('Secret', secret)[0]?.site ?? []),
  ];
  return new Set(paths.map((path) => splitSitePath(path)[0]));
}
