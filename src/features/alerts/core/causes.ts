/**
 * Checks an alert against the current state of its sites. Notifications wait until a recovery has
 * lasted, but what users look at must agree with the list of sites.
 */

import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isServiceReady } from '../../../services/sites/core/site-health.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { OWN_SOURCE, type Problem, type ProblemSubject } from './problems.ts';

export const CRASH_LOOP = 'crash-looping';

type CauseContext = Pick<ViewContext, 'local' | 'observations' | 'state'>;

/** Whether a service that was declared here should serve at the site, and is not known to. */
export function isDownAt(
  { level, name, type }: ProblemSubject,
  site: string,
  context: CauseContext,
): boolean {
  if (type !== 'ServiceDown' || level !== 0) return false;
  const status = context.local(SiteIndex).statusOf(site);
  const depth = site.split('/').length;
  const entry = status?.overview.services.find((one) => one.name === name && one.level === depth);
  if (entry) return !entry.state.startsWith('STOP') && !isServiceReady(entry);
  const { counts, services = [] } = status?.overview ?? {};
  if (services.length < (counts?.services ?? 0)) return false; // the list has the worst ones
  return context.state.instancesOn(site).some((one) => one.service === name && !one.leaving);
}

export function hasCauseEnded(problem: Problem, context: CauseContext): boolean {
  const { level, name, reason, sources, type } = problem;
  if (type === 'SiteOffline' || type === 'NodeOffline')
    return level === 0 && context.observations.hasSession(name);
  // A program that keeps crashing is ready between its crashes.
  if (type !== 'ServiceDown' || level !== 0 || reason.startsWith(CRASH_LOOP)) return false;
  return sources.every((site) => {
    const status = site !== OWN_SOURCE && context.local(SiteIndex).statusOf(site);
    const isHealthy = (one: { name: string; state: string }) =>
      one.name !== name || one.state === 'RUNNING';
    return (
      status &&
      status.contact === 'online' &&
      !isDownAt(problem, site, context) &&
      status.overview.services.every(isHealthy)
    );
  });
}
