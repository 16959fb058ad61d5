/** Reads the facts of site.ts from the reports of the nodes, and turns its step into a decision. */

import { must } from '../../core/base/assert.ts';
import type { InstanceReport } from '../../core/model/messages/messages.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import { isSameProgram } from '../../core/model/spec/spec-change.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { StateContext } from '../../services/applications/core/members.ts';
import { isOutdatedInstance, queryMembers } from '../../services/applications/core/members.ts';
import { areSiblingsStaged } from '../../services/applications/core/switchover.ts';
import { haltsOnFailure, hasWorked } from '../../services/applications/core/trials.ts';
import { findExcuse } from '../../services/conditions/core/excuses.ts';
import {
  areStaged,
  changesNothing,
  closeLocks,
} from '../../services/maintenance/core/held-updates.ts';
import { findHold } from '../../services/maintenance/core/holds.ts';
import { SiteClock } from '../../services/maintenance/core/site-clock.ts';
import {
  hasActivation,
  hasInterruptedSwitch,
  isPending,
  isSwitching,
  membersWith,
  servingVersionOf,
} from '../../services/maintenance/core/switches.ts';
import type { ServicePlan } from '../../services/reconcile/core/service-plan.ts';
import { failureOf } from '../../services/rollouts/core/failures.ts';
import { isOnCluster } from '../../services/rollouts/core/site-updates.ts';
import { isJudgedAtSite } from '../../services/rollouts/core/site-versions.ts';
import { stopOf } from '../../services/rollouts/core/stops.ts';
import {
  currentVersion,
  isOnTrial,
  isRollbackManual,
  lastWorking,
  specOf,
  versionOf,
} from '../../services/rollouts/core/versions.ts';
import { subjectOf } from './history.ts';
import type { Gate, SiteRevisions, SwitchFacts, SwitchProgress } from './site.ts';
import { stepSite } from './site.ts';
import { assignedGeneration, isLagging, siteRecordOf } from './site-record.ts';
import { isSoaking } from './soak.ts';
import type { ReleaseVerdict } from './verdict.ts';
import { isFailure, judgeMembers } from './verdict.ts';
import { servesUndoneVersion } from './wanted.ts';

/** For this many deadlines, a rollback that has had to make way once may show no progress. */
const STALLED_DEADLINES = 5;
/** Time enough to stage a revision that needs no download. */
const STAGING_GRACE_MS = 5_000;

type Members = readonly ServicePlan[];

/** Takes the application's next step. Returns true if all other decisions wait for it. */
export function decideRelease(plan: ServicePlan): boolean {
  const { context, decisions, service } = plan;
  const { generation } = service;
  const site =
    (plan.isOwn || plan.generation === generation) && queryMembers(context, service, readSite);
  if (!site) return false;
  const facts = new ObservedSite(plan);
  const step = stepSite(site, facts);
  const version = { service: service.key, generation };
  if (step === 'stage') decisions.push({ do: 'stageWanted', ...version });
  if (step === 'switch') decisions.push({ do: 'beginSwitch', ...version, siblings: facts.staged });
  if (step === 'retreat') decisions.push({ do: 'retreat', ...version, reason: facts.stranding });
  if (step === 'accept') decisions.push(...facts.verdicts);
  if (step === 'revert') decisions.push(facts.failure);
  return step !== null && step !== 'accept';
}

/** A revision is identified by the generations of its members. Null if no step can be due. */
function readSite(
  { state }: StateContext,
  members: readonly ServiceRecord[],
): SiteRevisions<string> | null {
  const [first] = members;
  const isDue = (one: ServiceRecord) =>
    currentVersion(one)?.outcome === 'open' || isPending(one) || isLagging(one) || isSoaking(one);
  if (!first || !members.some(isDue)) return null;
  const revisionOf = (generationOf: (one: ServiceRecord) => number | undefined) =>
    members.map((one) => generationOf(one) ?? one.generation).join();
  const { hasRetreated = false, rejection } = siteRecordOf(state, first);
  const isFallback = members.some(({ wanted }) => wanted?.isFallback);
  return {
    wanted: revisionOf(assignedGeneration),
    staged: members.some(isPending) ? revisionOf((one) => one.generation) : null,
    active: revisionOf((one) => (isOnTrial(one) ? one.pendingSwitch?.from : undefined)),
    good: members.some(hasWorked)
      ? revisionOf((one) => (isOnTrial(one) ? lastWorking(one)?.generation : undefined))
      : null,
    rejection: rejection ? (isFallback ? 'failure' : rejection.cause) : null,
    hasRetreated,
  };
}

