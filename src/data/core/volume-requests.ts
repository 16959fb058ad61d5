/** What operators see of volumes, and how they delete them. */

import { ok, type Result } from '../../core/base/result.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import { isForEachPlace } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { fullVolumeName, HOST_FOLDERS, ownerOfVolume } from '../../core/model/spec/volume.ts';
import type { VolumeView } from '../../core/model/views/views.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VolumeSet,
} from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { worstBackupOf } from './backup-status.ts';
import { dropFromSet } from './shared-sets.ts';
import { pathOfNode } from './volume-id-table.ts';
import { hasVolumes, instancesUsing, ownerOf, ownerOfService, usedVolumesOf } from './volumes.ts';

/**
 * The first step of deleting a volume, before the child deletes the data. From now on, the volume
 * is not given to any instance.
 */
export const beginVolumeDeletion: RequestHandler<'beginVolumeDeletion'> = (
  state,
  request,
  changes,
) => {
  const { child, name, owner } = request;
  const sets = deletableSets(state, request);
  if (!sets.ok) return sets;
  for (const set of sets.value) set.deleting = [...new Set([...(set.deleting ?? []), name])];
  changes.event(`volume/${owner}/${name}`, `is being deleted on ${child}`);
  return ok({ effect: 'changed', name: `${owner}/${name}` });
};

/** The last step of deleting a volume, after the child has deleted the data. */
export const deleteVolume: RequestHandler<'deleteVolume'> = (state, request, changes) => {
  const { child, name, owner } = request;
  const sets = deletableSets(state, request);
  if (!sets.ok) return sets;
  const what = `${owner}/${name}`;
  dropVolume(state, child, what);
  for (const service of servicesOf(state, owner)) changes.changedServices.add(service.key);
  changes.event(`volume/${what}`, `deleted on ${child}`);
  return ok({ effect: 'deleted', name: what });
};

/** Removes a volume, such as `db/data`, from the child's sets, and ignores its further reports. */
export function dropVolume(state: OrchestratorState, child: string, volume: string): void {
  const [owner = '', name = ''] = volume.split('/');
  for (const set of state.volumes.of(owner)) {
    if (set.child !== child || !set.names.includes(name)) continue;
    if (name === HOST_FOLDERS) set.folders = undefined;
    dropFromSet(state, set, name);
  }
  const records = state.volumes.ids.of(child);
  state.volumes.ids.set(
    child,
    records.map((record) => (record.name === volume ? { ...record, state: 'deleted' } : record)),
  );
}

function deletableSets(
  state: OrchestratorState,
  { child, name, owner }: { readonly child: string; readonly name: string; readonly owner: string },
): Result<readonly VolumeSet[], RequestRefusal> {
  const sets = state.volumes
    .of(owner)
    .filter((set) => set.child === child && set.names.includes(name));
  if (sets.length === 0) return refuseRequest('not_found', `volume ${owner}/${name} on ${child}`);
  const reason = whyKept(state, owner, name, child);
  return reason === null ? ok(sets) : refuseRequest('conflict', reason);
}

/** A human-readable reason why the volume cannot be deleted now, or null if it can. */
export function whyKept(
  state: OrchestratorState,
  owner: string,
  name: string,
  child: string,
): string | null {
  for (const service of servicesOf(state, owner)) {
    const isUsedBy = (spec: ServiceSpec) =>
      usedVolumesOf(state, service.key, spec).some(
        (volume) => fullVolumeName(ownerOfService(service), volume) === `${owner}/${name}`,
      );
    const users = state.instancesOf(service.key).filter((one) => isUsedBy(state.specOf(one)));
    const user = users.find((one) => one.child === child);
    if (user) {
      const isStopping = service.deleting || user.leaving !== null;
      const next = isStopping ? 'wait until it has stopped' : 'delete its service first';
      return `volume ${owner}/${name} on ${child} is used by ${user.id}; ${next}`;
    }
    // A service that was applied in the meantime waits for the deletion to finish.
    if (state.volumes.isDeleting(owner, name, child)) continue;
    const spec = service.specs.get(service.generation);
    const placed = users.filter((one) => one.leaving === null && one.child !== null).length;
    const isComplete = placed >= service.replicas && spec && !isForEachPlace(spec);
    if (!service.deleting && !isComplete && spec && isUsedBy(spec))
      return `service ${service.key} needs its volume ${name}; delete the service first`;
  }
  return null;
}

