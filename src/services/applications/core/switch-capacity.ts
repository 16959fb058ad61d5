/**
 * The capacity of a node during an application's update. Members may trade capacity, so a new
 * instance is judged by what the node will run after the switch, not by what is free before it.
 *
 * Invariant:
 *  - applications/fit-as-a-whole: A member takes over the capacity of others only if the new
 *    versions of all members fit on the node together.
 */

import { must } from '../../../core/base/assert.ts';
import { release } from '../../../core/capacity/reserve.ts';
import {
  add,
  fits,
  largestOf,
  requirementOf,
  smallestOf,
  subtract,
  ZERO,
} from '../../../core/capacity/vectors.ts';
import type { ResourceVector, Summary } from '../../../core/model/messages/summary.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { type Candidate, hostPortsOf } from '../../../core/placement/requirement.ts';
import { predecessorOf } from '../../../core/quotas/namespace-use.ts';
import { occupantsOf, reservedBy } from '../../preemption/core/occupants.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { pathOfChild, specForPlacement } from '../../values/core/child-specs.ts';
import { isOutdatedInstance, ownSpecOf, siblingInstancesOn } from './members.ts';

/**
 * The candidate as `successor` will find it, once `old` and the outdated members of its application
 * have stopped. A cluster gives up only ports, because its summary does not show single nodes.
 */
export function vacate(
  state: OrchestratorState,
  candidate: Candidate,
  successor: InstanceRecord,
  old: InstanceRecord,
): Candidate {
  const { kind, name, summary } = candidate;
  const service = must(state.services.get(successor.service), 'a service');
  const own = old.service === service.key ? [old] : [];
  const siblings = siblingInstancesOn(state, service, name).filter(
    (one) => !one.isStaging && !one.displaces && isOutdatedInstance(state, one),
  );
  const usedHostPorts = new Set(candidate.usedHostPorts);
  for (const instance of [...own, ...siblings]) {
    const spec = specForPlacement(state.specOf(instance), pathOfChild(state, name));
    for (const port of hostPortsOf(spec)) usedHostPorts.delete(port);
  }
  if (kind === 'cluster') return { ...candidate, usedHostPorts };
  const vacated = release(summary, sumOf(state, [...own, ...siblings]));
  if (siblings.length === 0) return { ...candidate, usedHostPorts, summary: vacated };
  const others = reservedAfterSwitch(state, service, candidate, [successor, ...own]);
  // A member that does not grow always keeps its place.
  const most = largestOf(subtract(summary.total, others), sumOf(state, own));
  return { ...candidate, usedHostPorts, summary: limitFree(vacated, most) };
}

/**
 * Whether `old` can keep running on its node until its successor is ready, without taking capacity
 * that another member needs. Members get the spare capacity in the order of their names.
 */
export function canOverlap(plan: ServicePlan, old: InstanceRecord): boolean {
  const { observations, state } = plan.context;
  const name = old.child ?? '';
  const summary = observations.children.get(name)?.summary;
  if (!summary || state.children.get(name)?.record.kind !== 'node') return true;
  const { application = '' } = plan.service;
  const { after, overlapping } = state.cache.get(canOverlap, `${application} ${name}`, () => ({
    after: reservedAfterSwitch(state, plan.service, { name, summary }, []),
    overlapping: state
      .servicesOfApplication(application)
      .flatMap((member) => plan.plansOf(member))
      .flatMap(({ isStopFirst, kept }) => (isStopFirst ? [] : kept))
      .filter((one) => one.child === name && state.successorOf(one.id)?.startsBeside),
  }));
  const earlier = overlapping.filter(({ service }) => service < plan.service.key);
  return fits(add(after, sumOf(state, [old, ...earlier])), summary.total);
}

/** What the node reserves once the service's application has switched, apart from `without`. */
function reservedAfterSwitch(
  state: OrchestratorState,
  { application = '' }: ServiceRecord,
  { name, summary }: Pick<Candidate, 'name' | 'summary'>,
  without: readonly InstanceRecord[],
): ResourceVector {
  const isMember = ({ service }: InstanceRecord) =>
    state.services.get(service)?.application === application;
  const foreign = occupantsOf(state, name).filter(({ instances }) => !instances.some(isMember));
  // An instance and its successor count once, on the node of the successor if it has one.
  const willRunHere = (one: InstanceRecord) => {
    if (one.leaving !== null || without.includes(one) || predecessorOf(state, one)) return false;
    const child = state.successorOf(one.id)?.child ?? one.child;
    if (child !== null) return child === name;
    return one.isStaging === true && [OWN_NODES, name].includes(one.place ?? OWN_NODES);
  };
  return state
    .servicesOfApplication(application)
    .filter((member) => !isAbsent(ownSpecOf(state, member)))
    .flatMap((member) => {
      const need = needOnNode(ownSpecOf(state, member));
      return state.instancesOf(member.key).flatMap((one) => (willRunHere(one) ? need : []));
    })
    .reduce(add, reservedBy(foreign, summary));
}

export function needOnNode(spec: ServiceSpec): ResourceVector {
  return requirementOf(specForPlacement(spec, ''));
}

function sumOf(state: OrchestratorState, instances: readonly InstanceRecord[]): ResourceVector {
  return instances.map((one) => needOnNode(state.specOf(one))).reduce(add, ZERO);
}

function limitFree(node: Summary, most: ResourceVector): Summary {
  const groups = node.groups.map((group) => ({
    ...group,
    points: group.points.map(({ count, free }) => ({ free: smallestOf(free, most), count })),
  }));
  return { ...node, free: smallestOf(node.free, most), groups };
}
