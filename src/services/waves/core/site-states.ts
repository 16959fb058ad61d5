/**
 * How far each site has got with a rollout. A child reports on its own assignments. For the sites
 * below a region there are their overviews, and the outcomes that only the region can know.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { showsProgress } from '../../../core/model/download-progress.ts';
import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import type { UpdateHold } from '../../../core/model/rollouts/maintenance.ts';
import type { SiteOutcome } from '../../../core/model/rollouts/orders.ts';
import type { RolloutSiteView } from '../../../core/model/rollouts/view-schema.ts';
import type { OverviewService, SiteStatus } from '../../../core/model/sites/overview.ts';
import {
  depthOfSite,
  isSitePath,
  joinSitePath,
  regionOfSite,
} from '../../../core/model/sites/site-path.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { stateOf } from '../../../core/orchestrator/views/views.ts';
import {
  currentSpecOf,
  isRemoved,
  siblingInstancesOn,
  siblingsOf,
} from '../../applications/core/members.ts';
import { describeHold } from '../../maintenance/core/hold-reports.ts';
import { awaitsSwitch } from '../../maintenance/core/switches.ts';
import { explainSkipped } from '../../reconcile/core/service-phase.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import { isRetryUnconfirmed, reportedRollback } from '../../rollouts/core/failures.ts';
import { isUpdatingCopies } from '../../rollouts/core/site-progress.ts';
import { ownRollbackOf } from '../../rollouts/core/site-versions.ts';
import { isStoppedEverywhere, stopOf } from '../../rollouts/core/stops.ts';
import { isOnTrial } from '../../rollouts/core/versions.ts';
import { shortReason } from '../../sites/core/own-overview.ts';
import { SiteIndex } from '../../sites/core/site-index.ts';
import { changeAtChild, pathOfChild } from '../../values/core/child-specs.ts';
import { activationIn, clusterOfInstance, ordersOf, previousGenerationOf } from './orders.ts';
import { DESELECTED, RESTORING } from './reasons.ts';
import type { RolloutRecord } from './records.ts';
import { servicesOfRollout, wavePolicyOf } from './records.ts';

export type SiteProgress = Pick<RolloutSiteView, 'state' | 'reason' | 'hold' | 'untilMs'>;

export interface RolloutSite extends SiteProgress {
  /** False if the rollout changes nothing at the site, which then proves nothing. */
  readonly isAffected: boolean;
  /** What users see of a site that is not affected, and so counts as active for the waves. */
  readonly shown?: SiteProgress;
}

/** A site has the first of these states that one of its services has. */
const STATE_ORDER: readonly SiteProgress['state'][] = [
  'pinned',
  'failed',
  'offline',
  'skipped',
  'queued',
  'staging',
  'staged',
  'updating',
  'active',
];

const ACTIVE: SiteProgress = { state: 'active', reason: '' };
export const OFFLINE: SiteProgress = { state: 'offline', reason: 'the site is offline' };

function worstOf<One extends SiteProgress>(one: One | undefined, other: One): One {
  // The other members of an application wait for the one that is downloading.
  if (one?.state === other.state && (one.reason === '' || showsProgress(other.reason)))
    return other;
  return one && STATE_ORDER.indexOf(one.state) <= STATE_ORDER.indexOf(other.state) ? one : other;
}

