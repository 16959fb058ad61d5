/**
 * A site's name selects its values, secrets and backups, so a machine must not be free to choose it
 * (ADR 0019).
 *
 *  - values/names-need-tokens: A new site gets a name that selects values, secrets or backups only
 *    with a token that was created for that name.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { PER_SITE } from '../../../core/model/spec/publish.ts';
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

/** A removed site's backups stay in the store, where the next site with its name can read them. */
export function reserveRemovedName(
  state: OrchestratorState,
  { joinedWith, name }: { readonly joinedWith: string; readonly name: string },
): void {
  const others = state.removedSites?.filter((one) => one.name !== name) ?? [];
  const wasFormed = joinedWith === ''; // a micro cloud joins without a token
  state.removedSites = [...others, { name, wasFormed }].slice(-limits.children);
}

/** Says why a name without a declaration still needs its own token. Null if it does not. */
export function describeUndeclaredUse(state: OrchestratorState, name: string): string | null {
  if (state.removedSites?.some((one) => one.name === name))
    return `${name} is the name of a removed site`;
  return listHostPlaces(state).includes(name) ? `a host is published at ${name}` : null;
}

/** A namespace may form its own micro clouds again, and publish its own hosts there. */
export function listNamesReservedFrom(state: OrchestratorState, namespace: string): string[] {
  return [
    ...declaredChildNames(state),
    ...(state.removedSites ?? []).flatMap(({ name, wasFormed }) => (wasFormed ? [] : name)),
    ...listHostPlaces(state, namespace),
  ];
}

/** The children that are named to get the private key of a host's certificate. */
function listHostPlaces(state: OrchestratorState, exceptNamespace?: string): string[] {
  return [...state.services.values()]
    .filter(({ service }) => namespaceOf(service) !== exceptNamespace)
    .flatMap(({ generation, specs }) => specs.get(generation)?.publish ?? [])
    .flatMap(({ at, host }) => (host && at !== PER_SITE ? at : []))
    .map((path) => splitSitePath(path)[0]);
}
