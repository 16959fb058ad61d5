/** The last check of a placement against the volumes at its child. */
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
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
  if (inheritsVolumes(state, instance, child)) return null;
  const user = volumePlaces(state, instance).userAt(child, kind, spec);
  return user && `still runs ${user}, which uses the same volumes`;
}
