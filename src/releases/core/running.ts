/** The release that really runs at a place, as opposed to the one that it was sent. */
import { scopeOfName } from '../../core/access/scopes.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import { SiteIndex } from '../../services/sites/core/site-index.ts';
import { pathOfChild } from '../../services/values/core/child-specs.ts';
import { servicesOf } from './history.ts';
import { releaseOfInstance } from './numbers.ts';

/** For an instance on a cluster, this is what the cluster has reported last, if anything. */
export function runningReleaseOf(instance: InstanceRecord, context: ViewContext): number {
  const { observations, state } = context;
  const cluster = pathOfChild(state, instance.child);
  const service = state.services.get(instance.service);
  if (cluster === '' || !service) return releaseOfInstance(state, instance);
  return (
    observations.reportOf(instance)?.release ??
    listedReleases(cluster, [service], context)[0] ??
    releaseOfInstance(state, instance)
  );
}

/**
 * The oldest release that still serves or, if none of the instances is ready, the oldest whose
 * program has run. Null if none has, as on a box that waits for its data, and undefined if a
 * parent of protocol 1 has assigned it.
 */
export function oldestRunningRelease(
  instances: readonly InstanceRecord[],
  context: ViewContext,
): number | null | undefined {
  const { observations } = context;
  const started = instances.filter((one) => {
    const { hasRun, release, state } = observations.reportOf(one) ?? {};
    const isStarted = hasRun || release || state === 'RUNNING' || state === 'COMPLETED';
    return one.leaving === null && !one.isStaging && (isStarted || state === 'STOPPED');
  });
  const ready = started.filter((one) => observations.isReady(one));
  const releases = (ready.length > 0 ? ready : started).map((one) =>
    runningReleaseOf(one, context),
  );
  return releases.length === 0 ? null : releases.reduce((a, b) => Math.min(a, b)) || undefined;
}

/** The oldest release among the site's members, or null if one of them has not started. */
export function releaseAtSite(
  path: string,
  services: readonly ServiceRecord[],
  context: ViewContext,
): number | null {
  const { state } = context;
  const isOwn = ({ child }: InstanceRecord) => child !== null && pathOfChild(state, child) === '';
  const releases =
    path === state.name
      ? services
          .map(({ key }) => state.instancesOf(key).filter(isOwn))
          .filter((own) => own.some(({ isStaging }) => !isStaging))
          .map((own) => oldestRunningRelease(own, context))
      : listedReleases(path, services, context);
  const known = releases.filter((one) => typeof one === 'number');
  return known.length > 0 && known.length === releases.length ? Math.min(...known) : null;
}

/** Why a release has failed at a site after a later one had replaced it here. */
export function findFailureAtSites(
  { local, state }: ViewContext,
  subject: string,
  release: number,
) {
  const keys = new Set(servicesOf(state, subject).map(({ key }) => key));
  for (const [path, { overview }] of local(SiteIndex).statuses())
    for (const { failure, level, name } of overview.services)
      if (failure?.release === release && keys.has(name) && level === path.split('/').length)
        return `${path}: ${failure.reason}`;
  return undefined;
}

/** The releases in the site's last overview. A member that is only staged there is left out. */
function listedReleases(path: string, services: readonly ServiceRecord[], { local }: ViewContext) {
  const depth = path.split('/').length;
  const wanted = new Set(services.map((one) => `${scopeOfName(one.key).level} ${one.service}`));
  return (local(SiteIndex).statusOf(path)?.overview.services ?? [])
    .filter(({ level, name }) => wanted.has(`${level - depth} ${name}`))
    .filter(({ hold, release }) => release || !hold)
    .map(({ release }) => release);
}
