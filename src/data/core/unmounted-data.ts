/**
 * Finds the data that new storage could be meant to replace: data of the same namespace and site
 * that was last mounted at a path where no service mounts it any more. A renamed volume or service
 * and a mistyped path all look like this, so nothing has to guess what an edit meant.
 */
import { scopeOfVolume } from '../../core/access/scopes.ts';
import { isEqual } from '../../core/base/equal.ts';
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parentKey } from '../../core/base/parent-key.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import { isImageVolumes, keepsImageVolumes } from '../../core/model/spec/volume.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { specForChild } from '../../services/values/core/child-specs.ts';
import { type DataUser, listDataMounts } from './application-data.ts';
import { compareCopies, type DataRecord, hasId, isConfirmed, keyOfData } from './data-table.ts';

type ReportedRecord = DataRecord & { readonly id: string };

interface UnmountedData {
  readonly record: ReportedRecord;
  readonly paths: string[];
}

/** The paths at which a service mounts the data, or null if it does not use the data. */
function mountPathsOf({ owner, spec }: DataUser, record: DataRecord): readonly string[] | null {
  const { folders, name, paths = [] } = record;
  const mounts = listDataMounts(owner, spec);
  const own = mounts.filter((mount) => keyOfData(mount) === keyOfData(record));
  if (own.length > 0) return own.map(({ path }) => path);
  if (owner !== record.owner) return null;
  // Only the node knows the `VOLUME`s of the image, and the source of a mount with its values.
  if (isImageVolumes(name) && keepsImageVolumes(spec))
    return paths.filter((path) => mounts.every((mount) => mount.path !== path));
  return folders && mounts.some((mount) => mount.folders?.[0]?.includes('${')) ? paths : null;
}

/** The services that may mount the data, with their current specs. `asking` brings its own. */
function usersOf(state: OrchestratorState, record: DataRecord, asking?: DataUser): DataUser[] {
  const isCluster = state.children.get(record.child)?.record.kind === 'cluster';
  const owners = new Set([record.owner, ...(record.users ?? []).map(({ service }) => service)]);
  const others = [...owners].flatMap((owner) => {
    const { level, name } = splitLevel(owner);
    const service = state.services.get(level === 0 ? name : parentKey(name, level));
    const spec = service && !service.deleting && service.specs.get(service.generation);
    return spec && !isAbsent(spec) && owner !== asking?.owner ? { owner, spec } : [];
  });
  return [...(asking ? [asking] : []), ...others].map((user) =>
    isCluster ? { ...user, spec: specForChild(user.spec, record.child) } : user,
  );
}

/** Whether a service uses the data under its current name. */
export function isMounted(
  state: OrchestratorState,
  record: DataRecord,
  asking?: DataUser,
): boolean {
  return usersOf(state, record, asking).some((user) => mountPathsOf(user, record) !== null);
}

/**
 * The paths at which the data was last mounted, and is no longer. If only other services still use
 * the data, its former paths are none of `asking`'s concern.
 */
export function unmountedPathsOf(
  state: OrchestratorState,
  record: DataRecord,
  asking?: DataUser,
): string[] {
  const mounted = usersOf(state, record, asking).map((user) => mountPathsOf(user, record));
  if (asking && mounted[0] === null && mounted.some(Boolean)) return [];
  return (record.paths ?? []).filter((path) => !mounted.some((paths) => paths?.includes(path)));
}

/** The unmounted data at the children that `isAt` accepts, in the same order on each replica. */
function listUnmounted(
  state: OrchestratorState,
  asking: DataUser,
  groups: readonly (readonly DataRecord[])[],
  isAt: (record: DataRecord) => boolean,
): UnmountedData[] {
  const scope = scopeOfVolume(asking.owner);
  return groups
    .flatMap((group) => {
      const [first] = group;
      if (!first || !isEqual(scopeOfVolume(first.name), scope)) return [];
      const isOwn = mountPathsOf(asking, first) !== null;
      return isOwn || !isMounted(state, first, asking) ? group.filter(isAt) : [];
    })
    .filter(hasId)
    .filter((record) => isConfirmed(record) && !record.isDisposable && !record.isDeleting)
    .map((record) => ({ record, paths: unmountedPathsOf(state, record, asking) }))
    .filter(({ paths }) => paths.length > 0)
    .sort((a, b) => compareCopies(a.record, b.record) || (a.record.id < b.record.id ? -1 : 1));
}

/**
 * What the child of an instance has to be told. A cluster finds its unmounted data itself, so it
 * only gets what it may have lost, and what a person has given up.
 */
export function listUnmountedFor(
  state: OrchestratorState,
  asking: DataUser,
  child: string,
): UnmountedData[] {
  const isCluster = (name: string) => state.children.get(name)?.record.kind === 'cluster';
  if (isCluster(child)) {
    const isNews = (one: DataRecord) => one.isAbandoned || ['missing', 'lost'].includes(one.state);
    const groups = state.volumes.recordsAt(child).flatMap((one) => (isNews(one) ? [[one]] : []));
    return listUnmounted(state, asking, groups, () => true);
  }
  // The instances of a per-node service have nothing to do with each other's data.
  const isAtSite = (one: DataRecord) =>
    asking.spec.replicas === 'per-node' ? one.child === child : !isCluster(one.child);
  const declared = listDataMounts(asking.owner, asking.spec).map(({ path }) => path);
  const isDeclared = ({ paths }: UnmountedData) => paths.some((path) => declared.includes(path));
  const all = listUnmounted(state, asking, state.volumes.groups(), isAtSite).filter(
    ({ record }) => !record.isAbandoned && record.state !== 'lost',
  );
  // Any other path may be a `VOLUME` of the image.
  const others = keepsImageVolumes(asking.spec) ? all.filter((one) => !isDeclared(one)) : [];
  return [...all.filter(isDeclared), ...others].slice(0, limits.unmountedData);
}

/** The unmounted data that a service without data of its own is placed with. */
export function findMeantData(state: OrchestratorState, asking: DataUser): DataRecord[] {
  const mounts = listDataMounts(asking.owner, asking.spec).filter((one) => !one.isDisposable);
  if (mounts.length === 0) return [];
  const isOpen = ({ isAbandoned, state }: DataRecord) => !isAbandoned && state !== 'lost';
  return listUnmounted(state, asking, state.volumes.groups(), isOpen)
    .filter(({ paths, record }) =>
      mounts.some((one) => paths.includes(one.path) || record.aliases?.includes(one.name)),
    )
    .map(({ record }) => record);
}

export function describeMeantData({ name }: DataRecord): string {
  return `${name}, which was last mounted at the same path`;
}
