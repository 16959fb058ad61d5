/**
 * A site's name selects its values and secrets, so a machine must not be free to choose it
 * (ADR 0068).
 *
 *  - values/names-need-tokens: A new site gets a name that selects values or secrets only with a
 *    token that was created for that name.
 */
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { sourcesOf } from './resolver.ts';

/** A region is not sent the Sites that are declared above it, so any name could be one of them. */
export function reservesAllSiteNames(state: OrchestratorState): boolean {
  return state.upstream !== null;
}

/** Whether a Site or a Secret is declared here for this child, or for a site below it. */
export function isNameDeclared(state: OrchestratorState, child: string): boolean {
  const isOfChild = (path?: string) => path === child || (path?.startsWith(`${child}/`) ?? false);
  return (
    state.resourcesOf('Site').some(({ name }) => isOfChild(name)) ||
    state.resourcesOf('Secret').some((secret) => isOfChild(sourcesOf('Secret', secret)[0]?.site))
  );
}