/** The sites that run any member, by path. The own nodes have the orchestrator's name. */
export function assessSites(
  rollout: RolloutRecord,
  context: ViewContext,
  budget = new StepBudget(),
) {
  const { state } = context;
  const sites = new Map<string, RolloutSite>();
  const unaffected = new Map<string, SiteProgress>();
  const services = servicesOfRollout(state, rollout);
  const sitesOf = listSitesOnce(context);
  for (const service of services) {
    const isAffected = testAffected(context, rollout, service);
    const untested = findUntested(context, rollout, service);
    const isIdle = stopOf(service) !== undefined;
    for (const [path, progress] of assessService(service, context, sitesOf, budget)) {
      const name = path || state.name;
      if (progress.state === 'pinned') sites.set(name, { ...progress, isAffected: false });
      else if (!untested && !isAffected(path))
        unaffected.set(
          name,
          isIdle ? (unaffected.get(name) ?? ACTIVE) : worstOf(unaffected.get(name), progress),
        );
      else
        sites.set(name, worstOf(sites.get(name), { isAffected: true, ...progress, ...untested }));
    }
  }
  // An added member has no instance yet at a site that is offline, or that no round has reached.
  const isAdded = (one: ServiceRecord) =>
    !isRemoved(one) && isAbsent(one.specs.get(previousGenerationOf(state, one)));
  const rest: RolloutSite =
    !rollout.progress.isComplete && wavePolicyOf(rollout) && services.some(isAdded)
      ? { state: 'skipped', reason: 'has none of the added services', isAffected: true }
      : { ...ACTIVE, isAffected: false };
  for (const [name, shown] of unaffected)
    if (!sites.has(name)) sites.set(name, rest.isAffected ? rest : { ...rest, shown });
  const { failure, isEarlier } = rollout.ownVerdict ?? {};
  if (failure)
    sites.set(state.name, {
      state: 'failed',
      reason: `rolled back: ${failure}`,
      isAffected: !isEarlier,
    });
  const pins = new Map(rollout.pins.map(({ site, version }) => [site, version]));
  const longest = Math.max(0, ...[...pins.keys()].map(({ length }) => length));
  for (const name of new Set([...sites.keys(), ...pins.keys()])) {
    // A child chooses how deep its paths are, so skip the levels that no pin reaches.
    let path = name.length > longest ? regionOfSite(name.slice(0, longest + 1)) : name;
    while (path !== '' && !pins.has(path)) path = regionOfSite(path);
    const reason = `pinned to version ${pins.get(path)}`;
    if (path !== '') sites.set(name, { state: 'pinned', reason, isAffected: false });
  }
  return sites;
}

/** A wave waits for a stopped member that has changed, which would otherwise start untested. */
function findUntested(
  context: ViewContext,
  rollout: RolloutRecord,
  service: ServiceRecord,
): SiteProgress | undefined {
  const isInWaves = rollout.cause === 'update' && rollout.policy && !rollout.progress.isComplete;
  if (!isInWaves || isRemoved(service) || !isOnTrial(service)) return undefined;
  if (!isStoppedEverywhere(context, service)) return undefined;
  return { state: 'queued', reason: `${service.service} is stopped; start it to continue` };
}

function testAffected(context: ViewContext, { cause }: RolloutRecord, service: ServiceRecord) {
  const { state } = context;
  const isStopped = (one: ServiceRecord) => isStoppedEverywhere(context, one);
  const previous = previousGenerationOf(state, service);
  const before = service.specs.get(previous);
  const isIdle = isStopped(service) && !siblingsOf(state, service).every(isStopped);
  return (path: string) => {
    if (isIdle) return false;
    if (cause === 'rollback') return ordersOf(state, service).undone !== undefined;
    if (previous === service.generation) return cause === 'creation';
    if (cause !== 'values' || !before) return true;
    return changeAtChild(before, currentSpecOf(service), path) === 'instances';
  };
}

interface ReportedSite {
  readonly below: string;
  readonly path: string;
  readonly depth: number;
  readonly isRegion: boolean;
  readonly status: SiteStatus;
}

/** Lists a child and the sites below it, or nothing if it has none. All members share the lists. */
function listSitesOnce({ local }: ViewContext): (cluster: string) => readonly ReportedSite[] {
  const known = new Map<string, readonly ReportedSite[]>();
  const list = (cluster: string) => {
    const statuses = local(SiteIndex).statusesOf(cluster);
    const regions = new Set([...statuses.keys()].filter(Boolean).map(regionOfSite));
    if (regions.size === 0) return [];
    return [...statuses].map(([below, status]) => {
      const path = joinSitePath(cluster, below);
      return { below, path, depth: depthOfSite(path), isRegion: regions.has(below), status };
    });
  };
  return (cluster) => {
    const sites = known.get(cluster) ?? list(cluster);
    known.set(cluster, sites);
    return sites;
  };
}