/** The members share each fact for one round, except those that close the locks of this one. */
class ObservedSite implements SwitchFacts {
  readonly #plan: ServicePlan;

  constructor(plan: ServicePlan) {
    this.#plan = plan;
  }

  #read<Fact>(find: (members: Members) => Fact): Fact {
    const { context, isOwn, service } = this.#plan;
    return context.state.cache.get(find, `${subjectOf(service)} ${isOwn}`, () =>
      find([this.#plan, ...this.#plan.siblings]),
    );
  }

  get verdicts(): readonly ReleaseVerdict[] {
    return this.#plan.isOwn ? [] : this.#read(judgeMembers);
  }

  get verdict(): SwitchFacts['verdict'] {
    const [first] = this.verdicts;
    return first ? (isFailure(first) ? 'failed' : 'worked') : 'open';
  }

  get failure(): ReleaseVerdict {
    const failure = this.verdicts.find(isFailure);
    if (failure) return failure;
    const { context, service } = this.#plan;
    const { generation, key } = must(membersWith(context.state, service).find(isOnTrial), 'trial');
    return { do: 'failVersion', service: key, generation, reason: 'the parent has rolled it back' };
  }

  get progress(): SwitchProgress {
    return this.#read(findProgress);
  }

  get gate(): Gate {
    return this.#read(findGate);
  }

  get isPrepared(): boolean {
    const plan = this.#plan;
    return plan.awaitsSwitch && !stopOf(plan.service) && this.#read(areStaged) && closeLocks(plan);
  }

  get staged() {
    const others = this.#plan.siblings.filter((one) => one.awaitsSwitch);
    return others.map(({ service: { generation, key } }) => ({ service: key, generation }));
  }

  get stranding(): string {
    return this.#read(explainStranding);
  }

  get isStranded(): boolean {
    return this.stranding !== '';
  }
}

function findGate(members: Members): Gate {
  const first = must(members[0], 'a member');
  const { context } = first;
  const services = members.map(({ service }) => service);
  // An update lock closes the gate only after the switch has asked for it (`isPrepared`).
  const isHeld = (one: ServiceRecord) => (findHold(context, one)?.cause ?? 'lock') !== 'lock';
  if (services.some(isPending))
    return services.some(isHeld) && !changesNothing(first) ? 'closed' : 'open';
  const lagging = services.filter(isLagging);
  if (lagging.some(servesUndoneVersion)) return 'urgent';
  if (lagging.some((one) => hasActivation(one, 'held'))) return 'closed';
  if (lagging.some((one) => hasActivation(one, 'now'))) return 'urgent';
  return context.local(SiteClock).findWindowHold() ? 'closed' : 'open';
}

function findProgress(members: Members): SwitchProgress {
  const switching = members.filter(({ context, service }) => isSwitching(context.state, service));
  if (switching.length === 0) return 'settled';
  const downloads = switching.flatMap((one) => findDownloads(one).map((ms) => ({ one, ms })));
  const isTrial = switching.some(({ service }) => currentVersion(service)?.outcome === 'open');
  if (!isTrial && downloads.length > 0) {
    const isStalled = ({ ms, one }: (typeof downloads)[number]) =>
      isOlderThan(one, Math.max(ms, one.service.updatedAtMs), STALLED_DEADLINES);
    return downloads.some(isStalled) ? 'stalled' : 'downloading';
  }
  // Whatever holds the switch up, it must not keep the next revision from being staged for good.
  const changedAtMs = Math.max(...members.map(({ service }) => service.updatedAtMs));
  const isAbandoned = (one: ServicePlan) =>
    isOlderThan(one, changedAtMs, 1) && !awaitsVerdict(one) && !isAboutToStart(one);
  if (switching.every(isAbandoned)) return 'settled';
  if (isTrial && switching.some(({ service }) => isRollbackManual(service))) return 'migrating';
  return isTrial ? 'trial' : 'returning';
}

function isOlderThan({ context, spec }: ServicePlan, atMs: number, deadlines: number): boolean {
  return context.clock.ageOf(atMs) > deadlines * spec.update.deadline;
}

function reportOf({ context }: ServicePlan, instance: InstanceRecord): Partial<InstanceReport> {
  return context.observations.reportOf(instance) ?? {};
}

/** When each download of the member last advanced. A power cut counts as progress. */
function findDownloads(plan: ServicePlan): number[] {
  return plan.kept.flatMap((one) => {
    const { isDownloading, isQueued, isStaged, sinceMs, state } = reportOf(plan, one);
    const isFetching = !isStaged && state !== 'FAILED' && (isDownloading || !isQueued);
    if (!one.isStaging || !isFetching || sinceMs === undefined) return [];
    return plan.context.clock.ageOf(one.createdAtMs) > STAGING_GRACE_MS ? sinceMs : [];
  });
}

/** Whether a program on trial has started, is not ready, and will be judged by its deadline. */
function awaitsVerdict(plan: ServicePlan): boolean {
  const isUndecided = (one: InstanceRecord) => {
    const { hasRun, isQueued, isStaged } = reportOf(plan, one);
    // A node reports `hasRun` only while the program is not ready.
    if (!hasRun || isQueued || isStaged || one.haltReason !== undefined) return false;
    return plan.hasCurrentVersion(one) && isActiveOnNode(plan, one);
  };
  return isOnTrial(plan.service) && plan.kept.some(isUndecided);
}

/** A power cut can use up the deadline in the middle of a switch. */
function isAboutToStart(plan: ServicePlan): boolean {
  const staging = plan.kept.filter(({ isStaging }) => isStaging);
  const mayStart = (one: InstanceRecord) => {
    const { isQueued, isStaged, state } = reportOf(plan, one);
    return one.child !== null && (state === undefined || (isStaged && !isQueued));
  };
  return staging.length > 0 && staging.every(mayStart);
}

/** Whether the instance should run on an own node, and that node is not what holds it back. */
function isActiveOnNode(plan: ServicePlan, instance: InstanceRecord): boolean {
  return (
    !instance.isStaging &&
    plan.mayReport(instance) &&
    plan.isUpdatable(instance) &&
    !isOnCluster(plan, instance) &&
    !findExcuse(plan.context, instance)
  );
}

/** Why the site cannot wait for its staged revision, or an empty string (site/no-wait-for-fix). */
function explainStranding(members: Members): string {
  const isFinal = ({ context: { state }, service }: ServicePlan) =>
    service.owner === 'user' ||
    (isOnTrial(service) && haltsOnFailure({ state }, service)) ||
    // A member that has never worked cannot roll back, and would switch without the others.
    (!hasWorked(service) &&
      state.instancesOf(service.key).some((one) => isOutdatedInstance(state, one)));
  if (members.some(isFinal)) return '';
  for (const member of members) {
    const reason = explainFailure(member) ?? explainMix(member);
    if (reason !== null) return reason;
  }
  return '';
}

/** Judges the instances that have taken over with a version on trial which is no longer current. */
function explainFailure(plan: ServicePlan): string | null {
  const { context, kept, service } = plan;
  const isSuperseded = (one: InstanceRecord) =>
    !plan.hasCurrentVersion(one) &&
    versionOf(service, one.generation)?.outcome === 'open' &&
    plan.mayReport(one) &&
    !findExcuse(context, one) &&
    !isOnCluster(plan, one) &&
    !plan.isSuccessor(one) &&
    !plan.isStoppedByOperator(one) &&
    isJudgedAtSite(plan, one);
  for (const instance of kept.filter(isSuperseded)) {
    const reason = failureOf(plan, instance);
    const isLate = context.clock.ageOf(service.updatedAtMs) > STAGING_GRACE_MS;
    if (reason !== null && isLate && !isReplacedSoon(plan, instance)) return reason;
  }
  return null;
}

function explainMix(plan: ServicePlan): string | null {
  const { context, kept, service } = plan;
  // A node that was merely offline during a finished update catches up with the next switch.
  const serving = hasInterruptedSwitch(context.state, service) && servingVersionOf(service);
  if (!serving || !isOlderThan(plan, service.updatedAtMs, 1)) return null;
  // A rollback would wait for the same lock as the new version.
  if (findHold(context, service)?.cause === 'lock') return null;
  const mixed = kept.find(
    (one) =>
      isActiveOnNode(plan, one) &&
      !isSameProgram(context.state.specOf(one), specOf(service, serving)) &&
      !isReplacedSoon(plan, one),
  );
  return mixed ? `a newer version has interrupted the update of ${mixed.id}` : null;
}

/** Whether nothing is left to download for the current version. */
function isReplacedSoon(plan: ServicePlan, { id }: InstanceRecord): boolean {
  if (plan.awaitsSwitch) return false;
  const successor = plan.successors.get(id);
  const { hasRun, isStaged } = successor ? reportOf(plan, successor) : {};
  const isDownloaded = !!successor && (!!isStaged || !!hasRun || plan.isReady(successor));
  return (isDownloaded || isAbsent(plan.spec)) && areSiblingsStaged(plan);
}
