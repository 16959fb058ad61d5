/**
 * Checks an alert against the current state of its sites. Notifications wait until a recovery has
 * lasted, but what users look at must agree with the list of sites.
 */

import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { silentSitesOf } from '../../../services/rollouts/core/silent-sites.ts';
import { healthOfService, isServiceReady } from '../../../services/sites/core/site-health.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { entriesAt, SiteReleases } from '../../../services/sites/core/site-releases.ts';
import { rolloutOf } from '../../../services/waves/core/records.ts';
import { OWN_SOURCE, type Problem, type ProblemSubject } from './problems.ts';
import { CRASH_LOOP, findFailedUpdate } from './symptoms.ts';

/** Whether a service that was declared here should serve at the site, and is not known to. */
export function isDownAt(
  { level, name, type }: ProblemSubject,
  site: string,
  context: ViewContext,
): boolean {
  const service = context.state.services.get(name);
  const rollout = service && rolloutOf(context.state, service);
  if (type !== 'ServiceDown' || level !== 0 || !rollout) return false;
  const status = context.local(SiteIndex).statusOf(site);
  const entry = entriesAt(site, status).find((one) => one.name === name);
  if (entry) return !entry.state.startsWith('STOP') && !isServiceReady(entry);
  const [release] = new SiteReleases(context, [rollout]).at(site, status);
  return release?.running === null && release.state !== 'unknown';
}

export function hasCauseEnded(problem: Problem, context: ViewContext): boolean {
  const { level, name, reason, sources, type } = problem;
  if (level !== 0) return false;
  if (type === 'SiteOffline' || type === 'NodeOffline')
    return context.observations.hasSession(name);
  const { state } = context;
  const service = state.services.get(name);
  if (type === 'UpdateUnconfirmed') {
    const services = [...state.servicesOfApplication(name), ...(service ? [service] : [])];
    return silentSitesOf(state, services).length === 0;
  }
  // A program that keeps crashing is ready between its crashes.
  const isDown = type === 'ServiceDown' && !reason.startsWith(CRASH_LOOP);
  if (!service || !(isDown || type === 'UpdateFailed')) return false;
  return sources.every((site) => {
    if (site === OWN_SOURCE) return !isDown && !findFailedUpdate(service, false, context);
    const status = context.local(SiteIndex).statusOf(site);
    const entry = entriesAt(site, status).find((one) => one.name === name);
    if (status?.contact !== 'online') return false;
    return entry ? healthOfService(entry) === 'healthy' : !isDownAt(problem, site, context);
  });
}
