/** The last check of a placement against the volumes at its child. */

import { hasState } from '../../core/model/spec/volume.ts';
import type { InstanceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { replacedInstances } from '../../services/rollouts/core/versions.ts';
import { whyClosed } from './closed-children.ts';
import { deletingVolume, hasVolumes, inheritsVolumes, ownerOf, volumePlaces } from './volumes.ts';

/**
 * Why the instance cannot have its volumes at the child now (state/exclusive-volumes,
 * topology/closed-before-release), or null if it can.
 */
export function findVolumeConflict(
  state: OrchestratorState,
  instance: InstanceRecord,
  { kind, name: child }: { readonly kind: 'node' | 'cluster'; readonly name: string },
): string | null {
  const spec = state.specOf(instance);
  const closed = whyClosed(state, instance.service, spec, child);
  if (closed !== null || !hasVolumes(state, instance)) return closed;
  const deleting = deletingVolume(state, ownerOf(state, instance), spec, child);
  if (deleting !== null) return `is deleting the volume ${deleting}`;
  const user = inheritsVolumes(state, instance, child)
    ? kind === 'node' && findOtherReplica(state, instance, child)
    : volumePlaces(state, instance).userAt(child, kind, spec);
  return user ? `still runs ${user}, which uses the same volumes` : null;
}

/**
 * Replicas with only the `VOLUME`s of their image can share a node. If an update declares a volume,
 * only one of their successors can have it there.
 */
function findOtherReplica(
  state: OrchestratorState,
  successor: InstanceRecord,
  node: string,
): string | undefined {
  const replaced = replacedInstances(state, successor);
  const declaresData = (one: InstanceRecord) => hasState(state.specOf(one));
  if (!declaresData(successor) || replaced.some(declaresData)) return undefined;
  const isRival = (one: InstanceRecord) =>
    one.service === successor.service && one.id !== successor.id && declaresData(one);
  return state.instancesOn(node).find(isRival)?.id;
}
