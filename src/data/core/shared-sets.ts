/**
 * The volume sets of shared volumes (ADR 0072). Each has one volume, because the services of one
 * owner may use different volumes on different children. A cluster has a set for each replica of
 * the service with the most replicas there.
 *
 * Throughout, `service` is a name as `volumeOwner` returns it.
 */
import { limits } from '../../core/base/limits/limits.ts';
import { ownerOfVolume, type VolumeReference } from '../../core/model/spec/volume.ts';
import type { ServiceRecord, VolumeSet } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';

/** The sets that contain a volume of the service, shared or not, least recently used first. */
export function setsWith(
  state: OrchestratorState,
  service: string,
  volume: VolumeReference,
): readonly VolumeSet[] {
  const sets = state.volumes.of(ownerOfVolume(service, volume));
  return sets.filter(({ names }) => names.includes(volume.name));
}

export function sharedSetsAt(
  state: OrchestratorState,
  service: string,
  volume: VolumeReference,
  child: string | null,
): readonly VolumeSet[] {
  const sets = state.volumes.at(ownerOfVolume(service, volume), child);
  return sets.filter(({ names, users }) => users && names.includes(volume.name));
}

interface SharedClaim {
  readonly service: string;
  readonly volume: VolumeReference;
  readonly child: string;
  /** How many instances the service has at the child. */
  readonly copies: number;
  readonly atMs: number;
}

/** Records that the service uses a shared volume at the child. */
export function claimSharedVolume(
  state: OrchestratorState,
  { atMs, child, copies, service, volume }: SharedClaim,
): void {
  const [owner, { name }] = [ownerOfVolume(service, volume), volume];
  const added = { owner, child, names: [name], users: [] };
  // Split the volume off a set that a child has reported, or that a service of this name has used.
  for (const set of state.volumes.privateAt(owner, child)) {
    if (!set.names.includes(name)) continue;
    const { createdAtMs, isUsed } = set;
    const deleting = set.deleting?.includes(name) ? [name] : undefined;
    state.volumes.put({ ...added, createdAtMs, isUsed, deleting });
    dropFromSet(state, set, name);
  }
  if (sharedSetsAt(state, service, volume, child).length < Math.max(copies, 1))
    state.volumes.put({ ...added, createdAtMs: atMs, isUsed: false });
  for (const set of sharedSetsAt(state, service, volume, child)) {
    const others = (set.users ?? []).filter((user) => user.service !== service);
    set.users = [{ service }, ...others].slice(0, limits.volumeUsers);
  }
}

/** Removes a volume from a set, and the set if that was its last volume. */
export function dropFromSet(state: OrchestratorState, set: VolumeSet, name: string): void {
  set.names = set.names.filter((one) => one !== name);
  set.deleting &&= set.deleting.filter((one) => one !== name);
  set.leftBy &&= set.leftBy.filter((one) => one.name !== name);
  if (set.names.length === 0) state.volumes.remove(set);
}

/** The records that keep the stop of a service after its removal (stops/local-stop-holds). */
export function stopKeepersOf(
  state: OrchestratorState,
  service: string,
  { specs }: Pick<ServiceRecord, 'specs'>,
): readonly Pick<VolumeSet, 'stop'>[] {
  const shared = [...specs.values()]
    .flatMap(({ volumes }) => volumes.flatMap((volume) => setsWith(state, service, volume)))
    .flatMap(({ users = [] }) => users.filter((user) => user.service === service));
  return [...state.volumes.privateOf(service), ...shared];
}
