/** Carries out a person's rollback of a service, and of an application at a site. */

import { must } from '../../core/base/assert.ts';
import { namespaceOf } from '../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { ReleaseChoice } from '../../core/model/application-requests.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { isSameProgram } from '../../core/model/spec/spec-change.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { ServiceRecord, VersionRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { activeSpecOf, awaitsSwitch } from '../../services/maintenance/core/switches.ts';
import { explainMissing, missingContents } from '../../services/reconcile/core/contents.ts';
import {
  currentVersion,
  returnTo,
  specOf,
  versionOf,
} from '../../services/rollouts/core/versions.ts';
import { serviceOf } from '../../services/waves/core/last-good.ts';
import { RolloutTable, storeRollout } from '../../services/waves/core/records.ts';
import { storeRollback } from '../../services/waves/core/site-assignments.ts';
import {
  entriesOf,
  findHistory,
  type Generations,
  keyOfSubject,
  type Revision,
  revisionsIn,
  servicesOf,
  subjectOf,
} from './history.ts';
import { renderLoneRelease } from './lone-services.ts';
import { addEntry } from './revisions.ts';
import {
  chooseRollback,
  findRelease,
  isRolledBack,
  refuseAfterSetting,
  refuseUnknown,
  withoutRejected,
} from './rollback-targets.ts';
import { isLagging, isQueued, storeSiteRecord } from './site-record.ts';
import { adoptWanted, unstage } from './wanted.ts';

export const rollbackService: RequestHandler<'rollbackService'> = (
  state,
  { name, to },
  changes,
  atMs,
) => {
  const service = state.services.get(name);
  if (!service || service.deleting) return refuseRequest('not_found', `service ${name}`);
  const subject = subjectOf(service);
  if (service.owner === 'parent') return rollBackAtSite(state, subject, to, changes, atMs);
  const chosen = chooseRollback(state, subject, to);
  if (!chosen.ok) return chosen;
  if (!chosen.value) return endSiteRollbacks(state, subject, to, changes);
  const { version } = chosen.value;
  const rendered = renderLoneRelease(state, chosen.value.members);
  const secrets = rendered.declared
    ? missingContents(state, rendered.declared, namespaceOf(name))
    : [];
  const missing = secrets.filter((one) => one.startsWith('secret '));
  if (missing.length > 0)
    return refuseRequest('conflict', explainMissing(`version ${version} of ${name}`, missing));
  const target = revisionsIn(entriesOf(state, subject))
    .filter((one) => one.version === version && one.outcome !== 'failed')
    .flatMap(({ generations }) => versionOf(service, generations[name] ?? 0) ?? [])
    .at(-1);
  returnTo(state, service, { target, rendered, cause: 'rollback', atMs }, changes);
  const origin = { version, sameAs: version, cause: 'rollback', createdAtMs: atMs } as const;
  addEntry(state, subject, { ...origin, isSpread: false, members: [] }, changes);
  changes.event(subject, `rolling back to version ${version}`);
  return ok({ effect: 'changed', name });
};

/** Naming the current release ends a person's rollbacks of sites, and that of the own nodes. */
export function endSiteRollbacks(
  state: OrchestratorState,
  subject: string,
  to: ReleaseChoice | undefined,
  changes: Changes,
): RequestResult {
  const instances = servicesOf(state, subject).flatMap(({ key }) => state.instancesOf(key));
  const ended = instances.filter(({ rollback }) => to !== undefined && rollback?.isRequested);
  for (const one of ended) {
    // A site would not follow a version to which only a failure has returned.
    const version = currentVersion(serviceOf(state, one));
    if (version?.cause === 'failure') version.cause = 'apply';
    storeRollback(state, one, undefined, changes);
  }
  const rollout = state.part(RolloutTable).bySubject.get(subject);
  const isRetry = to !== undefined && rollout?.ownVerdict?.failure !== undefined;
  if (isRetry) storeRollout(state, { ...rollout, ownVerdict: undefined }, changes);
  return ok({
    effect: ended.length > 0 || isRetry ? 'changed' : 'unchanged',
    name: keyOfSubject(subject),
  });
}

/** A service with the spec that a rollback or a pin would start. */
export interface ServiceReturn {
  readonly type: 'serviceReturn';
  readonly name: string;
  readonly spec: ServiceSpec;
}

