/**
 * Finds what is wrong right now. An orchestrator judges only its own nodes, the instances on them,
 * and its links to its children. Each cluster below does the same and reports its alerts, so a site
 * also raises alerts while it is offline. Only what has changed or is unhealthy gets looked at.
 * Backups are the exception to both (backup-symptoms.ts).
 */

import { scopeOfName } from '../../../core/access/scopes.ts';
import { parentKey } from '../../../core/base/parent-key.ts';
import { findFault, problemsIn } from '../../../core/model/conditions.ts';
import { describePairProblem } from '../../../core/model/sites/pair.ts';
import { joinSitePath } from '../../../core/model/sites/site-path.ts';
import { ALERT_TYPES } from '../../../core/model/views/active-alert.ts';
import { trafficOfMonth, warnOfBudget } from '../../../core/model/views/link-traffic.ts';
import { offlineForMs } from '../../../core/orchestrator/children/failure-detection.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ChildState, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { entriesOf, subjectOf } from '../../../releases/core/history.ts';
import { findRevisionOf, releaseOf } from '../../../releases/core/numbers.ts';
import { assignedGeneration, siteRecordOf } from '../../../releases/core/site-record.ts';
import { isRemoved, siblingsOf } from '../../../services/applications/core/members.ts';
import { haltsOnFailure } from '../../../services/applications/core/trials.ts';
import { warnOfMachines } from '../../../services/enrolment/core/member-machines.ts';
import { linkSettingsOf } from '../../../services/links/core/declared-links.ts';
import {
  assessHealth,
  describeProblems,
  type InstanceProblem,
} from '../../../services/reconcile/core/service-health.ts';
import { storedHaltOf } from '../../../services/rollouts/core/halts.ts';
import { explainSilence } from '../../../services/rollouts/core/silent-sites.ts';
import { currentVersion } from '../../../services/rollouts/core/versions.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { explainSkippedSites } from '../../../services/values/core/skipped-sites.ts';
import { isInWaves } from '../../../services/waves/core/orders.ts';
import { AlertTable } from './alerts.ts';
import { findBackupSymptoms } from './backup-symptoms.ts';
import { describeCondition, describeNodes, writtenAlert } from './condition.ts';
import { CrashCounter } from './crash-counter.ts';
import { BELOW, idOf, isMachine, OWN_SOURCE, type ProblemSubject } from './problems.ts';
import type { StoredAlertSpec } from './schema.ts';

export const CRASH_LOOP = 'crash-looping';

const MINUTE_MS = 60_000;
/** Longer than a restart, and than the crashes of a program that waits for its database. */
const DOWN_MS = MINUTE_MS;
/** A download over a slow link can take this long. */
const STARTING_MS = 15 * MINUTE_MS;
/** Longer than a reboot, and than the gaps of a mobile link. */
const OFFLINE_MS = 5 * MINUTE_MS;
/** Gives the parent time to roll back everywhere, which ends the site's own rollback. */
const SITE_ROLLBACK_MS = 30_000;
/** Lets the alerts of several sites arrive, so that the first notification names them all. */
const GROUP_MS = 10_000;
/** The service works again after a rollback, so its alert ends even without another update. */
const ROLLBACK_SHOWN_MS = 24 * 60 * MINUTE_MS;
const SOURCE_OUTAGE_MS = 2 * MINUTE_MS;
/** Long enough for a new host to try both types of challenge. */
const FIRST_CERTIFICATE_MS = 5 * MINUTE_MS;
/** Leaves time to set up the backups of a root after its first site has joined. */
const UNPROTECTED_MS = 15 * MINUTE_MS;

export interface Symptom extends ProblemSubject {
  readonly source: string;
  readonly reason: string;
  /** How long the symptom must last. Infinity if it only keeps an alert that is already firing. */
  readonly delayMs: number;
  /** When the problem began, if that was before it was first found. */
  readonly sinceMs?: number | undefined;
}