function* assessService(
  service: ServiceRecord,
  context: ViewContext,
  sitesOf: (cluster: string) => readonly ReportedSite[],
  budget: StepBudget,
): Iterable<readonly [path: string, progress: SiteProgress]> {
  const { observations, state } = context;
  // A site no longer lists a removed member once it has stopped it.
  const siblings = new Set(
    isRemoved(service) ? siblingsOf(state, service).map(({ key }) => key) : [],
  );
  const hasSibling = ({ depth, status }: ReportedSite) =>
    siblings.size > 0 &&
    status.overview.services.some(({ level, name }) => level === depth && siblings.has(name));
  for (const instance of state.instancesOf(service.key)) {
    if (instance.leaving !== null || (instance.lost && state.successorOf(instance.id))) continue;
    const cluster = clusterOfInstance(state, instance);
    const sites = isForEachPlace(currentSpecOf(service)) ? sitesOf(cluster) : [];
    budget.spend(1 + sites.length);
    if (sites.length === 0) {
      yield [cluster, assessInstance(service, instance, context)];
      continue;
    }
    const isSent = instance.generation === service.generation;
    const { outcomes = [] } = (isSent && observations.reportOf(instance)) || {};
    const reported = new Map(outcomes.map(({ site, ...progress }) => [site, progress]));
    const deselected =
      instance.stays === 'deselected' && assessInstance(service, instance, context);
    for (const site of sites) {
      const { below, depth, isRegion, path, status } = site;
      const entry = findOverviewEntry(status, depth, service);
      const isListed = !isRegion && (entry || hasSibling(site));
      const own =
        reported.get(below) ?? (isListed && (deselected || assessOverview(service, path, entry)));
      if (!own) continue;
      const isKnown = status.contact === 'online' || own.reason === DESELECTED;
      yield [path, isKnown ? own : worstOf(own, OFFLINE)];
    }
  }
}

export function findOverviewEntry(
  status: SiteStatus | null,
  depth: number,
  service: ServiceRecord,
) {
  return status?.overview.services.find((one) => one.name === service.key && one.level === depth);
}

function assessOverview(
  service: ServiceRecord,
  path: string,
  entry: OverviewService | undefined,
): SiteProgress {
  if (!entry) return ACTIVE;
  const { hold, reason, state, version } = entry;
  if (hold) return progressOfHold(hold);
  const running = (version ?? 0) >= (service.restartedAt ?? 0) && service.specs.get(version ?? 0);
  const isCurrent = running && changeAtChild(running, currentSpecOf(service), path) !== 'instances';
  if (isCurrent && (state === 'RUNNING' || state === 'COMPLETED')) return ACTIVE;
  return { state: state === 'RUNNING' ? 'queued' : 'updating', reason };
}

function progressOfHold({ cause, isStaged, reason, untilMs }: UpdateHold): SiteProgress {
  if (cause === 'clock') return { state: 'skipped', reason };
  return { state: isStaged ? 'staged' : 'staging', reason, hold: cause, untilMs };
}

function assessInstance(
  service: ServiceRecord,
  instance: InstanceRecord,
  context: ViewContext,
): SiteProgress {
  const { observations, state } = context;
  const cluster = clusterOfInstance(state, instance);
  if (instance.stays === 'rolledBack')
    return { state: 'pinned', reason: `rolled back: ${instance.rollback?.reason}` };
  const isCurrent = instance.generation === service.generation;
  const reported = reportedRollback(context, instance);
  const rollback =
    reported && !isRetryUnconfirmed(context, service, instance) ? reported : undefined;
  const isProven = observations.isProven(instance, currentSpecOf(service).update.provenAfter);
  const stored = isProven ? undefined : instance.haltReason;
  const failure = rollback ? `rolled back: ${rollback.reason}` : stored;
  if (isCurrent && failure !== undefined && !awaitsRetry(state, service, instance))
    return { state: 'failed', reason: failure };
  if (instance.stays === 'deselected') return assessDeselected(service, instance, context);
  if (cluster !== '' && !observations.hasSession(cluster)) return OFFLINE;
  const isWaiting = cluster === '' && service.owner === 'user' && awaitsSwitch(state, service);
  const hold = isWaiting
    ? describeHold(service, context)
    : isCurrent && observations.reportOf(instance)?.hold;
  if (hold) return progressOfHold(hold);
  const isHeld = cluster === '' && activationIn(ordersOf(state, service)) === 'held';
  if (instance.stays === 'restoring' && observations.reportOf(instance)?.isDeferred)
    return { state: 'skipped', reason: explainSkipped(instance, context) };
  if (instance.stays === 'restoring') return { state: 'queued', reason: RESTORING };
  if (instance.stays || (isHeld && !isCurrent))
    return { state: 'queued', reason: 'the version has not been released to this site' };
  if (isCurrent && isProven && !isUpdatingCopies(instance, observations)) return ACTIVE;
  // A site defers a removed member until the other changes have proved themselves.
  const isChanging = (one: ServiceRecord) => isOnTrial(one) && !isRemoved(one);
  if (isCurrent && isRemoved(service) && siblingsOf(state, service).some(isChanging))
    return { state: 'updating', reason: '' };
  if (!canProgress(context, instance, isCurrent) || (cluster !== '' && instance.child === null))
    return { state: 'skipped', reason: explainSkipped(instance, context) };
  if (!isCurrent && !state.successorOf(instance.id)) return { state: 'queued', reason: '' };
  return { state: 'updating', reason: stateOf(instance, context).reason };
}

