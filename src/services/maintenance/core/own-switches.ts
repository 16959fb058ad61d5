/**
 * A site's switch becomes pending when its parent assigns another version. The root's own nodes
 * have no parent, so theirs follows from the rollout.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { isUndone } from '../../../core/model/rollouts/orders.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findHistory } from '../../../releases/core/history.ts';
import { currentSpecOf, isColocated, ownSpecOf } from '../../applications/core/members.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import {
  isOnOwnNodes,
  ownFallbackOf,
  ownGenerationOf,
  ownPinOf,
} from '../../waves/core/own-release.ts';
import type { RolloutRecord } from '../../waves/core/records.ts';
import { RolloutTable, servicesOfRollout, subjectOfRollout } from '../../waves/core/records.ts';
import { findHold } from './holds.ts';
import { rootScheduleOf } from './schedules.ts';
import { isPending, ownInstancesOf } from './switches.ts';

/** Call this after each change of the rollout. */
export function followOwnSwitch(state: OrchestratorState, rollout: RolloutRecord): void {
  const members = servicesOfRollout(state, rollout);
  if (!rootScheduleOf(state) && !members.some(isPending)) return;
  const wantedOf = (one: ServiceRecord) => ownGenerationOf(state, one) ?? one.generation;
  const ownWanted = members.map(wantedOf);
  // A switch that has begun must not become pending again (maintenance/switch-together).
  if (isEqual(ownWanted, rollout.ownWanted)) return;
  state.part(RolloutTable).bySubject.set(subjectOfRollout(rollout), { ...rollout, ownWanted });
  const serving = new Map(members.map((one) => [one.key, findServing(state, one)]));
  const mayWait = [...serving.values()].some(Boolean) && !isReturn(state, rollout, serving);
  for (const member of members) {
    const from = serving.get(member.key) ?? 0;
    const isChanging = from === 0 ? isArrivingHere(state, member) : from !== wantedOf(member);
    member.pendingSwitch = mayWait && isChanging ? { from } : undefined;
  }
}

/** The generation that the own nodes have started last or are committed to start, or 0. */
function findServing(state: OrchestratorState, service: ServiceRecord): number {
  const started = ownInstancesOf(state, service).findLast(
    (one) => !one.isStaging || hasTakenOver(state, one),
  );
  return service.pendingSwitch?.from ?? started?.generation ?? 0;
}

function isArrivingHere(state: OrchestratorState, service: ServiceRecord): boolean {
  const spec = ownSpecOf(state, service);
  return !!service.isArriving && !isAbsent(spec) && (isForEachPlace(spec) || isColocated(spec));
}

/** Whether the own nodes leave a failed or undone release, or finish a switch. Neither waits. */
function isReturn(
  state: OrchestratorState,
  rollout: RolloutRecord,
  serving: ReadonlyMap<string, number>,
): boolean {
  const pin = ownPinOf(state, rollout);
  if (pin) return pin.version < (findHistory(state, subjectOfRollout(rollout))?.active ?? 0);
  if (rollout.ownFinishing || rollout.ownVerdict?.failure !== undefined) return true;
  return rollout.members.some(({ key, undone }) => isUndone(serving.get(key) ?? 0, { undone }));
}

/**
 * Returns the rollout with the switch that the own nodes are in the middle of, if its own version
 * may have to wait (site/finish-first).
 */
export function withUnfinishedSwitch(
  state: OrchestratorState,
  before: RolloutRecord | undefined,
  rollout: RolloutRecord,
): RolloutRecord {
  const isNew = before !== undefined && before.members !== rollout.members;
  const mayWait =
    isNew && rollout.cause !== 'rollback' && (rollout.policy || rootScheduleOf(state));
  if (!mayWait && !rollout.ownFinishing) return rollout;
  const members = servicesOfRollout(state, rollout);
  const own = members
    .flatMap(({ key }) => state.instancesOf(key))
    .filter((one) => isOnOwnNodes(state, one));
  const staged = own.filter(({ isStaging, leaving }) => isStaging && leaving === null);
  if (staged.length === 0)
    return rollout.ownFinishing ? { ...rollout, ownFinishing: undefined } : rollout;
  const hasBegun =
    own.some(({ leaving }) => leaving === 'updating') ||
    staged.some((one) => hasTakenOver(state, one));
  if (!mayWait || !hasBegun || !members.map(currentSpecOf).every(isForEachPlace)) return rollout;
  const wanted = before.ownVerdict?.failure ? ownFallbackOf(before) : before.members;
  return { ...rollout, ownFinishing: before.ownFinishing ?? wanted };
}

function hasTakenOver(state: OrchestratorState, { replaces }: InstanceRecord): boolean {
  return replaces !== null && state.instances.get(replaces)?.leaving !== null;
}

/** Whether the trial has to wait for the root's own nodes, as it would for a site's window. */
export function awaitsOwnSwitch({ context, group, service }: ServicePlan): boolean {
  if (group.places !== 'sites' || !service.pendingSwitch) return false;
  if (ownGenerationOf(context.state, service) !== undefined) return false;
  if (findHold(context, service)?.cause === 'clock') return false;
  const own = ownInstancesOf(context.state, service);
  return own.some((one) => !one.lost && canProgress(context, one, false));
}