export class SymptomFinder {
  readonly #context: OrchestratorContext;
  /** The services and children that have changed, or that had symptoms at the last check. */
  readonly #services = new Set<string>();
  readonly #children = new Set<string>();
  readonly #crashes = new Map<string, CrashCounter>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    const touch = (key: string) => this.#services.add(key);
    context.feed.subscribe({
      serviceChanged: touch,
      refusalsChanged: touch,
      serviceRemoved: (key) => {
        this.#services.delete(key);
        this.#crashes.delete(key);
      },
      childChanged: (name) => this.childChanged(name),
    });
  }

  childChanged(name: string): void {
    this.#children.add(name);
  }

  touchAll(): void {
    const { children, services } = this.#context.state;
    for (const key of services.keys()) this.#services.add(key);
    for (const name of children.keys()) this.#children.add(name);
  }

  find(views: ViewContext): Symptom[] {
    const { children, services } = views.state;
    const symptoms = [
      ...findFailedTasks(views),
      ...findFailedBackup(views),
      ...findFailedSources(views),
      ...findFailedCertificates(views),
      ...findContestedSites(views),
      ...findBackupSymptoms(views.state, this.#context.referenceClock.nowMs),
      ...findDeclared(views),
    ];
    for (const key of this.#services) {
      const service = services.get(key);
      const found = service && !service.deleting ? this.#findAtService(service, views) : [];
      if (found.length === 0) this.#services.delete(key);
      symptoms.push(...found);
    }
    for (const name of this.#children) {
      const child = children.get(name);
      const found = child
        ? [
            ...findAtChild(child, views),
            ...findAtLink(child, views),
            ...findAtMachines(child),
            ...findReported(name, views),
            ...findAtPairs(name, views),
          ]
        : [];
      if (found.length === 0) this.#children.delete(name);
      for (const symptom of found) symptoms.push(symptom);
    }
    return symptoms;
  }

  #findAtService(service: ServiceRecord, views: ViewContext): Symptom[] {
    const crashes = this.#crashes.get(service.key) ?? new CrashCounter();
    this.#crashes.set(service.key, crashes);
    const down = isRemoved(service) ? null : findDown(service, crashes, views);
    const { level } = scopeOfName(service.key);
    const { problems } = views.state.part(AlertTable);
    const isDown = [service, ...siblingsOf(views.state, service)].some((one) =>
      problems.has(idOf({ type: 'ServiceDown', name: one.service, level })),
    );
    const update = findFailedUpdate(service, isDown, views);
    const symptoms = [down, update].flatMap((found) =>
      found ? { ...found, name: service.service, level, source: OWN_SOURCE } : [],
    );
    return [...symptoms, ...findSilence(service, views)];
  }
}

/** Only the orchestrator that can skip the site raises the alert, once for all members. */
function findSilence(service: ServiceRecord, { state }: ViewContext): Symptom[] {
  const reason = service.owner === 'user' ? explainSilence(state, service) : '';
  if (reason === '') return [];
  const name = service.application ?? service.key;
  return [
    { type: 'UpdateUnconfirmed', name, level: 0, source: OWN_SOURCE, reason, delayMs: DOWN_MS },
  ];
}

type Finding = Pick<Symptom, 'type' | 'reason' | 'delayMs'>;

function findDown(
  { key }: ServiceRecord,
  crashes: CrashCounter,
  views: ViewContext,
): Finding | null {
  const { observations, state } = views;
  const isCluster = (child: string | null) =>
    state.children.get(child ?? '')?.record.kind === 'cluster';
  // A cluster judges an instance itself, unless it has found no node for it.
  const instances = state.instancesOf(key).filter((one) => {
    const report = observations.reportOf(one);
    return !isCluster(one.child) || (report?.state === 'SCHEDULED_CLUSTER' && !report.problem);
  });
  const crash = crashes.count(instances, views);
  const { problems } = assessHealth(instances, views);
  const found = (delayMs: number, reason: string) =>
    ({ type: 'ServiceDown', delayMs, reason }) as const;
  const describe = (some: readonly InstanceProblem[]) => describeProblems(some, views, true);
  const down = problems.filter(({ kind }) => kind === 'down' || kind === 'unplaced');
  if (crash?.isLoop) return found(0, `${CRASH_LOOP}: ${crash.reason}`);
  if (down.length > 0) return found(DOWN_MS, describe(down));
  if (crash) return found(DOWN_MS, crash.reason);
  const starting = problems.filter(({ kind }) => kind === 'starting');
  if (starting.length > 0) return found(STARTING_MS, describe(starting) || 'not ready');
  // An offline node has its own alert, and it is unknown whether the service has recovered there.
  return problems.some(({ place }) => !isCluster(place)) ? found(Infinity, '') : null;
}

