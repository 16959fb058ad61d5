/**
 * Replays what a site of data format 4 did with its parent's versions. It gave each version a
 * generation on arrival, and kept a rollback for each member. The logged decisions name those
 * generations, so the replay has to produce the same ones, or instances would be lost.
 */

import { must } from '../core/base/assert.ts';
import type { SentAssignment } from '../core/model/messages/messages.ts';
import { changeOf, isSameProgram } from '../core/model/spec/spec-change.ts';
import { applyCommand } from '../core/orchestrator/state/apply.ts';
import { Changes } from '../core/orchestrator/state/changes.ts';
import type { Command, Decision } from '../core/orchestrator/state/commands.ts';
import type { ServiceRecord } from '../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../core/orchestrator/state/state.ts';
import {
  assignedGeneration,
  isLagging,
  siteRecordOf,
  storeSiteRecord,
} from '../releases/core/site-record.ts';
import { isWantedProgram, retreat, servesUndoneVersion, unstage } from '../releases/core/wanted.ts';
import { currentSpecOf, siblingsOf } from '../services/applications/core/members.ts';
import { applyVersionDecision } from '../services/applications/core/verdicts.ts';
import { ownScheduleOf } from '../services/maintenance/core/schedules.ts';
import {
  awaitsSwitch,
  hasHeldMember,
  isPending,
  isSwitching,
  isUrgent,
  membersWith,
  pendingMembersOf,
  servingVersionOf,
} from '../services/maintenance/core/switches.ts';
import { activeAssignments, recountReplicas } from '../services/reconcile/core/assignments.ts';
import type { SiteRules } from '../services/reconcile/core/parent-desired.ts';
import { followAssignments, storeAssignments } from '../services/reconcile/core/parent-desired.ts';
import { specOfAssignment } from '../services/reconcile/core/services.ts';
import {
  addVersion,
  currentVersion,
  isFallback,
  isOnTrial,
  isRollbackManual,
  lastWorking,
  noteVersion,
  specOf,
} from '../services/rollouts/core/versions.ts';

/** A member of format 4 had this field whenever it would be lagging today. */
interface Format4Rollback {
  readonly reason?: string;
  readonly isPostponed?: boolean;
  readonly isRequested?: boolean;
}

interface Format4Service extends ServiceRecord {
  parentVersion?: number;
  rejected?: Format4Rollback & { readonly generation: number };
}

type Format4Decision =
  | Decision
  | { readonly do: 'postponeVersion' | 'resumeVersion'; service: string; generation: number };

type SentVersion = Parameters<SiteRules['want']>[2];

export class SiteReplay {
  readonly #state: OrchestratorState;
  readonly #rollbacks = new WeakMap<ServiceRecord, Format4Rollback>();
  #atMs = 0;
  #changes = new Changes();

  /** `state` has been restored from the snapshot. */
  constructor(state: OrchestratorState) {
    this.#state = state;
    for (const service of state.services.values() as Iterable<Format4Service>) {
      const { owner, parentRestart: restart, parentVersion: version, rejected } = service;
      if (owner === 'user') continue;
      service.wanted = { generation: rejected?.generation ?? service.generation, version, restart };
      if (rejected) this.#rollbacks.set(service, rejected);
      delete service.parentVersion;
      delete service.rejected;
    }
  }

