/**
 * Starts a rollout for each new version. This follows every log entry, because values, secrets,
 * restarts and failures create versions too.
 *
 * Invariant:
 *  - waves/no-shortcut-by-rollback: Only a return to a version that has worked, or to the one that
 *    the rollout was replacing, skips waves and maintenance windows.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { currentSpecOf, isRemoved } from '../../applications/core/members.ts';
import { APPLICATION_KIND, historyOf } from '../../applications/core/records.ts';
import { isOfParent } from '../../applications/core/site-history.ts';
import { currentVersion } from '../../rollouts/core/versions.ts';
import { differsOnlyInRows } from '../../values/core/child-specs.ts';
import type { RolloutRecord, RolloutTarget } from './records.ts';
import {
  RolloutTable,
  servicesOfRollout,
  storeRollout,
  subjectOfRollout,
  targetOfService,
  wavePolicyOf,
} from './records.ts';
import { updateAssignments } from './site-assignments.ts';

export function followRollouts(state: OrchestratorState, atMs: number, changes: Changes): void {
  const targets = new Map<string, RolloutTarget>();
  const add = (target: RolloutTarget) => targets.set(subjectOfRollout(target), target);
  for (const key of changes.changedServices) {
    const service = state.services.get(key);
    if (service?.owner === 'user') add(targetOfService(service));
  }
  for (const name of changes.removedServices) add({ kind: 'Service', name });
  for (const id of changes.changedResources) {
    const [kind, name = ''] = id.split('/');
    if (kind === APPLICATION_KIND && !isOfParent(name)) add({ kind, name });
  }
  const { bySubject } = state.part(RolloutTable);
  for (const [subject, target] of targets) {
    const before = bySubject.get(subject);
    const after = deriveRollout(state, target, before, atMs);
    if (!after) bySubject.delete(subject);
    else if (after !== before) storeRollout(state, after, changes);
  }
  updateAssignments(state, atMs, changes);
}

export function latestVersionOf(state: OrchestratorState, { kind, name }: RolloutTarget): number {
  if (kind === 'Application') return historyOf(state, name).at(-1)?.version ?? 0;
  return state.services.get(name)?.generation ?? 0;
}

function deriveRollout(
  state: OrchestratorState,
  target: RolloutTarget,
  before: RolloutRecord | undefined,
  atMs: number,
): RolloutRecord | undefined {
  const services = servicesOfRollout(state, target);
  if (services.length === 0) return undefined;
  const policy = services.map(currentSpecOf).find((one) => !isAbsent(one) && one.rollout)?.rollout;
  const changed = services.filter((one) => memberIn(before, one)?.generation !== one.generation);
  if (before && changed.length === 0) {
    // Without its waves, a running rollout would activate all held sites at once.
    const isAmended = before.policy && policy && !isEqual(before.policy, policy);
    return isAmended ? { ...before, policy, isApproved: undefined } : before;
  }
  const cause = before ? findCause(state, before, changed) : 'creation';
  const isContinued = before && cause === 'values' && isUnfinished(before, services);
  const members = services.map((service) => {
    const { generation, key } = service;
    const known = memberIn(before, service);
    if (!before) return { key, generation, previous: generation };
    if (isContinued) return { key, generation, previous: known?.previous ?? 0 };
    if (cause === 'rollback') return { key, generation, previous: known?.generation ?? 0 };
    return { key, generation, previous: findWorkingGeneration(before, service) };
  });
  if (isContinued) return { ...before, members };
  return {
    ...target,
    revision: before?.revision ?? 0,
    cause,
    startedAtMs: atMs,
    members,
    policy: cause === 'rollback' ? (policy ?? before?.policy) : policy,
    progress: { released: [], passed: 0 },
    pins: before?.pins ?? [],
    accepted: [],
    isUrgent: cause === 'rollback' || undefined,
  };
}

function memberIn(rollout: RolloutRecord | undefined, { key }: ServiceRecord) {
  return rollout?.members.find((one) => one.key === key);
}

function isUnfinished(rollout: RolloutRecord, services: readonly ServiceRecord[]): boolean {
  const { halt, isComplete } = rollout.progress;
  if (halt || rollout.isPaused || (wavePolicyOf(rollout) && !isComplete)) return true;
  return services.some((one) => !hasOnlyNewValues(one, findWorkingGeneration(rollout, one)));
}

/** One broken site can keep a first version from counting as working, so that counts regardless. */
function findWorkingGeneration(before: RolloutRecord, service: ServiceRecord): number {
  const { generation = 0, previous = 0 } = memberIn(before, service) ?? {};
  if (before.cause === 'rollback' && generation > 0) return generation;
  const worked = service.versions?.findLast(({ outcome }) => outcome === 'worked');
  return Math.max(worked?.generation ?? 0, previous);
}

function findCause(
  state: OrchestratorState,
  before: RolloutRecord,
  changed: readonly ServiceRecord[],
): RolloutRecord['cause'] {
  if (changed.every((one) => hasOnlyNewValues(one, memberIn(before, one)?.generation)))
    return 'values';
  const history = before.kind === 'Application' ? historyOf(state, before.name) : [];
  const latest = history.at(-1);
  const restored = history.find(({ version }) => version === latest?.sameAs);
  const isSafeReturn = (service: ServiceRecord) => {
    const { outcome, sameAs } = currentVersion(service) ?? {};
    const { previous = 0 } = memberIn(before, service) ?? {};
    const isPrevious = (one = 0) => one === previous && before.cause !== 'rollback';
    if (sameAs !== undefined) return outcome === 'worked' || isPrevious(sameAs);
    // The members of an application return through ordinary versions.
    const isRestored =
      isRemoved(service) || latest?.generations[service.key] === service.generation;
    if (!restored || !isRestored) return false;
    return restored.outcome === 'worked' || isPrevious(restored.generations[service.key]);
  };
  return changed.every(isSafeReturn) ? 'rollback' : 'update';
}

function hasOnlyNewValues(service: ServiceRecord, since = 0): boolean {
  const { generation, restartedAt = 0, sameReleaseSince = generation, specs } = service;
  if (since === generation) return true;
  const before = specs.get(since);
  if (!before || sameReleaseSince > since || restartedAt > since) return false;
  const isReturn = currentVersion(service)?.sameAs !== undefined;
  return !isReturn && differsOnlyInRows(before, currentSpecOf(service));
}
