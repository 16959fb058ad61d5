/**
 * Starts a rollout for each new version. This follows every log entry, because values, secrets,
 * restarts and failures create versions too.
 *
 * Invariant:
 *  - waves/no-shortcut-by-rollback: Waves and maintenance windows are skipped only if every member
 *    ends on a version that has worked, or on the one that the rollout was replacing.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, revisionsIn } from '../../../releases/core/history.ts';
import { currentSpecOf, isRemoved } from '../../applications/core/members.ts';
import { APPLICATION_KIND } from '../../applications/core/records.ts';
import { isOfParent } from '../../applications/core/site-history.ts';
import { withUnfinishedSwitch } from '../../maintenance/core/own-switches.ts';
import { currentVersion } from '../../rollouts/core/versions.ts';
import { changeAtChild, differsOnlyInRows } from '../../values/core/child-specs.ts';
import { clusterOfInstance } from './orders.ts';
import { nextOwnFallback } from './own-verdicts.ts';
import type { RolloutMember, RolloutRecord, RolloutTarget } from './records.ts';
import {
  RolloutTable,
  rolloutOf,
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
  const removed = new Set(changes.removedServices);
  for (const { kind, members, name } of removed.size > 0 ? bySubject.values() : [])
    if (members.some(({ key }) => removed.has(key))) add({ kind, name });
  for (const [subject, target] of targets) {
    const before = bySubject.get(subject);
    const derived = deriveRollout(state, target, before, atMs);
    const after = derived && withUnfinishedSwitch(state, before, derived);
    if (!after) bySubject.delete(subject);
    else if (after !== before) storeRollout(state, after, changes);
  }
  updateAssignments(state, atMs, changes);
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
    const amended = isAmended ? { ...before, policy, isApproved: undefined } : before;
    // A deleted member starts at generation 1 if it is added again, and would count as released.
    const members = services.flatMap((one) => memberIn(before, one) ?? []);
    return members.length < before.members.length ? { ...amended, members } : amended;
  }
  const cause = before ? findRolloutCause(state, before, changed) : 'creation';
  const earlierSpecOf = (one: ServiceRecord) =>
    one.specs.get(memberIn(before, one)?.generation ?? 0);
  const isOwnChanged = changed.some((one) => restartsSite(one, earlierSpecOf(one), OWN_NODES));
  if (before && cause === 'values' && isUnfinished(before, services)) {
    const members = services.map((one) => ({
      ...(memberIn(before, one) ?? { key: one.key, previous: 0 }),
      generation: one.generation,
    }));
    const isRestarting = changed.some((one) => restartsAnySite(state, one, earlierSpecOf(one)));
    const continued = { ...(isRestarting ? withNewValues(before) : before), members };
    return isOwnChanged ? withoutOwnFailure(continued) : continued;
  }
  const members = services.map((service): RolloutMember => {
    const { generation, key } = service;
    if (!before) return { key, generation, previous: generation };
    if (cause === 'rollback')
      return { key, generation, previous: generation, undone: findUndone(state, before, service) };
    const undone = cause === 'values' ? memberIn(before, service)?.undone : undefined;
    return { key, generation, previous: findWorkingGeneration(before, service), undone };
  });
  const { failure } = before?.ownVerdict ?? {};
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
    ownFallback:
      before && cause !== 'rollback' ? nextOwnFallback(state, before, members) : undefined,
    ownVerdict:
      failure && cause === 'values' && !isOwnChanged ? { failure, isEarlier: true } : undefined,
  };
}

function memberIn(rollout: RolloutRecord | undefined, { key }: ServiceRecord) {
  return rollout?.members.find((one) => one.key === key);
}

/** Call this if the values of the current generation have changed without a new version. */
export function followAmendedValues(
  state: OrchestratorState,
  service: ServiceRecord,
  earlier: ServiceSpec,
  changes: Changes,
): void {
  const rollout = rolloutOf(state, service);
  if (!rollout || currentVersion(service)?.outcome !== 'open') return;
  const retried = restartsSite(service, earlier, OWN_NODES) ? withoutOwnFailure(rollout) : rollout;
  if ((rollout.policy || rollout.isUrgent) && restartsAnySite(state, service, earlier))
    storeRollout(state, withNewValues(retried), changes);
  else if (retried !== rollout) storeRollout(state, retried, changes);
}