  /** Takes the place of `applyCommand`. */
  readonly handle: typeof applyCommand = (state, command, atMs, changes) => {
    [this.#atMs, this.#changes] = [atMs, changes];
    if (command.type === 'parentDesired') this.#receive(command);
    else if (command.type === 'decide') this.#decide(command);
    else if (command.type === 'request' && state.upstream) this.#request(command);
    else applyCommand(state, command, atMs, changes);
  };

  /** Replaces the rollbacks of the members with that of their application. */
  finish(): void {
    const state = this.#state;
    for (const service of state.services.values()) {
      if (service.owner === 'user') continue;
      const members = membersWith(state, service);
      const lagging = members.filter(isLagging);
      const [first] = lagging;
      const isWaiting =
        members.some(isPending) || lagging.some((one) => this.#rollbackOf(one)?.isPostponed);
      const isRequested = lagging.some((one) => currentVersion(one)?.cause === 'rollback');
      const known =
        first && (this.#rollbackOf(first)?.reason ?? siteRecordOf(state, first).rejection?.reason);
      const cause = isRequested ? 'request' : 'failure';
      const rejection = { cause, reason: known ?? 'it has failed before' } as const;
      storeSiteRecord(state, service, first && !isWaiting ? { rejection } : undefined);
    }
  }

  #rollbackOf(service: ServiceRecord): Format4Rollback | undefined {
    return isLagging(service) ? (this.#rollbacks.get(service) ?? {}) : undefined;
  }

  #mark(services: readonly ServiceRecord[], mark: Format4Rollback): void {
    for (const one of services.filter(isLagging))
      this.#rollbacks.set(one, { ...this.#rollbackOf(one), ...mark });
  }

  #decide(command: Extract<Command, { type: 'decide' }>): void {
    const state = this.#state;
    const decisions: Decision[] = [];
    const later: Exclude<Format4Decision, Decision>[] = [];
    for (const one of command.decisions as readonly Format4Decision[])
      if (one.do === 'postponeVersion' || one.do === 'resumeVersion') later.push(one);
      else decisions.push(one as Decision);
    applyCommand(state, { ...command, decisions }, this.#atMs, this.#changes);
    // Either was the last decision of its round about that application.
    for (const decision of later) {
      const service = state.services.get(decision.service);
      if (service?.generation !== decision.generation) continue;
      const members = membersWith(state, service);
      if (decision.do === 'postponeVersion') {
        const trial = members.filter(isOnTrial);
        for (const one of trial) this.#catchUp(one);
        retreat(state, service, '', this.#atMs, this.#changes);
        this.#mark(trial, { isPostponed: true });
      } else
        for (const one of members) {
          const { isPostponed, isRequested } = this.#rollbackOf(one) ?? {};
          if (isPostponed || !isRequested) this.#retry(one);
        }
    }
  }

  #request(command: Extract<Command, { type: 'request' }>): void {
    const state = this.#state;
    const services = [...state.services.values()];
    const held = services.filter((one) => isPending(one) && hasHeldMember(state, one));
    applyCommand(state, command, this.#atMs, this.#changes);
    const setAside = held.filter((one) => !isPending(one));
    this.#mark(setAside, { isPostponed: true });
    const { answer } = this.#changes;
    const isChanged = answer?.ok && answer.value.effect === 'changed';
    if (command.request.type === 'rollbackApplication' && isChanged && setAside.length === 0)
      this.#mark(state.servicesOfApplication(command.request.name), { isRequested: true });
    for (const one of services) if (!isLagging(one)) this.#rollbacks.delete(one);
  }

  #receive(command: Extract<Command, { type: 'parentDesired' }>): void {
    const [state, atMs, changes] = [this.#state, this.#atMs, this.#changes];
    const stored = storeAssignments(state, command, atMs, changes);
    const switching = [...stored.received.keys()].filter((service) =>
      membersWith(state, service).some((one) => isSwitching(state, one)),
    );
    for (const [service, sent] of stored.received)
      if (activeAssignments(service).some(({ id }) => !stored.newIds.has(id)))
        this.#endWithdrawnTrial(service, sent);
    const ended = new Map<ServiceRecord, 'all' | 'automatic' | undefined>();
    followAssignments(state, stored, atMs, changes, {
      want: (_, service, sent) => {
        ended.set(service, this.#accept(service, sent) ?? ended.get(service));
        return 'nothing';
      },
      followWanted: (_, members) => {
        const ends = members.flatMap((one) => (one.application && ended.get(one)) || []);
        for (const one of ends.length > 0 ? members : [])
          if (ends.includes('all') || !this.#rollbackOf(one)?.isRequested) this.#retry(one);
      },
    });
    for (const service of switching) {
      const pending = pendingMembersOf(state, service);
      if (pending.some((one) => hasSiblingReturned(state, one)) || pending.some(isUrgent)) continue;
      if (!pending.some((one) => awaitsSwitch(state, one))) continue;
      unstage(state, service, atMs, changes);
      this.#mark(pending, { isPostponed: true });
    }
  }

  #endWithdrawnTrial(service: ServiceRecord, received: readonly SentAssignment[]): void {
    const { generation, key, wanted } = service;
    const isRejected = (sent: SentAssignment) =>
      (sent.version ?? 0) > (wanted?.version ?? 0) && findFailed(service, sent) !== undefined;
    if (!isOnTrial(service) || isRollbackManual(service) || !received.some(isRejected)) return;
    const reason = 'the parent has rolled it back';
    const failure = { do: 'failVersion', service: key, generation, reason } as const;
    applyVersionDecision(this.#state, failure, this.#atMs, this.#changes);
  }

  /** Returns which rollbacks of the other members end with this version. */
  #accept(service: ServiceRecord, sent: SentVersion): 'all' | 'automatic' | undefined {
    const state = this.#state;
    const { restart, version = 0 } = sent;
    const { generation: before, wanted: known } = service;
    const [rollback, current] = [this.#rollbackOf(service), currentVersion(service)];
    const spec = specOfAssignment(sent.spec);
    if (rollback && version === known?.version && isWantedProgram(service, sent)) {
      if (rollback.isPostponed) service.specs.set(assignedGeneration(service), spec);
      return undefined;
    }
    const failed = current?.outcome === 'open' ? undefined : findFailed(service, sent);
    service.wanted = { generation: failed ?? before, version, restart };
    if (failed !== known?.generation) this.#rollbacks.delete(service);
    if (failed !== undefined) return undefined;
    const isRestart =
      restart !== undefined && restart !== (known ? known.restart : service.parentRestart);
    const change = isRestart ? 'instances' : changeOf(currentSpecOf(service), spec);
    const isUnreleased = sent.activation === 'held' && version !== known?.version;
    const isHeld = change === 'settings' && isUnreleased && !!current && !service.pendingSwitch;
    const [atMs, changes] = [this.#atMs, this.#changes];
    if (change === 'instances' || isHeld) {
      const good = current?.outcome === 'open' && !isRestart ? lastWorking(service) : undefined;
      const isReturn = good && isSameProgram(specOf(service, good), spec);
      const sameAs = isReturn && mayReturn(state, service, sent) ? good.generation : undefined;
      const isSameRelease = (sent.sameReleaseSince ?? Infinity) <= (known?.version ?? 0);
      const cause = isRestart ? 'restart' : 'apply';
      addVersion(
        service,
        { spec, declared: undefined, cause, sameAs, isSameRelease, atMs },
        changes,
      );
      service.updatedAtMs = atMs;
      if (isRestart) service.restartedAt = service.generation;
      if ((sent.manualVersion ?? 0) > (known?.version ?? 0))
        service.manualGeneration = service.generation;
    } else {
      if (current?.cause === 'failure') current.cause = 'apply';
      if (!current) noteVersion(service, { cause: 'apply', declared: undefined, atMs });
      service.specs.set(before, spec);
    }
    if (!current && sent.activation === 'held') service.pendingSwitch = { from: 0 };
    service.pendingSwitch &&= {
      from: service.pendingSwitch.from,
      ...(servesUndoneVersion(service) && { isRollback: true }),
    };
    this.#catchUp(service);
    const accepted = must(currentVersion(service), 'a version');
    [accepted.parentVersion, accepted.isParentFallback] = [version, sent.isFallback];
    const isTried = service.generation !== before && isOnTrial(service);
    const isChanged = isTried && accepted.cause === 'apply';
    if (isChanged && service.sameReleaseSince === undefined) return 'all';
    if (rollback && (isTried || !isFallback(accepted)))
      return rollback.isRequested ? 'all' : 'automatic';
    return isChanged ? 'automatic' : undefined;
  }

  #retry(service: ServiceRecord): void {
    const rollback = this.#rollbackOf(service);
    const spec = service.specs.get(assignedGeneration(service));
    if (!rollback || !spec) return;
    const [atMs, changes] = [this.#atMs, this.#changes];
    if (rollback.isPostponed || changeOf(currentSpecOf(service), spec) !== 'none')
      addVersion(service, { spec, declared: undefined, cause: 'apply', atMs }, changes);
    if (service.wanted?.restart !== service.parentRestart) service.restartedAt = service.generation;
    this.#catchUp(service);
    must(currentVersion(service), 'a version').parentVersion = service.wanted?.version;
    service.updatedAtMs = atMs;
    recountReplicas(service);
    changes.changedServices.add(service.key);
  }

  #catchUp(service: ServiceRecord): void {
    service.wanted = { ...service.wanted, generation: service.generation };
    service.parentRestart = service.wanted.restart;
    this.#rollbacks.delete(service);
  }
}

/** The generation with which the program of the parent's fallback has failed here, if any. */
function findFailed(service: ServiceRecord, { isFallback, spec }: SentVersion): number | undefined {
  const hasProgram = (generation: number) =>
    changeOf(must(service.specs.get(generation), 'spec'), spec) !== 'instances';
  if (!isFallback || hasProgram(service.generation)) return undefined;
  if (hasProgram(assignedGeneration(service))) return assignedGeneration(service);
  const judged = service.versions?.findLast(
    ({ generation, outcome }) => outcome !== 'open' && hasProgram(generation),
  );
  return judged?.outcome === 'failed' ? judged.generation : undefined;
}

/** Whether the member returned to its last working program without a switch or a trial. */
function mayReturn(state: OrchestratorState, service: ServiceRecord, { activation }: SentVersion) {
  if (service.pendingSwitch?.from === lastWorking(service)?.generation) return true;
  if (servesUndoneVersion(service)) return true;
  if (activation) return activation === 'now';
  return !ownScheduleOf(state) && !membersWith(state, service).some((one) => one.mayBeHeld);
}

function hasSiblingReturned(state: OrchestratorState, service: ServiceRecord): boolean {
  const serving = servingVersionOf(service);
  if (serving?.outcome !== 'open') return false;
  return siblingsOf(state, service).some((sibling) => {
    const { cause, createdAtMs = 0, sameAs } = servingVersionOf(sibling) ?? {};
    return cause === 'apply' && sameAs !== undefined && createdAtMs > serving.createdAtMs;
  });
}
