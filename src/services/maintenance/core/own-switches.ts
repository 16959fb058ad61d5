/**
 * A site's switch becomes pending when its parent assigns another version. The root's own nodes
 * have no parent, so theirs follows from the rollout.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { isUndone } from '../../../core/model/rollouts/orders.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findHistory } from '../../../releases/core/history.ts';
import { isColocated, ownSpecOf } from '../../applications/core/members.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import { ownGenerationOf, ownPinOf } from '../../waves/core/own-release.ts';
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
    ({ isStaging, replaces }) =>
      !isStaging || (replaces !== null && state.instances.get(replaces)?.leaving !== null),
  );
  return service.pendingSwitch?.from ?? started?.generation ?? 0;
}

function isArrivingHere(state: OrchestratorState, service: ServiceRecord): boolean {
  const spec = ownSpecOf(state, service);
  return !!service.isArriving && !isAbsent(spec) && (isForEachPlace(spec) || isColocated(spec));
}

/** Whether the own nodes leave a release that has failed or was rolled back, which never waits. */
function isReturn(
  state: OrchestratorState,
  rollout: RolloutRecord,
  serving: ReadonlyMap<string, number>,
): boolean {
  const pin = ownPinOf(state, rollout);
  if (pin) return pin.version < (findHistory(state, subjectOfRollout(rollout))?.active ?? 0);
  if (rollout.ownVerdict?.failure !== undefined) return true;
  return rollout.members.some(({ key, undone }) => isUndone(serving.get(key) ?? 0, { undone }));
}

/** Whether the trial has to wait for the root's own nodes, as it would for a site's window. */
export function awaitsOwnSwitch({ context, group, service }: ServicePlan): boolean {
  if (group.places !== 'sites' || !service.pendingSwitch) return false;
  if (ownGenerationOf(context.state, service) !== undefined) return false;
  if (findHold(context, service)?.cause === 'clock') return false;
  const own = ownInstancesOf(context.state, service);
  return own.some((one) => !one.lost && canProgress(context, one, false));
}