/** Like a site, the own nodes try a release again once their values have been corrected. */
function withoutOwnFailure(rollout: RolloutRecord): RolloutRecord {
  return rollout.ownVerdict?.failure ? { ...rollout, ownVerdict: undefined } : rollout;
}

/** New values inherit neither `--now`, nor the waves that earlier values may have passed empty. */
function withNewValues(rollout: RolloutRecord): RolloutRecord {
  const unhurried = { ...rollout, isUrgent: undefined };
  if (rollout.cause !== 'values' || !rollout.policy) return unhurried;
  return {
    ...unhurried,
    progress: { released: [], passed: 0 },
    accepted: [],
    isApproved: undefined,
  };
}

function restartsAnySite(state: OrchestratorState, service: ServiceRecord, earlier?: ServiceSpec) {
  return state
    .instancesOf(service.key)
    .some((one) => restartsSite(service, earlier, clusterOfInstance(state, one)));
}

function restartsSite(service: ServiceRecord, earlier: ServiceSpec | undefined, path: string) {
  return !earlier || changeAtChild(earlier, currentSpecOf(service), path) === 'instances';
}

/** Whether the rollout can still hold sites on their previous version. */
export function isUnfinished(rollout: RolloutRecord, services: readonly ServiceRecord[]): boolean {
  const { halt, isComplete } = rollout.progress;
  if (halt || rollout.isPaused || (wavePolicyOf(rollout) && !isComplete)) return true;
  return services.some((one) => !hasOnlyNewValues(one, findWorkingGeneration(rollout, one)));
}

/** One broken site can keep a first version from counting as working, so that counts regardless. */
function findWorkingGeneration(before: RolloutRecord, service: ServiceRecord): number {
  const { previous = 0 } = memberIn(before, service) ?? {};
  const worked = service.versions?.findLast(({ outcome }) => outcome === 'worked');
  return Math.max(worked?.generation ?? 0, previous);
}

function findRolloutCause(
  state: OrchestratorState,
  before: RolloutRecord,
  changed: readonly ServiceRecord[],
): RolloutRecord['cause'] {
  if (changed.every((one) => hasOnlyNewValues(one, memberIn(before, one)?.generation)))
    return 'values';
  const isSafe = (one: ServiceRecord) =>
    findRestoredGeneration(state, before, one) !== undefined ||
    (!changed.includes(one) && hasOnlyNewValues(one, findWorkingGeneration(before, one)));
  return servicesOfRollout(state, before).every(isSafe) ? 'rollback' : 'update';
}

/** The working generation to which the service has returned, if any. 0 stands for its absence. */
function findRestoredGeneration(
  state: OrchestratorState,
  before: RolloutRecord,
  service: ServiceRecord,
): number | undefined {
  const { previous = 0 } = memberIn(before, service) ?? {};
  const { outcome, sameAs } = currentVersion(service) ?? {};
  if (sameAs !== undefined) return outcome === 'worked' || sameAs === previous ? sameAs : undefined;
  // The members of an application, and old releases, return through ordinary versions.
  const history = entriesOf(state, subjectOfRollout(before));
  const latest = history.at(-1);
  const earlier = revisionsIn(history.slice(0, -1)).filter(
    ({ version }) => version === latest?.sameAs,
  );
  const restored = earlier.findLast(({ outcome }) => outcome === 'worked') ?? earlier.at(-1);
  const isRestored = isRemoved(service) || latest?.generations[service.key] === service.generation;
  if (!restored || !isRestored) return undefined;
  const generation = restored.generations[service.key] ?? 0;
  return restored.outcome === 'worked' || generation === previous ? generation : undefined;
}

function findUndone(state: OrchestratorState, before: RolloutRecord, service: ServiceRecord) {
  const { generation: last = 0, undone } = memberIn(before, service) ?? {};
  if (last === service.generation) return undone;
  // A site that has already deleted a removed member serves generation 0.
  if (last === 0 || isAbsent(service.specs.get(last))) return { first: 0, last };
  return { first: Math.min(last, (findRestoredGeneration(state, before, service) ?? 0) + 1), last };
}

function hasOnlyNewValues(service: ServiceRecord, since = 0): boolean {
  const { generation, restartedAt = 0, sameReleaseSince = generation, specs } = service;
  if (since === generation) return true;
  const before = specs.get(since);
  if (!before || sameReleaseSince > since || restartedAt > since) return false;
  const isReturn = currentVersion(service)?.sameAs !== undefined;
  return !isReturn && differsOnlyInRows(before, currentSpecOf(service));
}
