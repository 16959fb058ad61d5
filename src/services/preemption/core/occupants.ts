/**
 * Which instances of a node may be preempted, and what that would free.
 *
 * Invariants:
 *  - preemption/lower-priority-only: A victim has a strictly lower priority than the instance that
 *    displaces it, so two services never preempt each other.
 *  - preemption/never-data: An instance that is bound to data on its node is never a victim.
 *    This file knows the log, so the leader also checks the nodes' reports with `hasData`.
 *  - preemption/whole-applications: The members of an application that have to share a node are
 *    preempted together or not at all.
 *  - preemption/spare-dependencies: An instance displaces no service that it uses or depends on,
 *    and no member of its own application.
 */
import { must } from '../../../core/base/assert.ts';
import { fullName, namespaceOf } from '../../../core/base/namespaces.ts';
import { mergeLevels } from '../../../core/capacity/reclaimable.ts';
import { add, requirementOf, subtract, ZERO } from '../../../core/capacity/vectors.ts';
import { hasFullDisk } from '../../../core/model/conditions.ts';
import type { ResourceVector, Summary } from '../../../core/model/messages/summary.ts';
import { startDependenciesOf } from '../../../core/model/spec/lifecycle.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { hostPortsOf } from '../../../core/placement/requirement.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { isColocated } from '../../applications/core/members.ts';
import { specForPlacement } from '../../values/core/child-specs.ts';

/** Instances on one node that can only be preempted together. */
export interface Occupant {
  readonly instances: readonly InstanceRecord[];
  readonly reserved: ResourceVector;
  readonly hostPorts: readonly string[];
  /** The highest priority of the instances, or infinite if they can never be preempted. */
  readonly priority: number;
}

/** The priority of an instance that is already stopping, which is below that of any service. */
const STOPPING = -1;

/** The instance's spec on one of this orchestrator's own nodes. */
function specOnNode(state: OrchestratorState, instance: InstanceRecord): ServiceSpec {
  return specForPlacement(state.specOf(instance), '');
}

export function priorityOf(state: OrchestratorState, instance: InstanceRecord): number {
  return specOnNode(state, instance).priority ?? 0;
}

/** An instance that waits for its last user keeps running for an unknown time. */
export function isStaying({ leaving }: InstanceRecord): boolean {
  return leaving === null || leaving === 'idle';
}

/** Groups the instances of a node. `without` is an instance that counts as gone. */
export function occupantsOf(state: OrchestratorState, node: string, without?: string): Occupant[] {
  const all = state.instancesOn(node).filter(({ id }) => id !== without);
  const staying = new Set(all.filter(isStaying).map(({ id }) => id));
  const groups = new Map<string, InstanceRecord[]>();
  for (const instance of all) {
    const key = groupKeyOf(state, instance, staying);
    if (!groups.get(key)?.push(instance)) groups.set(key, [instance]);
  }
  return [...groups.values()].map((instances) => ({
    instances,
    reserved: instances.map((one) => reservationOf(state, one, instances)).reduce(add),
    hostPorts: instances.flatMap((one) => hostPortsOf(specOnNode(state, one))),
    priority: Math.max(...instances.map((one) => resistanceOf(state, one))),
  }));
}

function groupKeyOf(
  state: OrchestratorState,
  instance: InstanceRecord,
  staying: ReadonlySet<string>,
): string {
  const { id, isStaging, replaces, service } = instance;
  if (!staying.has(id)) return id;
  if (isColocated(state.specOf(instance)))
    return `application/${state.services.get(service)?.application}`;
  return isStaging && replaces !== null && staying.has(replaces) ? replaces : id;
}

/** A staged successor shares the reservation of its predecessor, as on the node. */
function reservationOf(
  state: OrchestratorState,
  instance: InstanceRecord,
  together: readonly InstanceRecord[],
): ResourceVector {
  const need = requirementOf(specOnNode(state, instance));
  const old = instance.isStaging && together.find(({ id }) => id === instance.replaces);
  return old ? subtract(need, requirementOf(specOnNode(state, old))) : need;
}

function resistanceOf(state: OrchestratorState, instance: InstanceRecord): number {
  if (!isStaying(instance)) return STOPPING;
  // During a live migration, either instance may hold the only copy of the guest's memory.
  const isMigrating = instance.move?.live !== undefined || instance.migration !== undefined;
  if (isMigrating || isBoundToData(state, instance)) return Number.POSITIVE_INFINITY;
  return priorityOf(state, instance);
}

/** Whether the occupant may be preempted for an instance of the service with this spec. */
export function mayPreempt(
  state: OrchestratorState,
  { service, spec }: { readonly service: string; readonly spec: ServiceSpec },
  { instances, priority }: Occupant,
): boolean {
  if (priority >= (spec.priority ?? 0)) return false;
  const urgent = must(state.services.get(service), `service ${service}`);
  const namespace = namespaceOf(urgent.service);
  const needed = [
    ...spec.uses.map((use) => use.service),
    ...startDependenciesOf(spec).map((dependency) => fullName(dependency.service, namespace)),
  ];
  const isNeeded = (one: InstanceRecord) => {
    const other = must(state.services.get(one.service), `service ${one.service}`);
    const isSibling = urgent.application !== undefined && other.application === urgent.application;
    return other === urgent || isSibling || needed.includes(other.service);
  };
  return !instances.filter(isStaying).some(isNeeded);
}

/** The resources that these occupants and the node's tasks reserve. */
export function reservedBy(occupants: readonly Occupant[], node: Summary): ResourceVector {
  return occupants.reduce((sum, { reserved }) => add(sum, reserved), node.taskRoom ?? ZERO);
}

/** Adds to the summary of a node what preemption could free there. */
export function withReclaimable(state: OrchestratorState, node: string, summary: Summary): Summary {
  const occupants = hasFullDisk(summary) ? [] : occupantsOf(state, node);
  const priorities = new Set(occupants.map(({ priority }) => Math.max(0, priority)));
  const levels = [...priorities].filter(Number.isFinite).map((priority) => {
    const staying = occupants.filter((one) => one.priority > priority);
    return { priority, free: subtract(summary.total, reservedBy(staying, summary)) };
  });
  if (levels.length === 0) return summary;
  const reclaimable = mergeLevels(levels);
  return { ...summary, groups: summary.groups.map((group) => ({ ...group, reclaimable })) };
}