/** The site vouches for the version only through other members that it does update. */
function assessDeselected(
  service: ServiceRecord,
  instance: InstanceRecord,
  { state }: ViewContext,
): SiteProgress {
  const changed = siblingsOf(state, service).filter((one) => isOnTrial(one) && !isRemoved(one));
  const isTested = siblingInstancesOn(state, service, instance.child ?? '').some(
    (one) => one.stays !== 'deselected' && changed.some(({ key }) => key === one.service),
  );
  return isTested ? ACTIVE : { state: 'skipped', reason: DESELECTED };
}

/** Whether the site has yet to be sent another member's new version, with which it tries again. */
function awaitsRetry(
  state: OrchestratorState,
  service: ServiceRecord,
  { child, orders }: InstanceRecord,
): boolean {
  if (child === null || !orders?.waves) return false;
  return siblingInstancesOn(state, service, child).some(
    (one) =>
      one.leaving === null &&
      one.stays !== 'deselected' &&
      one.generation !== state.services.get(one.service)?.generation,
  );
}

/** What a region reports beyond the overviews: its own nodes, and its failed and skipped sites. */
export function reportOutcomes(
  service: ServiceRecord,
  copies: readonly InstanceRecord[],
  context: ViewContext,
): Pick<InstanceReport, 'outcomes'> {
  const { observations, state } = context;
  const kept = copies.filter(({ leaving }) => leaving === null);
  const hasSites = () => [...state.children.keys()].some((one) => pathOfChild(state, one) !== '');
  if (!isForEachPlace(currentSpecOf(service)) || !hasSites()) return {};
  const rollback = ownRollbackOf(context.state, service);
  const outcomes = new Map<string, SiteOutcome>();
  const add = (site: string, { reason, state }: SiteProgress) => {
    if (site !== '' && !isSitePath(site)) return;
    outcomes.set(site, worstOf(outcomes.get(site), { site, state, reason: shortReason(reason) }));
  };
  for (const instance of kept) {
    const cluster = clusterOfInstance(state, instance);
    const below = cluster === '' ? undefined : observations.reportOf(instance)?.outcomes;
    const own = assessInstance(service, instance, context);
    if (rollback) add(cluster, { state: 'failed', reason: `rolled back: ${rollback.reason}` });
    else if (below && instance.generation === service.generation)
      for (const one of below) add(joinSitePath(cluster, one.site), one);
    else if (cluster === '' || own.state === 'failed' || own.state === 'skipped') add(cluster, own);
    else if (instance.stays === 'deselected' || own.state === 'pinned') add(cluster, own);
  }
  // The nearest sites come first, so that a child cannot displace its neighbours.
  const depthOf = ({ site }: SiteOutcome) => (site === '' ? 0 : site.split('/').length);
  const sorted = [...outcomes.values()].sort((a, b) => depthOf(a) - depthOf(b));
  return { outcomes: sorted.slice(0, limits.siteOutcomes) };
}
