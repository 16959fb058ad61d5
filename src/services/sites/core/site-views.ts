/**
 * What the API shows of sites: each declaration together with the last known status. Building a
 * view never involves a request to a site.
 *
 *  - sites/no-namespace-leak: The view that a user gets says nothing about services that the user
 *    may not read, not even in its health, reason and counts.
 */

import type { Permission } from '../../../core/access/permissions.ts';
import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import {
  EMPTY_OVERVIEW,
  type OverviewService,
  type SiteStatus,
} from '../../../core/model/sites/overview.ts';
import { regionOfSite, splitSitePath } from '../../../core/model/sites/site-path.ts';
import { showPendingLabels, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { commitOfRelease } from '../../../releases/core/numbers.ts';
import { findClaim } from '../../enrolment/core/state.ts';
import {
  findSkippedServices,
  inputsOfSite,
  type SkippedServices,
  seesSiteValues,
} from '../../values/core/site-inputs.ts';
import { pinsAtSite } from '../../waves/core/records.ts';
import { declaredSite, declaredSites } from './declared-sites.ts';
import { exposureOf, visibleExposure } from './exposure.ts';
import { rootStatusOf } from './root-status.ts';
import type { SiteServiceView, SiteView } from './schema.ts';
import { healthOfSite, isServiceReady } from './site-health.ts';
import { SiteIndex } from './site-index.ts';
import { SiteReleases } from './site-releases.ts';

/** The views of all sites, declared or not, sorted by path. */
export function siteViews(context: ViewContext): SiteView[] {
  const paths = new Set(declaredSites(context.state).map(({ name }) => name));
  for (const path of context.local(SiteIndex).statuses().keys()) paths.add(path);
  const [skipped, releases] = [findSkippedServices(context.state), new SiteReleases(context)];
  return [...paths].sort().flatMap((path) => listedSite(path, context, skipped, releases) ?? []);
}

/** Returns null unless the path is that of a declared Site, or of a cluster with its own nodes. */
export function siteView(path: string, context: ViewContext): SiteView | null {
  const site = listedSite(
    path,
    context,
    findSkippedServices(context.state),
    new SiteReleases(context),
  );
  if (!site) return null;
  const { state } = context;
  const pins = pinsAtSite(state, path);
  const isSerialUsed = state.children.has(path) || findClaim(state, path) !== undefined;
  return {
    ...site,
    commits: findSiteCommits(site, context),
    inputs: inputsOfSite(state, path),
    ...exposureOf(site, context),
    ...(pins.length > 0 && { pins }),
    ...(site.spec.enrol && { isSerialUsed }),
  };
}

/** The commits of the releases that the site runs. */
function findSiteCommits({ releases }: SiteView, { state }: ViewContext): SiteView['commits'] {
  const commits = releases.flatMap(({ kind, name, running }) => {
    const commit = kind === 'Application' && commitOfRelease(state, `application/${name}`, running);
    return commit ? { name, commit } : [];
  });
  return commits.length > 0 ? commits : undefined;
}

function listedSite(
  path: string,
  context: ViewContext,
  skipped: SkippedServices,
  wanted: SiteReleases,
): SiteView | null {
  const declared = declaredSite(context.state, path);
  const isRoot = declared !== undefined && path === context.state.name;
  const status = context.local(SiteIndex).statusOf(path) ?? (isRoot ? rootStatusOf(context) : null);
  const { counts, failedTasks, nodes, pair, services } = status?.overview ?? EMPTY_OVERVIEW;
  const isRevoked = context.state.children.get(path)?.record.isRevoked;
  if (!declared && !isRevoked && counts.nodes === 0) return null;
  const joinedAtMs = context.state.children.get(splitSitePath(path)[0])?.record.joinedAtMs ?? 0;
  const region = regionOfSite(path);
  const depth = path.split('/').length;
  const { lastContactMs, offlineSinceMs, reason, state } = contactOf(path, status, context);
  const skippedServices = skipped.get(path);
  const view: SiteView = {
    name: path,
    labels: declared?.labels ?? {}, // sites/declared-labels-only
    ...showPendingLabels(path, context),
    isDeclared: declared !== undefined,
    createdAtMs: declared?.createdAtMs ?? joinedAtMs,
    updatedAtMs: declared?.updatedAtMs ?? joinedAtMs,
    spec: declared?.spec ?? (region === '' ? {} : { region }),
    state,
    health: 'unknown',
    reason: isRevoked ? 'revoked' : reason,
    lastContactMs,
    offlineSinceMs,
    software: status?.software ?? '',
    counts,
    nodes,
    services: services.map((service) => serviceAtSite(service, depth)),
    releases: wanted.at(path, status),
    failedTasks,
    ...(pair && !isRevoked && { pair }),
    ...(skippedServices && { skippedServices }),
  };
  if (state !== 'online') return view;
  const { health, reason: cause } = healthOfSite(view);
  const isLeftOut = wanted.hasPerSiteServices && counts.services + view.releases.length === 0;
  return health === 'healthy' && isLeftOut
    ? Object.assign(view, { health: 'idle', reason: cause || 'no application selects it' })
    : Object.assign(view, { health, reason: isRevoked ? view.reason : cause });
}

type SiteContact = Pick<SiteView, 'state' | 'reason' | 'lastContactMs' | 'offlineSinceMs'>;

function contactOf(path: string, status: SiteStatus | null, context: ViewContext): SiteContact {
  const index = context.local(SiteIndex);
  if (status?.contact === 'online') {
    const link = context.observations.children.get(splitSitePath(path)[0]);
    const lastContactMs = link?.lastHeardMs ?? status.lastContactMs;
    return { state: 'online', reason: '', lastContactMs, offlineSinceMs: null };
  }
  if (!status) {
    const reason = explainAbsence(path, index);
    return { state: 'never-connected', reason, lastContactMs: null, offlineSinceMs: null };
  }
  const { contact, lastContactMs } = status;
  const isExact = contact === 'offline';
  const region = findOfflineRegion(path, index);
  const ownReason = isExact ? '' : 'no contact since its orchestrator restarted';
  return {
    state: 'offline',
    reason: region === null ? ownReason : `region ${region} is offline`,
    lastContactMs,
    offlineSinceMs: Math.max(lastContactMs, isExact ? 0 : index.unconfirmedSinceMs(path)),
  };
}

function explainAbsence(path: string, index: SiteIndex): string {
  const region = regionOfSite(path);
  if (region === '') return 'has not joined';
  return index.statusOf(region) ? `has not joined ${region}` : `region ${region} has not joined`;
}

/** The highest region above the site that is offline, or null if there is none. */
function findOfflineRegion(path: string, index: SiteIndex): string | null {
  let highest: string | null = null;
  for (let region = regionOfSite(path); region !== ''; region = regionOfSite(region))
    if (index.statusOf(region)?.contact !== 'online') highest = region;
  return highest;
}

/** `depth` is the number of levels between this orchestrator and the site. */
function serviceAtSite(service: OverviewService, depth: number): SiteServiceView {
  const { hold, level, name, ready, reason, release: version = null, state, wanted } = service;
  const declaredAt =
    level === 0 ? 'site' : level < depth ? 'region' : level === depth ? 'here' : 'above';
  return { name, declaredAt, version, state, ready, wanted, reason, ...(hold && { hold }) };
}

/**
 * Removes what the user may not read (sites/no-namespace-leak). A binding for a namespace covers
 * only what was declared here, because a site's own `shop` is another namespace than ours.
 */
export function visibleSite(site: SiteView, principal: Principal): SiteView {
  const seesValues = seesSiteValues(principal);
  const seesServices = isAllowed(principal, 'services.read');
  const seesTasks = isAllowed(principal, 'tasks.read');
  if (seesValues && seesServices && seesTasks && isAllowed(principal, 'secrets.read')) return site;
  const mayRead = (permission: Permission) => (one: { readonly name: string }) =>
    isAllowed(principal, permission, scopeOfName(one.name));
  const { values: _, enrol: _enrol, ...withoutValues } = site.spec;
  const services = site.services.filter(
    ({ declaredAt, name }) =>
      seesServices ||
      (declaredAt === 'here' &&
        isAllowed(principal, 'services.read', { namespace: namespaceOf(name), level: 0 })),
  );
  const readyServices = services.filter(isServiceReady).length;
  const visible = {
    ...site,
    spec: seesValues ? site.spec : withoutValues,
    counts: seesServices
      ? site.counts
      : { ...site.counts, services: services.length, readyServices },
    services,
    releases: site.releases.filter(mayRead('services.read')),
    commits: site.commits?.filter(mayRead('services.read')),
    skippedServices: site.skippedServices?.filter(mayRead('services.read')),
    pins: site.pins?.filter(mayRead('services.read')),
    inputs: site.inputs && {
      values: seesValues ? site.inputs.values : [],
      secrets: site.inputs.secrets.filter(mayRead('secrets.read')),
    },
    exposure: site.exposure && visibleExposure(site.exposure, principal),
    failedTasks: seesTasks ? site.failedTasks : [],
  };
  return site.state === 'online' ? { ...visible, ...healthOfSite(visible) } : visible;
}
