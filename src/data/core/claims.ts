/**
 * Binds instances to the records of their data. A copy stays at its child when its instance ends,
 * and the service's next instance is placed there.
 *
 *  - volumes/copies-keep-their-order: A service that shrinks keeps the copies with the lowest
 *    replica numbers, and one that grows gets the lowest free ones. The copy of a service's only
 *    instance is the first.
 */
import { limits } from '../../core/base/limits/limits.ts';
import { writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import { fullVolumeName, HOST_FOLDERS, isShared } from '../../core/model/spec/volume.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { listDataMounts } from './application-data.ts';
import { compareCopies, type DataRecord, hasId, keyOfData, ownerInName } from './data-table.ts';
import {
  hasVolumes,
  inheritsVolumes,
  instancesOfOwner,
  instancesUsing,
  ownerOf,
  usedVolumesOf,
} from './volumes.ts';

const FOLDERS_MAX = limits.mounts * limits.variants;

/** A volume or a host folder that a spec needs. */
interface DataClaim extends Pick<DataRecord, 'folders' | 'isDisposable' | 'name'> {
  readonly isShared: boolean;
}

function claimsOf(state: OrchestratorState, instance: InstanceRecord): DataClaim[] {
  const [service, spec] = [ownerOf(state, instance), state.specOf(instance)];
  const caches = listDataMounts(service, spec).flatMap((one) =>
    one.isDisposable ? keyOfData(one) : [],
  );
  const claims = usedVolumesOf(state, instance.service, spec).flatMap((volume) => {
    const claim = { name: fullVolumeName(service, volume), isShared: isShared(volume) };
    if (volume.name !== HOST_FOLDERS) return claim;
    return writableFoldersOf(spec).map((path) => ({ ...claim, folders: [path] }));
  });
  return [...new Map(claims.map((one) => [keyOfData(one), one]))].map(([key, one]) =>
    caches.includes(key) ? { ...one, isDisposable: true } : one,
  );
}

function copiesAt(state: OrchestratorState, claim: DataClaim, child: string | null): DataRecord[] {
  return state.volumes
    .at(ownerInName(claim.name), child)
    .filter((record) => keyOfData(record) === keyOfData(claim))
    .sort(compareCopies);
}

/** The records at the instance's child of the data that it needs. */
export function recordsOf(state: OrchestratorState, instance: InstanceRecord): DataRecord[] {
  return claimsOf(state, instance).flatMap((claim) => copiesAt(state, claim, instance.child));
}

/** Records the data of an instance that was assigned to its child. The child creates new data. */
export function claimVolumes(
  state: OrchestratorState,
  instance: InstanceRecord,
  atMs: number,
): void {
  const { child } = instance;
  const claims = child === null || instance.awaitsData ? [] : claimsOf(state, instance);
  if (child === null || claims.length === 0) return;
  const service = ownerOf(state, instance);
  const copies = instancesOfOwner(state, instance).filter((one) => one.child === child).length;
  for (const claim of claims) {
    const { isShared, ...data } = claim;
    const owner = ownerInName(claim.name);
    const taken = copiesAt(state, claim, child).map(({ replica }) => replica);
    while (taken.length < Math.max(copies, 1)) {
      const replica = chooseReplica(state, owner, child, taken);
      const fresh = { state: 'planned', binding: 'used', createdAtMs: atMs } as const;
      state.volumes.add({ ...data, ...fresh, owner, child, replica });
      taken.push(replica);
    }
    for (const record of copiesAt(state, claim, child)) {
      // A volume that was shared once stays so, even if the spec has no `owner` any more.
      const others = record.users?.filter((user) => user.service !== service);
      const users =
        isShared || others ? [{ service }, ...(others ?? [])].slice(0, limits.volumeUsers) : others;
      state.volumes.update(record, { binding: 'used', isAbandoned: undefined, users });
    }
  }
  // The image may use any other volume of the service for a `VOLUME`.
  const own = state.volumes.at(service, child).filter(({ users }) => !users);
  for (const record of own)
    if (!record.folders && record.binding !== 'used')
      state.volumes.update(record, { binding: 'used' });
  // Earlier host folders are kept because a rollback needs them.
  for (const record of own.filter(({ folders }) => folders).slice(0, -FOLDERS_MAX))
    state.volumes.remove(record);
}

/** New data joins a copy at its child that is not `taken`, or else comes after all copies. */
export function chooseReplica(
  state: OrchestratorState,
  owner: string,
  child: string,
  taken: readonly number[],
): number {
  const here = state.volumes.at(owner, child).filter(({ replica }) => !taken.includes(replica));
  return (
    here.sort(compareCopies)[0]?.replica ??
    1 + state.volumes.of(owner).reduce((highest, { replica }) => Math.max(highest, replica), 0)
  );
}

/** The number of the instance's copy, or Infinity if it has none. */
export function replicaOf(state: OrchestratorState, instance: InstanceRecord): number {
  return Math.min(...recordsOf(state, instance).map(({ replica }) => replica));
}

/** Records that an instance releases its data. `isRefused`: its child has refused the instance. */
export function leaveVolumes(
  state: OrchestratorState,
  instance: InstanceRecord,
  isRefused: boolean,
): void {
  const { child, id } = instance;
  if (child === null || !hasVolumes(state, instance) || inheritsVolumes(state, instance)) return;
  const hasNeverRun = isRefused || (instance.isStaging && state.assignmentOf(instance)?.isStaging);
  // A successor that is staging on the same child takes the data over.
  if (hasNeverRun && state.successorOf(id)?.child !== child)
    for (const claim of claimsOf(state, instance)) {
      const last = copiesAt(state, claim, child).at(-1);
      const isNeeded = last?.users && instancesUsing(state, last.name, child).length > 1;
      if (last?.state === 'planned' && !isNeeded) state.volumes.remove(last);
    }
  else if (state.countOf(instance.service) <= 2 && instancesOfOwner(state, instance).length === 1)
    makeFirstCopy(state, ownerOf(state, instance), child);
}

/** Enforces volumes/copies-keep-their-order for a service with one instance. */
function makeFirstCopy(state: OrchestratorState, owner: string, child: string): void {
  const records = state.volumes.of(owner).filter(({ users }) => !users);
  const [first] = records.sort(compareCopies);
  const own = records.find((record) => record.child === child);
  if (!first || !own || first.replica === own.replica) return;
  const [lowest, other] = [first.replica, own.replica];
  for (const record of records)
    if (record.replica === lowest || record.replica === other)
      state.volumes.update(record, { replica: lowest + other - record.replica });
}

/** Marks the instance's data as used, so that it outlasts a child's refusal of an instance. */
export function keepVolumes(state: OrchestratorState, instance: InstanceRecord): void {
  for (const record of unusedVolumes(state, instance))
    state.volumes.update(record, { state: 'present' });
}

/** The instance's records that no instance has run with yet. */
export function unusedVolumes(state: OrchestratorState, instance: InstanceRecord): DataRecord[] {
  return recordsOf(state, instance).filter((record) => record.state === 'planned');
}

/** Makes the copy at `child` the valid one, in the place of `record`. */
export function moveBinding(state: OrchestratorState, record: DataRecord, child: string): void {
  const { binding, createdAtMs, folders, leftBy, name, owner, replica, stop, users } = record;
  const role = { binding, createdAtMs, leftBy, replica, stop, users };
  const isCopy = (one: DataRecord) =>
    one.binding === 'none' && one.state !== 'deleted' && keyOfData(one) === keyOfData(record);
  const copy = state.volumes.recordsAt(child).find(isCopy);
  if (copy) state.volumes.update(copy, role);
  else state.volumes.add({ ...role, name, folders, owner, child, state: 'present' });
  if (hasId(record)) state.volumes.update(record, { binding: 'none' });
  else state.volumes.remove(record);
}

/** The records that keep the stop of a service after its removal (stops/local-stop-holds). */
export function stopKeepersOf(
  state: OrchestratorState,
  service: string,
  { specs }: Pick<ServiceRecord, 'specs'>,
): readonly Pick<DataRecord, 'stop'>[] {
  const shared = [...specs.values()]
    .flatMap(({ volumes }) => volumes.map((volume) => fullVolumeName(service, volume)))
    .flatMap((volume) => state.volumes.named(volume))
    .flatMap(({ users = [] }) => users.filter((user) => user.service === service));
  return [...state.volumes.of(service).filter(({ users }) => !users), ...shared];
}
