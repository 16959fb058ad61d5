/**
 * A container with `health.engine` need not listen on every port that it declares, and may have no
 * check at all. Its node therefore reports which ports it opens, and the version keeps that list.
 *
 * Invariant:
 *  - trial-ports/stay-open: On trial, a container without a check is ready only while the ports are
 *    open that it still declares and that were open under the last version that worked.
 */

import { portKeyOf } from '../../../core/model/spec/health.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';
import { specOf, versionOf } from './versions.ts';

/** Stores the ports that nodes have seen open, because reports do not survive a power cut. */
export function recordOpenPorts({ context, decisions, kept, service }: ServicePlan): void {
  for (const instance of kept) {
    const ports = context.observations.reportOf(instance)?.openPorts;
    const version = ports && versionOf(service, instance.generation);
    if (!ports || !version || !isNode(context.state, instance.child)) continue;
    if (
      declaredAmong(context.state, instance, ports).some((one) => !version.openPorts?.includes(one))
    )
      decisions.push({ do: 'addOpenPorts', instance: instance.id, ports });
  }
}

export function addOpenPorts(
  state: OrchestratorState,
  { instance: id, ports }: Extract<Decision, { do: 'addOpenPorts' }>,
  changes: Changes,
): void {
  const instance = state.instances.get(id);
  const service = instance && state.services.get(instance.service);
  const version = instance && service && versionOf(service, instance.generation);
  if (!instance || !service || !version) return;
  version.openPorts = declaredAmong(state, instance, [...ports, ...(version.openPorts ?? [])]);
  // The next version may have been assigned already.
  for (const one of state.instancesOf(service.key))
    if (one.generation > instance.generation && isNode(state, one.child))
      reviseAssignment(state, one, changes);
  changes.changedServices.add(service.key);
}

/** The ports that the instance must open in order to pass its trial (trial-ports/stay-open). */
export function requiredPortsOf(
  state: OrchestratorState,
  service: ServiceRecord,
  instance: InstanceRecord,
): string[] | undefined {
  const spec = state.specOf(instance);
  if (!spec.health.engine || versionOf(service, instance.generation)?.outcome !== 'open')
    return undefined;
  const worked = service.versions?.filter(({ outcome }) => outcome === 'worked') ?? [];
  const runsOf = (program: typeof spec) =>
    worked.filter((one) => isSameProgram(specOf(service, one), program));
  // A program that has worked here before is not measured against a later one.
  const reference = runsOf(spec).at(-1) ?? worked.at(-1);
  if (!reference) return undefined;
  // A rollback counts as working before its program has opened any port.
  const known = runsOf(specOf(service, reference)).flatMap((one) => one.openPorts ?? []);
  const required = declaredAmong(state, instance, known);
  return required.length > 0 ? required : undefined;
}

/** Tells the nodes that the versions which have just worked require no ports any more. */
export function endPortTrials(
  state: OrchestratorState,
  decision: Extract<Decision, { do: 'completeVersion' }>,
  changes: Changes,
): void {
  for (const { service: key } of [decision, ...(decision.siblings ?? [])]) {
    if (!state.services.get(key)?.versions?.some(({ openPorts }) => openPorts)) continue;
    for (const instance of state.instancesOf(key))
      if (isNode(state, instance.child)) reviseAssignment(state, instance, changes);
  }
}

function declaredAmong(
  state: OrchestratorState,
  instance: InstanceRecord,
  keys: readonly string[],
): string[] {
  const tcp = state.specOf(instance).ports.filter(({ protocol }) => protocol === 'tcp');
  return [...new Set(tcp.map(portKeyOf))].filter((key) => keys.includes(key));
}