export function findFailedUpdate(
  service: ServiceRecord,
  isDown: boolean,
  { nowMs, state }: ViewContext,
): Finding | null {
  const type = 'UpdateFailed';
  const { key, owner, versions } = service;
  // A site that rolls back by itself raises its own alert.
  const needsOperator = haltsOnFailure({ state }, service) || isInWaves(state, service);
  const halt = needsOperator ? storedHaltOf(state, service, state.instancesOf(key)) : '';
  const skipped = owner === 'user' ? explainSkippedSites(state, service) : '';
  // Such a service is often down too, and that alert comes first (alerts/one-per-outage).
  if (halt !== '' || skipped !== '') {
    const halted = `the rollout is halted at version ${releaseOf(state, service)}: ${halt}`;
    const reason = halt === '' ? `the rollout ${skipped}` : halted;
    return { type, delayMs: isDown ? Infinity : 2 * DOWN_MS, reason };
  }
  const failed = versions?.findLast(({ outcome }) => outcome === 'failed');
  if (!failed) return null;
  const { setting, version } = findRevisionOf(state, service, failed.generation) ?? {};
  const what = setting ? `the change of ${setting}` : `version ${version}`;
  const rolledBack = (delayMs: number) =>
    ({ type, delayMs, reason: `${what} was rolled back: ${failed.reason}` }) as const;
  if (siteRecordOf(state, service).rejection && assignedGeneration(service) === failed.generation)
    return rolledBack(SITE_ROLLBACK_MS);
  const current = currentVersion(service);
  // The rollback lies in the future if the clock was ahead at the time.
  const isRecent =
    current?.cause === 'failure' && Math.abs(nowMs - current.createdAtMs) < ROLLBACK_SHOWN_MS;
  // A later release of the application may have changed only other members.
  const releasedAtMs = entriesOf(state, subjectOf(service)).at(-1)?.createdAtMs ?? 0;
  const isShown = isRecent && releasedAtMs <= current.createdAtMs;
  return owner === 'user' && isShown ? rolledBack(0) : null;
}

function findAtChild(child: ChildState, { nowMs, observations }: ViewContext): Symptom[] {
  const { isFree, kind, name } = child.record;
  const link = observations.children.get(name);
  // A free node has no session while it works in a formed cluster, which then watches it.
  if (!link || isFree) return [];
  const subject = { name, level: 0, source: OWN_SOURCE };
  if (link.session !== null) {
    // A site raises the alerts for its own nodes.
    const [worst] = kind === 'node' ? problemsIn(link.summary) : [];
    if (!worst || worst.type === 'Rebooting') return [];
    const type = findFault(link.summary) ? 'NodeFault' : 'NodeWarning';
    return [{ ...subject, type, reason: worst.detail, delayMs: DOWN_MS }];
  }
  if (child.cordoned || child.draining) return []; // planned maintenance
  const type = kind === 'node' ? 'NodeOffline' : 'SiteOffline';
  const reason = 'held after a restore; see tendril restore diff';
  if (child.record.isHeld) return [{ ...subject, type, reason, delayMs: OFFLINE_MS }];
  const delayMs = offlineForMs(link, nowMs) > OFFLINE_MS ? 0 : Infinity;
  return [{ ...subject, type, reason: '', delayMs, sinceMs: link.lastHeardMs }];
}

function findAtLink({ record, traffic }: ChildState, { nowMs, state }: ViewContext): Symptom[] {
  const { kind, name } = record;
  const { monthlyBudget } = linkSettingsOf(state, name);
  const reason = warnOfBudget(trafficOfMonth(traffic, nowMs), monthlyBudget);
  if (reason === null) return [];
  const type = kind === 'node' ? 'NodeTraffic' : 'SiteTraffic';
  return [{ type, name, level: 0, source: OWN_SOURCE, reason, delayMs: 0 }];
}

function findAtMachines({ machines, record: { kind, name } }: ChildState): Symptom[] {
  if (!machines?.unapproved.length) return [];
  return (['Cloned', 'Moved'] as const).flatMap((problem) => {
    const reason = warnOfMachines(machines, problem);
    const type = `${kind === 'node' ? 'Node' : 'Site'}${problem}` as const;
    return reason === null ? [] : { type, name, level: 0, source: OWN_SOURCE, reason, delayMs: 0 };
  });
}

/**
 * The alerts that the child, and the clusters below it, report while they are online. Of what was
 * declared here or above, a child may report only the services that it has been assigned.
 */
function findReported(child: string, { local, state }: ViewContext): Symptom[] {
  const record = state.children.get(child)?.record;
  if (record?.kind !== 'cluster' || record.isRevoked) return [];
  let assigned: ReadonlySet<string> | undefined;
  const isAssigned = (name: string, level: number) => {
    assigned ??= new Set(state.instancesOn(child).map(({ service }) => service));
    return assigned.has(level === 0 ? name : parentKey(name, level));
  };
  return [...local(SiteIndex).statusesOf(child)].flatMap(([below, { contact, overview }]) => {
    if (contact !== 'online' || !overview.alerts) return [];
    const source = joinSitePath(child, below);
    const depth = source.split('/').length;
    return overview.alerts.flatMap(({ level, name, reason, type: reported }) => {
      const type = ALERT_TYPES.find((one) => one === reported);
      if (!type) return []; // from a newer version
      const isOfSite = isMachine(type) || level < depth;
      const isOfService = type === 'ServiceDown' || type === 'UpdateFailed';
      if (!isOfSite && !(isOfService && isAssigned(name, level - depth))) return [];
      return {
        type,
        name: isMachine(type) ? `${source}/${name}` : name,
        level: isOfSite ? BELOW : level - depth,
        source,
        reason,
        delayMs: GROUP_MS,
      };
    });
  });
}

