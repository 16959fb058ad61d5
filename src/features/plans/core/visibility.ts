/**
 * Reduces a plan to what its user may read.
 *
 *  - plans/own-namespaces-only: A plan names no service that its user may not read, and no site at
 *    which only such services change.
 */
import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { depthOf } from './outcomes.ts';
import type { PlanSubject, RehearsedSite } from './schema.ts';

export function mayReadService(principal: Principal, key: string): boolean {
  return isAllowed(principal, 'services.read', scopeOfName(key));
}

/** Returns null if nothing remains to be said about the site. */
export function visibleOutcome(
  principal: Principal,
  state: OrchestratorState,
  site: RehearsedSite,
  isInRollout: boolean,
): RehearsedSite | null {
  const isVisible = (subject: PlanSubject) => {
    const level = subject.level - depthOf(site.path);
    // A site's own namespace may have the same name as one of this orchestrator.
    const scope = level < 0 ? undefined : { namespace: namespaceOf(subject.service), level };
    return isAllowed(principal, 'services.read', scope);
  };
  const changes = site.changes.filter(isVisible);
  const problems = site.problems.filter(isVisible);
  const contents = site.contents.filter(isVisible);
  const isAffected = changes.length + problems.length > 0 || contents.some((one) => !one.isPresent);
  const isKnown = () =>
    isAllowed(principal, 'nodes.read') ||
    state
      .instancesOn(splitSitePath(site.path)[0])
      .some(({ service }) => mayReadService(principal, service));
  const isListed = isInRollout || isAffected || ((site.unknown ?? site.isLost) && isKnown());
  return isListed ? { ...site, changes, problems, contents } : null;
}
