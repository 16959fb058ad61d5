/** Which instances `tendril rebalance` may move, and why the others stay (ADR 0035). */

import { must } from '../../../core/base/assert.ts';
import { ok, type Result } from '../../../core/base/result.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { describeStateKind } from '../../../core/model/spec/volume.ts';
import type { RebalancePlan, RebalanceRequest } from '../../../core/model/views/rebalance.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { MovableInstances, RebalanceInput } from '../../../core/placement/rebalance.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { isColocated, siblingsOf } from '../../applications/core/members.ts';
import { currentVersion } from '../../rollouts/core/versions.ts';
import { describeService } from './module-placer.ts';
import type { Placer } from './placer.ts';

export type RebalanceSurvey = Result<
  RebalanceInput & Pick<RebalancePlan, 'skipped'>,
  RequestRefusal
>;

export function surveyForRebalance(
  context: OrchestratorContext,
  placer: Placer,
  { maxMoves, service: wanted }: RebalanceRequest,
  nowMs: number,
): RebalanceSurvey {
  const { state } = context;
  const services = [...state.services.values()].filter(
    ({ deleting, key, service }) =>
      !deleting && (wanted === undefined || key === wanted || service === wanted),
  );
  if (wanted !== undefined && services.length === 0)
    return refuseRequest('not_found', `service ${wanted}`);
  // A moving instance reserves capacity on two children, so a plan would move other instances
  // needlessly.
  const moving = [...state.instances.values()].find(
    (one) => isPresent(context, one) && (one.move !== null || one.leaving === 'migrating'),
  );
  if (moving)
    return refuseRequest('conflict', `instance ${moving.id} is still moving; try again afterwards`);
  const candidates = placer.candidatesAt(nowMs);
  const movable: MovableInstances[] = [];
  const skipped: RebalancePlan['skipped'] = [];
  for (const service of services) {
    const reason = reasonToStay(context, placer, service);
    if (reason === null) movable.push(movableInstancesOf(context, placer, service));
    else skipped.push({ service: service.service, reason });
  }
  return ok({ candidates, movable, skipped, maxMoves, hasModule: placer.module !== null });
}

/** Returns why a service's instances cannot move, or null if they can. */
function reasonToStay(
  context: OrchestratorContext,
  placer: Placer,
  service: ServiceRecord,
): string | null {
  const isSettled = (instance: InstanceRecord) =>
    instance.leaving === null && context.observations.isReady(instance);
  const instances = presentInstances(context, service);
  const reason = reasonOfSpec(specOf(service));
  if (reason !== null) return reason;
  if (isColocated(specOf(service)) && siblingsOf(context.state, service).length > 0)
    return 'has to stay with its application';
  if (placer.isBoundByNear(service)) return 'has to stay near another service';
  if (instances.some((one) => isBoundToData(context.state, one)))
    return `has ${describeStateKind(specOf(service))}`;
  if (instances.some(({ generation }) => generation !== service.generation))
    return 'is being updated';
  if (instances.length !== service.replicas || !instances.every(isSettled))
    return 'has instances that are not ready';
  if (currentVersion(service)?.outcome === 'open') return 'has a version that is not yet stable';
  return null;
}

function reasonOfSpec({ replicas, selfOrganising, update }: ServiceSpec): string | null {
  if (typeof replicas === 'string') return `runs once ${replicas.replace('-', ' ')}`;
  if (selfOrganising) return 'follows its users';
  // A migration runs the old and the new instance at the same time.
  const isExclusive = update.order === 'stop-first' || update.strategy === 'recreate';
  return isExclusive ? 'stops an old instance before it starts a new one' : null;
}

function movableInstancesOf(
  context: OrchestratorContext,
  placer: Placer,
  service: ServiceRecord,
): MovableInstances {
  const demanded = placer.demandOf(service.key, specOf(service));
  const { demand, policy } = demanded;
  const instances = presentInstances(context, service).map(({ id, child }) => ({
    id,
    child: must(child, id),
  }));
  return { service: describeService(service, demanded), demand, policy, instances };
}

function presentInstances(context: OrchestratorContext, { key }: ServiceRecord): InstanceRecord[] {
  return context.state.instancesOf(key).filter((instance) => isPresent(context, instance));
}

/**
 * Whether rebalancing should take the instance into account. Lost instances, and stopping ones on a
 * disconnected child, are ignored because their records remain until the child returns.
 */
function isPresent(
  { observations }: OrchestratorContext,
  { child, leaving, lost }: InstanceRecord,
): boolean {
  return !lost && (leaving === null || observations.hasSession(child ?? ''));
}

function specOf({ generation, specs }: ServiceRecord): ServiceSpec {
  return must(specs.get(generation), 'present spec');
}
