/**
 * Tells a child which data an instance could be meant to use (ADR 0030).
 *
 *  - volumes/no-silent-replacement: No instance gets a new volume in the place of one that has been
 *    used, unless an operator has accepted the loss or deleted the volume.
 */
import { isEqual } from '../../core/base/equal.ts';
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { shortName } from '../../core/base/namespaces.ts';
import { describeRemedy, type KnownVolume } from '../../core/model/messages/volume-ids.ts';
import { hostFoldersOf, writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import { OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { isSameProgram } from '../../core/model/spec/spec-change.ts';
import {
  fullVolumeName,
  hasState,
  isImageVolumes,
  keepsImageVolumes,
  listedVolumesOf,
  possibleVolumesOf,
  type VolumeReference,
} from '../../core/model/spec/volume.ts';
import type { RefusalView } from '../../core/model/views/views.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import type { Demand } from '../../core/placement/requirement.ts';
import { reviseAssignment } from '../../services/reconcile/core/services.ts';
import { listDataMounts } from './application-data.ts';
import { type DataRecord, hasId, ownerInName } from './data-table.ts';
import { findMeantData, isMounted, listUnmountedFor } from './unmounted-data.ts';
import { describeVolumes, ownerOf, ownerOfService, WAITS_FOR_VOLUMES } from './volumes.ts';

/** The data for the instance's assignment, or undefined if there is none. */
export function knownVolumesOf(
  state: OrchestratorState,
  instance: InstanceRecord,
): KnownVolume[] | undefined {
  const spec = state.specOf(instance);
  if (!hasState(spec) && !keepsImageVolumes(spec)) return undefined;
  const child = instance.child ?? '';
  const user = { owner: ownerOf(state, instance), spec };
  const records = state.volumes.recordsAt(child).filter(hasId);
  const volumes = [...possibleVolumesOf(spec), ...listedVolumesOf(spec)];
  const own = [...byFullName(user.owner, volumes)].flatMap(([volume, { name, owner }]) =>
    records.flatMap((record): KnownVolume[] => {
      const { aliases, folders, id, isDisposable } = record;
      if (record.state === 'deleted' || isDisposable) return [];
      const one = owner === undefined ? { name, id } : { name, owner, id };
      const names = aliases && { aliases: aliases.map(refer) };
      if (record.name === volume)
        return [{ ...one, ...names, ...(folders && { folder: folders[0] }), ...lossOf(record) }];
      const isGiven = aliases?.includes(volume) && record.state !== 'lost';
      return isGiven && !isMounted(state, record, user)
        ? [{ ...one, from: refer(record.name) }]
        : [];
    }),
  );
  const unmounted = listUnmountedFor(state, user, child).map(
    ({ paths, record }): KnownVolume => ({
      ...refer(record.name),
      id: record.id,
      paths,
      ...(record.folders && { folder: record.folders[0] }),
      ...((record.isAbandoned || record.state === 'lost') && { isLost: true }),
    }),
  );
  // After the replacement of a whole site, only the parent knows what was there.
  const inherited = (state.services.get(instance.service)?.knownVolumes ?? []).filter(
    (one) => one.paths && !isRecorded(state, fullVolumeName(user.owner, one), one.id),
  );
  const known = [...own, ...unmounted, ...inherited, ...listAbsentOfOthers(state, instance)];
  known.sort((a, b) => Number(b.isLost ?? false) - Number(a.isLost ?? false));
  return known.length > 0 ? known.slice(0, limits.assignedVolumeIds) : undefined;
}

/** A node has to know that the data of another member is absent (backups/no-partial-snapshot). */
function listAbsentOfOthers(state: OrchestratorState, instance: InstanceRecord): KnownVolume[] {
  const { application, owner } = state.services.get(instance.service) ?? {};
  const isNode = state.children.get(instance.child ?? '')?.record.kind === 'node';
  if (!application || owner !== 'parent' || !isNode) return [];
  return state
    .servicesOfApplication(application)
    .filter(({ deleting, key }) => key !== instance.service && !deleting)
    .flatMap((service) =>
      [...findAbsent(state, service).values()].map(({ from: _, ...volume }) => ({
        ...volume,
        owner: volume.owner ?? shortName(service.service),
      })),
    );
}

function lossOf({ state }: DataRecord): Pick<KnownVolume, 'isLost'> {
  return state === 'lost' ? { isLost: true } : {};
}

/** Names a volume as a spec of its own namespace and level would. */
function refer(name: string): Required<VolumeReference> {
  const owner = ownerInName(name);
  return { name: name.slice(owner.length + 1), owner: shortName(splitLevel(owner).name) };
}

function isRecorded(state: OrchestratorState, volume: string, id: string): boolean {
  return state.volumes.named(volume).some((record) => record.id === id);
}

/** Indexes the volumes of a service. A volume that is mounted twice appears once. */
function byFullName<Volume extends VolumeReference>(
  service: string,
  volumes: readonly Volume[],
): ReadonlyMap<string, Volume> {
  return new Map(volumes.map((volume) => [fullVolumeName(service, volume), volume]));
}

/** Changes records, and resends the assignments of these children whose known data differs then. */
export function changeKnownData(
  state: OrchestratorState,
  children: Iterable<string>,
  changes: Changes,
  change: () => void,
): void {
  const instances = [...children].flatMap((child) => state.instancesOn(child));
  changeKnownDataOf(state, instances, changes, change);
}

/** Like `changeKnownData`, for a change that concerns only these instances. */
export function changeKnownDataOf(
  state: OrchestratorState,
  instances: readonly InstanceRecord[],
  changes: Changes,
  change: () => void,
): void {
  const before = instances.map((instance) => knownVolumesOf(state, instance));
  change();
  for (const [at, instance] of instances.entries())
    if (!isEqual(before[at], knownVolumesOf(state, instance)))
      reviseAssignment(state, instance, changes);
}

/** The children that are told about these records: their own, and for a node its neighbours. */
export function childrenToldOf(
  state: OrchestratorState,
  records: readonly DataRecord[],
): Set<string> {
  const nodes = [...state.children.values()].filter(({ record }) => record.kind === 'node');
  return new Set([...records.map(({ child }) => child), ...nodes.map(({ record }) => record.name)]);
}

/**
 * The data that the parent expects in this cluster, but that no node has used or found, by its full
 * name here.
 */
export function findAbsent(
  state: OrchestratorState,
  service: ServiceRecord,
): ReadonlyMap<string, KnownVolume> {
  const known = service.owner === 'user' ? [] : (service.knownVolumes ?? []);
  const owner = ownerOfService(service);
  const expected = known.filter(({ isLost, paths }) => !isLost && !paths);
  const isAbsent = ({ folder, from, ...volume }: KnownVolume) => {
    const spec = service.specs.get(service.generation);
    if (folder !== undefined && spec && !writableFoldersOf(spec).includes(folder)) return false;
    const isExpected = (one: DataRecord) =>
      one.state !== 'found' || expected.some(({ id }) => id === one.id);
    // The host folders of a service share a name, and a restore may bring back only some of them.
    return ![volume, ...(from ? [from] : [])]
      .flatMap((one) => state.volumes.named(fullVolumeName(owner, one)))
      .filter(({ folders }) => folder === undefined || (folders?.[0] ?? folder) === folder)
      .some((one) => hasId(one) && isExpected(one));
  };
  return byFullName(owner, expected.filter(isAbsent));
}

/** The names that a service's volumes have had, and those of the data that they could adopt. */
export function listFormerNames(
  state: OrchestratorState,
  service: ServiceRecord,
  spec: ServiceSpec,
): { readonly name: string; readonly former: string }[] {
  const owner = ownerOfService(service);
  const nameOf = (volume: VolumeReference) => fullVolumeName(owner, volume);
  const known = service.knownVolumes ?? [];
  const renamed = possibleVolumesOf(spec)
    .map(nameOf)
    .flatMap((name) =>
      [
        ...state.volumes.named(name).flatMap(({ aliases = [] }) => aliases),
        ...known
          .flatMap((one) => (nameOf(one) === name ? (one.aliases ?? one.from ?? []) : []))
          .map(nameOf),
      ].map((former) => ({ name, former })),
    );
  const unmounted = [
    ...findMeantData(state, { owner, spec }),
    ...known.map((one) => ({ name: nameOf(one), paths: one.paths })),
  ];
  const meant = listDataMounts(owner, spec).flatMap(({ folders, name, path }) =>
    unmounted.flatMap((one) =>
      !folders && one.paths?.includes(path) ? { name, former: one.name } : [],
    ),
  );
  return [...renamed, ...meant].filter(
    ({ former, name }) => isImageVolumes(former) === isImageVolumes(name),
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
    const wayOut = describeRemedy(fullVolumeName(service.service, absent));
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
