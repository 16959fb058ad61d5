/**
 * Looks up the Sites that were declared at this orchestrator.
 *
 *  - sites/declared-labels-only: The labels of a Site come only from its declaration, never from
 *    anything that the site or its nodes report.
 */
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { SITE_KIND, type SiteSpec } from './schema.ts';

/** `name` is the site's whole path, such as `ulm` or `south/ulm`. */
export interface DeclaredSite extends ResourceRecord {
  readonly spec: SiteSpec;
}

// The casts are safe, because each spec was parsed when it was applied.
export function declaredSite(state: OrchestratorState, path: string): DeclaredSite | undefined {
  return state.resource(SITE_KIND, path) as DeclaredSite | undefined;
}

export function declaredSites(state: OrchestratorState): readonly DeclaredSite[] {
  return state.resourcesOf(SITE_KIND) as DeclaredSite[];
}

export function findSiteBySerial(
  state: OrchestratorState,
  serial: string | undefined,
): DeclaredSite | undefined {
  if (serial === undefined) return undefined;
  return declaredSites(state).find(({ spec }) => spec.enrol?.serial === serial);
}