/** What a rollback of a service, or of an application at a site, would start. */
export function findServiceReturns(
  state: OrchestratorState,
  subject: string,
  to: ReleaseChoice | undefined,
): ServiceReturn[] {
  const type = 'serviceReturn';
  const [first] = servicesOf(state, subject);
  if (first?.owner === 'user') {
    const chosen = chooseRollback(state, subject, to);
    if (!chosen.ok || !chosen.value) return [];
    return [{ type, name: first.key, spec: renderLoneRelease(state, chosen.value.members).spec }];
  }
  const chosen = chooseSiteRollback(state, subject, to);
  const returns = chosen.ok ? chosen.value : [];
  return returns.map(([service, one]) => ({ type, name: service.key, spec: specOf(service, one) }));
}

type MemberReturn = readonly [service: ServiceRecord, target: VersionRecord];

/** A site can only return to a revision that it has run, with the settings of that time. */
function chooseSiteRollback(
  state: OrchestratorState,
  subject: string,
  to: ReleaseChoice | undefined,
): Result<readonly MemberReturn[], RequestRefusal> {
  const { active, entries: all = [] } = findHistory(state, subject) ?? {};
  const services = servicesOf(state, subject);
  // The rollback is about the release that serves, and not about one that waits for its switch.
  const isHeld = services.some((one) => awaitsSwitch(state, one));
  const entries = isHeld
    ? all.slice(0, all.findLastIndex((one) => one.version === active) + 1)
    : all;
  const current = revisionsIn(entries).at(-1)?.version;
  const version = to === undefined ? undefined : findRelease(entries, to);
  if (to === undefined ? isRolledBack(entries) : version === current) return ok([]);
  const revisions = revisionsIn(entries);
  const isEarlier = (one: Revision) => one.version !== current || current === 0;
  const candidates =
    to === undefined
      ? withoutRejected(revisions).filter(isEarlier)
      : revisions.filter((one) => one.version === version);
  const worked = candidates.filter(({ outcome }) => outcome === 'worked');
  const setting = to === undefined && refuseAfterSetting(subject, entries, worked.at(-1));
  if (setting) return refused(setting);
  for (const { generations } of (worked.length > 0 ? worked : candidates).toReversed()) {
    const returns = findReturns(state, services, generations);
    // Never skip a release that cannot be restored, because an older one is a bigger surprise.
    if (returns === null) return refused(LOST_AT_SITE);
    if (returns.length > 0) return ok(returns);
  }
  return to !== undefined && candidates.length > 0 ? ok([]) : refused(refuseUnknown(subject, to));
}

const LOST_AT_SITE: RequestRefusal = {
  code: 'not_found',
  what: 'this site no longer has all services of that version; roll back where it was applied',
  details: [],
};

/** The members that differ from these generations, or null if the site cannot restore them all. */
export function findReturns(
  state: OrchestratorState,
  services: readonly ServiceRecord[],
  generations: Generations,
): MemberReturn[] | null {
  if (Object.keys(generations).some((key) => !services.some((one) => one.key === key))) return null;
  const returns: MemberReturn[] = [];
  for (const service of services) {
    const generation = generations[service.key];
    const target =
      generation === undefined
        ? service.versions?.findLast((one) => isAbsent(specOf(service, one)))
        : versionOf(service, generation);
    if (!target) return null;
    if (!isSameProgram(specOf(service, target), activeSpecOf(state, service)))
      returns.push([service, target]);
  }
  return returns;
}

/** The rollback holds until the parent assigns another release (site/rejection-holds). */
export function rollBackAtSite(
  state: OrchestratorState,
  subject: string,
  to: ReleaseChoice | undefined,
  changes: Changes,
  atMs: number,
): RequestResult {
  const name = keyOfSubject(subject);
  const chosen = chooseSiteRollback(state, subject, to);
  if (!chosen.ok) return chosen;
  if (chosen.value.length === 0) return ok({ effect: 'unchanged', name });
  const services = servicesOf(state, subject);
  const held = services.find((one) => awaitsSwitch(state, one));
  if (held) unstage(state, held, atMs, changes);
  // A release that waits has not failed. All members stage it after the rollback.
  const isWaiting = services.some((one) => isQueued(state, one));
  for (const [service, target] of chosen.value) {
    returnTo(state, service, { target, cause: 'rollback', atMs }, changes);
    adoptWanted(state, service, changes);
  }
  const reason = `requested by ${changes.actor ?? 'an operator'}`;
  const rejection =
    !isWaiting && services.some(isLagging) && ({ cause: 'request', reason } as const);
  storeSiteRecord(state, must(services[0], 'a member'), rejection ? { rejection } : undefined);
  changes.event(subject, 'rolling back');
  return ok({ effect: 'changed', name });
}