/** The service of this name, unless it was deleted, and those that name it as a volume's owner. */
export function servicesOf(state: OrchestratorState, owner: string): readonly ServiceRecord[] {
  return [...state.services.values()].filter((record) => {
    const service = ownerOfService(record);
    const namesOwner = ({ volumes }: ServiceSpec) =>
      volumes.some((volume) => ownerOfVolume(service, volume) === owner);
    return service === owner || [...record.specs.values()].some(namesOwner);
  });
}

/**
 * Forgets a child's volumes after an operator has removed it. The volume ids are kept, in case a
 * machine rejoins under the same name without the data.
 */
export function forgetVolumesOf(state: OrchestratorState, child: string, changes: Changes): void {
  state.volumes.ids.childRemoved(child);
  for (const set of state.volumes.all()) {
    if (set.child !== child) continue;
    state.volumes.remove(set);
    for (const { key } of servicesOf(state, set.owner)) changes.changedServices.add(key);
    for (const name of set.names)
      changes.event(`volume/${set.owner}/${name}`, `lost with ${child}`, 'warning');
  }
}

export function volumeViews(state: OrchestratorState): VolumeView[] {
  const users = new Map<string, InstanceRecord[]>();
  const keyOf = ({ child, owner }: Pick<VolumeSet, 'child' | 'owner'>) => `${owner} ${child}`;
  for (const instance of state.instances.values()) {
    if (instance.child === null || !hasVolumes(state, instance)) continue;
    const key = keyOf({ owner: ownerOf(state, instance), child: instance.child });
    users.set(key, [...(users.get(key) ?? []), instance]);
  }
  const listed = new Set<string>();
  return state.volumes.all().flatMap((set) => {
    const [user, ...others] = set.users
      ? takeSharers(state, set, listed)
      : [users.get(keyOf(set))?.shift()];
    const otherInstances = others.flatMap((one) => one?.id ?? []);
    return set.names.map((name) => ({
      name: `${set.owner}/${name}`,
      child: set.child,
      instance: user?.id ?? null,
      ...(otherInstances.length > 0 && { otherInstances }),
      createdAtMs: set.createdAtMs,
      ...identityOf(state, set, name),
    }));
  });
}

/**
 * Returns an instance of each service that uses a shared volume. A cluster can have several copies,
 * so `listed` collects the instances that earlier rows show.
 */
function takeSharers(
  state: OrchestratorState,
  { child, names, owner }: VolumeSet,
  listed: Set<string>,
): readonly InstanceRecord[] {
  const volume = `${owner}/${names[0]}`;
  const byService = new Map<string, InstanceRecord>();
  for (const instance of instancesUsing(state, volume, child)) {
    if (byService.has(instance.service) || listed.has(`${volume} ${instance.id}`)) continue;
    byService.set(instance.service, instance);
    listed.add(`${volume} ${instance.id}`);
  }
  return [...byService.values()];
}

function identityOf(
  state: OrchestratorState,
  { child, isUnknown, owner }: VolumeSet,
  name: string,
): Pick<VolumeView, 'backup' | 'beforeUpdate' | 'id' | 'problem' | 'sizeBytes'> {
  const records = state.volumes.ids
    .of(child)
    .filter((record) => record.name === `${owner}/${name}` && record.state !== 'deleted');
  const sizes = records.flatMap(({ sizeBytes }) => sizeBytes ?? []);
  const backup = worstBackupOf(records);
  const data = {
    ...(sizes.length > 0 && { sizeBytes: Math.max(...sizes) }),
    ...(backup && { backup }),
  };
  const missing = records.find((record) => record.state === 'missing');
  if (missing) return { ...data, id: missing.id, problem: 'missing' };
  const lost = records.find((record) => record.state === 'lost');
  if (lost) return { ...data, id: lost.id, problem: 'loss-accepted' };
  const [first] = records;
  const [application] = records.flatMap(({ beforeUpdate }) => beforeUpdate?.application ?? []);
  const undo = records.flatMap((record) => {
    const snapshot = record.beforeUpdate?.undo;
    return snapshot ? { node: pathOfNode(child, record), snapshot } : [];
  });
  return {
    ...(application !== undefined && { beforeUpdate: { application, undo } }),
    ...(first && { id: first.id }),
    ...data,
    ...(isUnknown && { problem: 'unknown' }),
  };
}