/** An offline site has its own alert, and its last report of the pair may be outdated. */
function findAtPairs(child: string, { local }: ViewContext): Symptom[] {
  return [...local(SiteIndex).statusesOf(child)].flatMap(([below, { contact, overview }]) => {
    const { pair } = overview;
    const reason = pair && describePairProblem(pair);
    if (!pair || !reason) return [];
    const [name, level] = [joinSitePath(child, below), below === '' ? 0 : BELOW];
    const source = level === 0 ? OWN_SOURCE : name;
    const delayMs = contact === 'online' ? OFFLINE_MS : Infinity;
    return { type: 'SiteUnmirrored', name, level, source, reason, delayMs, sinceMs: pair.sinceMs };
  });
}

function findFailedTasks({ state }: ViewContext): Symptom[] {
  const found = (name: string, reason: string, delayMs: number, sinceMs?: number): Symptom => ({
    type: 'TaskFailed',
    name,
    level: 0,
    source: OWN_SOURCE,
    reason,
    delayMs,
    sinceMs,
  });
  return state.queries.flatMap((feature) => [
    // The next run ends the alert only when it has succeeded.
    ...(feature.runningTasks?.(state) ?? []).map((name) => found(name, '', Infinity)),
    ...(feature.failedTasks?.(state) ?? []).map(({ atMs, name, reason, run }) =>
      found(name, reason === '' ? `run ${run}` : `${reason} (run ${run})`, 0, atMs),
    ),
  ]);
}

function findFailedBackup({ state }: ViewContext): Symptom[] {
  const subject = { type: 'OrchestratorBackupFailed', name: state.name, level: 0 } as const;
  return state.queries.flatMap((feature) => {
    const problem = feature.backupProblem?.(state);
    if (!problem) return [];
    const delayMs = problem.hasFailed ? 0 : UNPROTECTED_MS;
    return { ...subject, source: OWN_SOURCE, reason: problem.reason, delayMs };
  });
}

function findFailedSources({ state }: ViewContext): Symptom[] {
  return state.queries
    .flatMap((feature) => feature.failedSources?.(state) ?? [])
    .map(({ mayBeOutage, name, reason }) => {
      const delayMs = mayBeOutage ? SOURCE_OUTAGE_MS : 0;
      return { type: 'GitSyncFailed', name, level: 0, source: OWN_SOURCE, reason, delayMs };
    });
}

/** One symptom for each service, however many of its hosts are affected. */
function findFailedCertificates({ nowMs, state }: ViewContext): Symptom[] {
  const failed = state.queries
    .flatMap((feature) => feature.failedCertificates?.(state, nowMs) ?? [])
    .sort((a, b) => Number(a.isNew) - Number(b.isNew));
  const symptoms = new Map<string, Symptom>();
  for (const { host, isNew, reason, service: name } of failed) {
    if (symptoms.has(name)) continue;
    const subject = { type: 'CertificateFailed', name, level: 0, source: OWN_SOURCE } as const;
    const delayMs = isNew ? FIRST_CERTIFICATE_MS : 0;
    symptoms.set(name, { ...subject, reason: `${host}: ${reason}`, delayMs });
  }
  return [...symptoms.values()];
}

function findContestedSites({ state }: ViewContext): Symptom[] {
  return state.queries
    .flatMap((feature) => feature.contestedSites?.(state) ?? [])
    .map((site) => ({ ...site, type: 'SiteContested', level: 0, source: OWN_SOURCE, delayMs: 0 }));
}

/** The Alert resources that are firing. One about silence would repeat the alert for the outage. */
function findDeclared({ state }: ViewContext): Symptom[] {
  return [...state.part(AlertTable).records].flatMap(([name, { firing }]) => {
    const spec = state.resource('Alert', name)?.spec as StoredAlertSpec | undefined;
    if (!spec || spec.metric === 'silent' || firing.length === 0) return [];
    const reason = `${describeCondition(writtenAlert(spec))} on ${describeNodes(firing)}`;
    return { type: 'Declared', name, level: 0, source: OWN_SOURCE, reason, delayMs: 0 };
  });
}
