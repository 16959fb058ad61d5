/**
 * A release that needs less than its predecessor, for example no camera, also reaches nodes on
 * which the predecessor cannot run. Its rollback cannot finish there (ADR 0024).
 *
 * Invariant:
 *  - rollouts/skip-unsuitable-nodes: A node that cannot run the earlier version neither fails a
 *    rollback nor holds it up, and keeps its instance until it can run that version. Only
 *    `strategy: recreate` waits for such a node.
 */
import { fits } from '../../../core/capacity/vectors.ts';
import { isUndone } from '../../../core/model/rollouts/orders.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { NO } from '../../../core/placement/constraints.ts';
import { demandOf } from '../../../core/placement/requirement.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import {
  currentSpecOf,
  isOutdatedInstance,
  isRemoved,
  type StateContext,
  someMember,
  someSiblingOn,
} from '../../applications/core/members.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import { specForPlacement } from '../../values/core/child-specs.ts';
import { ordersOf } from '../../waves/core/orders.ts';
import { parentVersionOf } from './site-versions.ts';
import { currentVersion, isFallback } from './versions.ts';

export type SuitabilityContext = Pick<ViewContext, 'observations' | 'state'>;

/** Whether the node lacks a runtime, guard, device or total capacity that the spec needs. */
function isUnsuitable(
  { observations }: SuitabilityContext,
  { child, service }: InstanceRecord,
  spec: ServiceSpec,
): boolean {
  const name = child ?? '';
  const node = observations.children.get(name)?.summary?.groups[0];
  if (!node) return false;
  const { constraints, need } = demandOf({
    spec: specForPlacement(spec, ''),
    service,
    tieBreaker: '',
  });
  const lacksRuntime = constraints.some(
    ({ check, kind }) => kind === 'runtime' && check(node, { kind: 'node', name }) === NO,
  );
  return lacksRuntime || !fits(need, node.largest);
}

/**
 * Whether the instance belongs to a rollback that its node cannot carry out. The members of an
 * application switch together, so a staged or removed member also waits for the others on its node.
 */
export function awaitsSuitableNode(context: SuitabilityContext, instance: InstanceRecord): boolean {
  const { state } = context;
  const { child, isStaging, replaces } = instance;
  if (child === null) {
    const old = state.instances.get(replaces ?? '');
    return old !== undefined && cannotRollBack(context, old);
  }
  const service = state.services.get(instance.service);
  if (!service?.application || !(isStaging || isRemoved(service)) || !isNode(state, child))
    return false;
  return someSiblingOn(context, service, child, cannotRollBack);
}

/**
 * Whether the node suits only the version that was rolled back. A node that suits neither version
 * has lost a device or a runtime, and will need its capacity again after the repair.
 */
export function suitsOnlyUndoneVersion(context: SuitabilityContext, old: InstanceRecord): boolean {
  return cannotRollBack(context, old) && !isUnsuitable(context, old, context.state.specOf(old));
}

function cannotRollBack(context: SuitabilityContext, old: InstanceRecord): boolean {
  const { state } = context;
  const { child, id, leaving, place } = old;
  const service = state.services.get(old.service);
  if (!service || !child || !isNode(state, child) || leaving !== null) return false;
  if (isRemoved(service) || !isOutdatedInstance(state, old)) return false;
  // An instance that is free to move waits for capacity elsewhere, not for this node.
  const isTied = place !== undefined || isBoundToData(state, old);
  if (!isTied || state.successorOf(id)?.child || !isRolledBack(state, service, old)) return false;
  if (!isUnsuitable(context, old, currentSpecOf(service))) return false;
  // `recreate` promises that two versions never run at once, so it cannot skip a node.
  return !someMember(context, service, isRecreated);
}

function isRecreated(_: StateContext, service: ServiceRecord): boolean {
  return currentSpecOf(service).update.strategy === 'recreate';
}

/** Whether a rollback, here or further up the tree, has undone the version of the instance. */
function isRolledBack(
  state: OrchestratorState,
  service: ServiceRecord,
  { generation }: InstanceRecord,
): boolean {
  const current = currentVersion(service);
  if (current?.cause === 'rollback' || isFallback(current)) return true;
  const version = service.owner === 'user' ? generation : parentVersionOf(service, generation);
  return version !== null && isUndone(version, ordersOf(state, service));
}
