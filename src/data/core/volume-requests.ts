/** What operators see of volumes, and how they delete them. */

import { ok, type Result } from '../../core/base/result.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { fullVolumeName, isHostFolders, ownerOfVolume } from '../../core/model/spec/volume.ts';
import type { VolumeView } from '../../core/model/views/views.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../core/orchestrator/requests/request-handler.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { worstBackupOf } from './backup-status.ts';
import { type DataRecord, hasId, pathOfNode } from './data-table.ts';
import { changeKnownData, childrenToldOf } from './known-data.ts';
import { DataUsers, protectionOf, worstProtectionOf } from './protection.ts';
import {
  hasVolumes,
  instancesUsing,
  isBeingDeleted,
  ownerOf,
  ownerOfService,
  usedVolumesOf,
} from './volumes.ts';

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
  const records = findDeletable(state, request);
  if (!records.ok) return records;
  for (const record of records.value) state.volumes.update(record, { isDeleting: true });
  changes.event(`volume/${owner}/${name}`, `is being deleted on ${child}`);
  return ok({ effect: 'changed', name: `${owner}/${name}` });
};

/** The last step of deleting a volume, after the child has deleted the data. */
export const deleteVolume: RequestHandler<'deleteVolume'> = (state, request, changes) => {
  const { child, name, owner } = request;
  const records = findDeletable(state, request);
  if (!records.ok) return records;
  const what = `${owner}/${name}`;
  // An instance with new storage may be waiting because of this data.
  changeKnownData(state, childrenToldOf(state, records.value), changes, () => {
    dropVolume(state, child, what);
  });
  changes.capacityFreed = true;
  for (const service of servicesOf(state, owner)) changes.changedServices.add(service.key);
  changes.event(`volume/${what}`, `deleted on ${child}`);
  return ok({ effect: 'deleted', name: what });
};

/** Forgets a volume at the child, such as `db/data`, and ignores its further reports. */
export function dropVolume(state: OrchestratorState, child: string, volume: string): void {
  for (const record of state.volumes.recordsAt(child).filter(({ name }) => name === volume))
    if (!hasId(record)) state.volumes.remove(record);
    else state.volumes.update(record, { state: 'deleted', binding: 'none', isDeleting: undefined });
}

function findDeletable(
  state: OrchestratorState,
  { child, name, owner }: { readonly child: string; readonly name: string; readonly owner: string },
): Result<readonly DataRecord[], RequestRefusal> {
  const volume = `${owner}/${name}`;
  const records = state.volumes.at(owner, child).filter((record) => record.name === volume);
  if (records.length === 0) return refuseRequest('not_found', `volume ${volume} on ${child}`);
  const reason = whyKept(state, owner, name, child);
  return reason === null ? ok(records) : refuseRequest('conflict', reason);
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
    const spec = service.specs.get(service.generation);
    const pending = isAbsent(spec)
      ? `the removal of ${service.key} has not reached every site yet; try again when it has`
      : null;
    if (user) {
      const isStopping = service.deleting || user.leaving !== null || (spec && !isUsedBy(spec));
      const next = isStopping ? 'wait until it has stopped' : 'delete its service first';
      return pending ?? `volume ${owner}/${name} on ${child} is used by ${user.id}; ${next}`;
    }
    // A service that was applied in the meantime waits for the deletion to finish.
    if (isBeingDeleted(state, `${owner}/${name}`, child)) continue;
    const placed = users.filter((one) => one.leaving === null && one.child !== null).length;
    const isComplete = placed >= service.replicas && spec && !isForEachPlace(spec);
    if (!service.deleting && !isComplete && spec && isUsedBy(spec))
      return pending ?? `service ${service.key} needs its volume ${name}; delete the service first`;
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
 * One row for each volume at a child, and one for each further copy that an instance uses there.
 * The host folders of a copy share a row.
 */
export function volumeViews(state: OrchestratorState, referenceMs = 0): VolumeView[] {
  const users = new DataUsers(state);
  const rows = new Map(
    state.volumes.all().map((one) => [`${one.name} ${one.child} ${one.replica}`, one]),
  );
  /** The instances that earlier rows show, each with its volume. */
  const listed = new Set<string>();
  const places = new Set<string>();
  return [...rows.values()].flatMap((record) => {
    const { child, createdAtMs, name } = record;
    const [instance = null, ...otherInstances] = takeUsers(state, record, listed);
    if (instance === null && places.has(`${name} ${child}`)) return [];
    places.add(`${name} ${child}`);
    const application = users.applicationOf(record);
    const policy = users.policyFor(record);
    const protections = state.volumes
      .at(record.owner, child)
      .filter((one) => one.name === name)
      .map((one) => protectionOf(one, referenceMs, users.ordersFor(one)));
    return {
      name,
      child,
      instance,
      ...(otherInstances.length > 0 && { otherInstances }),
      createdAtMs,
      ...(application !== undefined && { application }),
      ...(policy && { policy }),
      protection: worstProtectionOf(protections),
      ...describeData(state, record),
    };
  });
}

/** An instance of each service that uses the copy. A cluster can have several copies. */
function takeUsers(
  state: OrchestratorState,
  { child, name, owner, users }: DataRecord,
  listed: Set<string>,
): string[] {
  const instances = users
    ? instancesUsing(state, name, child)
    : state
        .instancesOn(child)
        .filter((one) => ownerOf(state, one) === owner && hasVolumes(state, one));
  const byService = new Map<string, string>();
  for (const { id, service } of instances) {
    if (byService.has(service) || listed.has(`${name} ${id}`)) continue;
    byService.set(service, id);
    listed.add(`${name} ${id}`);
  }
  return [...byService.values()];
}

/** Merges the records with this name at the child, so that a good one hides no bad one. */
function describeData(
  state: OrchestratorState,
  { child, name }: DataRecord,
): Pick<VolumeView, 'backup' | 'beforeUpdate' | 'id' | 'problem' | 'sizeBytes'> {
  const all = state.volumes.recordsAt(child).filter((one) => one.name === name);
  const records = all.filter((one) => hasId(one) && one.state !== 'deleted');
  const sizes = records.flatMap(({ sizeBytes }) => sizeBytes ?? []);
  const sizeBytes = isHostFolders(name) ? sizes.reduce((a, b) => a + b, 0) : Math.max(...sizes);
  const backup = worstBackupOf(records);
  const data = { ...(sizes.length > 0 && { sizeBytes }), ...(backup && { backup }) };
  const missing = all.find((record) => record.state === 'missing');
  if (missing) return { ...data, id: missing.id, problem: 'missing' };
  const lost = all.find((record) => record.state === 'lost');
  if (lost) return { ...data, id: lost.id, problem: 'loss-accepted' };
  const [first] = records;
  const [application] = records.flatMap(({ beforeUpdate }) => beforeUpdate?.application ?? []);
  const undo = records.flatMap((record) => {
    const snapshot = record.beforeUpdate?.undo;
    return snapshot ? { node: pathOfNode(record), snapshot } : [];
  });
  return {
    ...(application !== undefined && { beforeUpdate: { application, undo } }),
    ...(first && { id: first.id }),
    ...data,
    ...(all.every(({ binding }) => binding !== 'used') && { problem: 'unknown' }),
  };
}
