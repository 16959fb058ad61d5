/**
 * Records the volumes that children report, and passes their ids down with assignments (ADR 0057).
 *
 *  - volumes/no-silent-replacement: No instance gets a new volume in the place of one that has been
 *    used, unless an operator has accepted the loss, deleted the volume or removed its child.
 *  - volumes/adopt-only-on-join: A volume that a child was never assigned attracts a service only
 *    if the child reports it when it joins, or in its first report after a restore.
 */

import { isEqual } from '../../core/base/equal.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { ok } from '../../core/base/result.ts';
import {
  describeRemedy,
  type KnownVolume,
  type VolumeReport,
} from '../../core/model/messages/volume-ids.ts';
import { hostFoldersOf, writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import { OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { isSameProgram } from '../../core/model/spec/spec-change.ts';
import {
  fullVolumeName,
  HOST_FOLDERS,
  hasState,
  IMAGE_VOLUMES,
  keepsImageVolumes,
  possibleVolumesOf,
  type VolumeReference,
} from '../../core/model/spec/volume.ts';
import type { RefusalView } from '../../core/model/views/views.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import { claimOn } from '../../core/orchestrator/state/queries.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VolumeSet,
} from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import type { Demand } from '../../core/placement/requirement.ts';
import { reviseAssignment } from '../../services/reconcile/core/services.ts';
import { isInvalidCopy } from '../../services/volume-moves/core/records.ts';
import { noteFutureTimes } from './backup-status.ts';
import { mergeReports, type VolumeRecord } from './volume-id-table.ts';
import { servicesOf } from './volume-requests.ts';
import {
  addFolders,
  claimVolumes,
  describeVolumes,
  ownerOf,
  ownerOfService,
  WAITS_FOR_VOLUMES,
} from './volumes.ts';

/**
 * How long after joining a child's existing volumes are adopted. A machine may bring data with it,
 * and reports its volumes as soon as it connects.
 */
const AFTER_JOIN_MS = 3_600_000;

/** The volume ids for the instance's assignment, or undefined if there are none. */
export function knownVolumesOf(
  state: OrchestratorState,
  instance: InstanceRecord,
): KnownVolume[] | undefined {
  const records = state.volumes.ids.of(instance.child ?? '');
  if (records.length === 0) return undefined;
  const service = ownerOf(state, instance);
  const spec = state.specOf(instance);
  const volumes = [...possibleVolumesOf(spec), { name: HOST_FOLDERS }];
  const known = [...byFullName(service, volumes)].flatMap(([volume, { name, owner }]) =>
    records.flatMap(({ id, ...record }): KnownVolume[] => {
      if (record.name !== volume || record.state === 'deleted') return [];
      const one = owner === undefined ? { name, id } : { name, owner, id };
      if (record.state === 'lost') return [{ ...one, isLost: true }];
      if (name !== HOST_FOLDERS) return [one];
      // Only the node that used host folders can recognise them, so another one expects them only
      // if it can restore them.
      return record.backup && writableFoldersOf(spec).length > 0 ? [one] : [];
    }),
  );
  known.sort((a, b) => Number(b.isLost ?? false) - Number(a.isLost ?? false));
  return known.length > 0 ? known.slice(0, limits.assignedVolumeIds) : undefined;
}

/** Indexes the volumes of a service. A volume that is mounted twice appears once. */
function byFullName(
  service: string,
  volumes: readonly VolumeReference[],
): ReadonlyMap<string, VolumeReference> {
  return new Map(volumes.map((volume) => [fullVolumeName(service, volume), volume]));
}

/**
 * Computes a child's volume records after a report. A pool node that has joined a formed cluster
 * has none here, because it reports its volumes to that cluster.
 */
function recordsAfter(
  state: OrchestratorState,
  child: string,
  reports: readonly VolumeReport[],
): readonly VolumeRecord[] {
  return claimOn(state, child)?.isMember ? [] : mergeReports(state.volumes.ids.of(child), reports);
}

/** Whether `recordVolumes` would change the state. */
export function isNews(
  state: OrchestratorState,
  child: string,
  reports: readonly VolumeReport[],
): boolean {
  const member = state.children.get(child);
  if (!member) return false;
  const records = state.volumes.ids.of(child);
  return (
    member.awaitsVolumeReport === true ||
    !isEqual(recordsAfter(state, child, reports), records) ||
    records.some((record) => isAdoptable(state, child, record))
  );
}

/** Applies a child's report of all its volumes. */
export function recordVolumes(
  state: OrchestratorState,
  { child, reports }: { readonly child: string; readonly reports: readonly VolumeReport[] },
  changes: Changes,
  { atMs, referenceMs }: { readonly atMs: number; readonly referenceMs: number },
): void {
  const member = state.children.get(child);
  if (!member) return;
  const mayBringData = member.awaitsVolumeReport || atMs - member.record.joinedAtMs < AFTER_JOIN_MS;
  member.awaitsVolumeReport = undefined;
  const before = new Map(state.volumes.ids.of(child).map((one) => [one.id, one.state]));
  const records = recordsAfter(state, child, reports).map((one) =>
    noteFutureTimes(one, referenceMs),
  );
  setRecords(state, child, records, changes);
  for (const record of records) {
    const subject = `volume/${record.name}`;
    const wasMissing = ['missing', 'lost'].includes(before.get(record.id) ?? '');
    if (record.state === 'missing' && !wasMissing)
      changes.event(subject, `is missing on ${child}`, 'warning');
    if (record.state === 'present' && wasMissing) changes.event(subject, `is back on ${child}`);
    if (!isAdoptable(state, child, record)) continue;
    const [owner = '', name = ''] = record.name.split('/');
    const isUnconfirmed = !mayBringData && !wasAssigned(state, owner, child);
    state.volumes.adopt({ owner, child, name, atMs, isUnconfirmed });
    if (isUnconfirmed) {
      const advice = 'to use this data, place the service there';
      changes.event(
        subject,
        `found on ${child}, which never ran its service; ${advice}`,
        'warning',
      );
      continue;
    }
    const isInUse = name === IMAGE_VOLUMES && claimImageVolumes(state, owner, child, changes, atMs);
    if (record.state !== 'missing' && !isInUse) changes.event(subject, `found on ${child}`);
  }
  // Only take folders from the report when the child may be bringing its own data. At other times,
  // its assignments already list them (volumes/adopt-only-on-join).
  for (const { folders, name, state: now } of mayBringData && hasRoomForFolders(state, child)
    ? records
    : [])
    if (folders && now !== 'deleted') addFolders(state, name.split('/')[0] ?? '', child, folders);
  const recorded = new Set(records.map(({ name }) => name));
  for (const set of state.volumes.allAt(child)) {
    const names = set.names.filter((name) => recorded.has(`${set.owner}/${name}`));
    set.isUsed ||= names.length > 0;
    if (set.isUnknown) set.names = names;
    if (set.names.length === 0) state.volumes.remove(set);
  }
  changes.capacityFreed = true; // instances may have waited for this report
}

/** Each report can list new folders, which would otherwise accumulate in the sets. */
function hasRoomForFolders(state: OrchestratorState, child: string): boolean {
  const folders = state.volumes.allAt(child).flatMap((set) => set.folders ?? []);
  return folders.reduce((sum, { length }) => sum + length, 0) <= 2 * limits.reportedFoldersLength;
}

function wasAssigned(state: OrchestratorState, owner: string, child: string): boolean {
  return (
    state.children.get(child)?.expectedVolumes?.some((name) => name.startsWith(`${owner}/`)) ||
    state.volumes.privateAt(owner, child).some(({ isUnconfirmed }) => !isUnconfirmed) ||
    state.instancesOn(child).some((instance) => ownerOf(state, instance) === owner)
  );
}

/**
 * Binds the instances at a child to the `VOLUME`s of their image, which the child has just
 * reported. Returns false if there are no such instances.
 */
function claimImageVolumes(
  state: OrchestratorState,
  owner: string,
  child: string,
  changes: Changes,
  atMs: number,
): boolean {
  const instances = state.instancesOn(child).filter((one) => ownerOf(state, one) === owner);
  for (const instance of instances) {
    claimVolumes(state, instance, atMs);
    changes.changedServices.add(instance.service);
    changes.changedInstances.add(instance.id);
    changes.event(`instance/${instance.id}`, `stays on ${child}: its image has a VOLUME`);
  }
  return instances.length > 0;
}

/**
 * Whether a reported volume should be added to the volume table. Reported volumes may fill at most
 * half of the table and half of a set, so that a hostile child cannot block new services.
 */
function isAdoptable(state: OrchestratorState, child: string, record: VolumeRecord): boolean {
  const [owner = '', name = ''] = record.name.split('/');
  const sets = state.volumes.at(owner, child);
  // An instance may have been placed at an unconfirmed volume, and use it as its image's `VOLUME`.
  const isSettled = (set: VolumeSet) => !set.isUnconfirmed || !wasAssigned(state, owner, child);
  const hasRoom = ({ names }: VolumeSet) =>
    names.length < limits.ownedVolumes / 2 ||
    names.includes(name) ||
    [HOST_FOLDERS, IMAGE_VOLUMES].includes(name);
  return (
    record.state !== 'deleted' &&
    sets.every(hasRoom) &&
    !sets.some((set) => set.names.includes(name) && isSettled(set)) &&
    !isInvalidCopy(state, child, record.name) &&
    state.volumes.size < limits.volumeSets / 2
  );
}

/**
 * Replaces the child's volume records, and resends the assignments whose volume ids have changed as
 * a result.
 */
function setRecords(
  state: OrchestratorState,
  child: string,
  records: readonly VolumeRecord[],
  changes: Changes,
): void {
  const instances = state.instancesOn(child);
  const before = instances.map((instance) => knownVolumesOf(state, instance));
  state.volumes.ids.set(child, records);
  for (const [at, instance] of instances.entries())
    if (!isEqual(before[at], knownVolumesOf(state, instance)))
      reviseAssignment(state, instance, changes);
}

function markLost(
  state: OrchestratorState,
  child: string,
  isMeant: (record: VolumeRecord) => boolean,
  changes: Changes,
): void {
  const before = state.volumes.ids.of(child);
  const lost = before.filter((record) => record.state === 'missing' && isMeant(record));
  if (lost.length === 0) return;
  const records = before.map((one) =>
    lost.includes(one) ? { ...one, state: 'lost' as const } : one,
  );
  setRecords(state, child, records, changes);
  for (const name of new Set(lost.map((record) => record.name)))
    changes.event(`volume/${name}`, `its loss on ${child} was accepted`, 'warning');
}

/**
 * Describes a requested volume that is not recorded as missing. Failure reasons use the root's name
 * for a volume, so if the user has copied that name to a site, this suggests the site's name for
 * it.
 */
function describeNotMissing(
  state: OrchestratorState,
  owner: string,
  name: string,
  child: string | undefined,
): string {
  const what = `missing volume ${owner}/${name}${child ? ` on ${child}` : ''}`;
  for (const service of state.services.values()) {
    const declared = service.owner === 'user' ? [] : (service.knownVolumes ?? []);
    const own = service.owner === 'user' ? [] : [{ name }];
    for (const one of [...declared, ...own]) {
      if (fullVolumeName(service.service, one) !== `${owner}/${name}`) continue;
      const volume = fullVolumeName(ownerOfService(service), one);
      const isMissing = state.volumes.ids.named(volume).some(({ state }) => state === 'missing');
      if (isMissing || findAbsent(state, service).has(volume))
        return `${what}; at this site, use: tendril volume accept-loss ${volume}`;
    }
  }
  return what;
}

export const acceptVolumeLoss: RequestHandler<'acceptVolumeLoss'> = (state, request, changes) => {
  const { child, name, owner } = request;
  const volume = `${owner}/${name}`;
  const { ids } = state.volumes;
  const childrenWhere = (wanted: VolumeRecord['state']) =>
    (child === undefined ? ids.children() : [child]).filter(
      (one) =>
        state.children.has(one) &&
        ids.of(one).some((record) => record.name === volume && record.state === wanted),
    );
  const [missing, ...others] = childrenWhere('missing');
  if (others.length > 0) {
    const children = [missing, ...others].join(', ');
    return refuseRequest(
      'conflict',
      `volume ${volume} is missing on ${children}; name one of them with --on`,
    );
  }
  // A cluster may have no record of the volume, in which case only the parent expects it to exist.
  const waiting = servicesOf(state, owner).filter((one) => findAbsent(state, one).has(volume));
  if (missing === undefined && waiting.length === 0)
    return childrenWhere('lost').length > 0
      ? ok({ effect: 'unchanged', name: volume })
      : refuseRequest('not_found', describeNotMissing(state, owner, name, child));
  if (missing !== undefined) markLost(state, missing, (one) => one.name === volume, changes);
  for (const service of servicesOf(state, owner)) {
    service.knownVolumes &&= service.knownVolumes.filter(
      (one) => fullVolumeName(ownerOfService(service), one) !== volume,
    );
    changes.changedServices.add(service.key);
  }
  return ok({ effect: 'changed', name: volume });
};

/**
 * In a cluster, stores the volume ids from a parent's assignment, and the losses that it accepts.
 */
export function takeKnownVolumes(
  state: OrchestratorState,
  service: ServiceRecord,
  known: readonly KnownVolume[] | undefined,
  changes: Changes,
): void {
  service.knownVolumes = known;
  for (const lost of known?.filter(({ isLost }) => isLost) ?? []) {
    const volume = fullVolumeName(ownerOfService(service), lost);
    for (const child of state.volumes.ids.children())
      markLost(state, child, ({ id, name }) => id === lost.id && name === volume, changes);
  }
}

/**
 * The volumes that the parent expects in this cluster, but that no node has used or found, by their
 * full names here.
 */
export function findAbsent(
  state: OrchestratorState,
  service: ServiceRecord,
): ReadonlyMap<string, VolumeReference> {
  const known = service.owner === 'user' ? [] : (service.knownVolumes ?? []);
  const expected = known.filter(({ isLost }) => !isLost);
  const isAbsent = (volume: string) =>
    !state.volumes.ids
      .named(volume)
      .some((one) => one.state !== 'found' || expected.some(({ id }) => id === one.id));
  return new Map(
    [...byFullName(ownerOfService(service), expected)].filter(([volume]) => isAbsent(volume)),
  );
}

interface VolumeDemand {
  readonly service: ServiceRecord;
  readonly spec: ServiceSpec;
  readonly demand: Demand;
  /** The place that the instance is bound to, if any (see places.ts). */
  readonly place: string | undefined;
  /** Whether no child is known to have volumes for the instance. */
  readonly isNew: boolean;
}

/**
 * Whether a stateless spec may still depend on data that a restored log does not know about, in its
 * image's `VOLUME` or in a host folder that it reads. The program from the backup is exempt, so
 * that it still fails over, but its updates are not. The parent's services are exempt too, because
 * the parent sends their volume ids.
 */
function mayHaveUnknownData(service: ServiceRecord, spec: ServiceSpec): boolean {
  if (service.owner !== 'user') return false;
  const restored = service.specs.get(service.restoredGeneration ?? 0);
  if (restored && (restored === spec || isSameProgram(restored, spec))) return false;
  return keepsImageVolumes(spec) || hostFoldersOf(spec).length > 0;
}

/** Whether `findAwaitedVolumes` may delay an instance even though its spec is stateless. */
export function mayAwaitVolumes(state: OrchestratorState, key: string, spec: ServiceSpec): boolean {
  const service = keepsImageVolumes(spec) && state.services.get(key);
  if (!service) return false;
  if (findAbsent(state, service).size > 0) return true;
  if (!mayHaveUnknownData(service, spec)) return false;
  for (const child of state.children.values()) if (child.awaitsVolumeReport) return true;
  return false;
}

/**
 * Why the instance must wait for its data before it is placed (volumes/no-silent-replacement), or
 * null if it need not.
 */
export function findAwaitedVolumes(
  state: OrchestratorState,
  { demand, isNew, place, service, spec }: VolumeDemand,
): RefusalView | null {
  const [absent] = findAbsent(state, service).values();
  if (absent !== undefined) {
    const wayOut = describeRemedy(service.service, absent);
    const detail = `had its volume ${absent.name}, but no node has it now; ${wayOut}`;
    return { child: state.name, kind: WAITS_FOR_VOLUMES, detail };
  }
  const hasOwnChild = place !== undefined && place !== OWN_NODES;
  if (!isNew || hasOwnChild || !(hasState(spec) || mayHaveUnknownData(service, spec))) return null;
  for (const { awaitsVolumeReport, cordoned, record } of state.children.values()) {
    const { isFree, kind, name } = record;
    if (!awaitsVolumeReport || cordoned || isFree) continue;
    const wanted = demand.cluster ?? (kind === 'node' ? demand.node : null) ?? name;
    if (wanted !== name || (place === OWN_NODES && kind !== 'node')) continue;
    const why = 'has not connected since the restore; to start without that data, cordon it';
    const detail = `may have its ${describeVolumes(spec)}, but ${why}`;
    return { child: name, kind: WAITS_FOR_VOLUMES, detail };
  }
  return null;
}
