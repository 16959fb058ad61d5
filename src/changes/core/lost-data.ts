/** Compares what a program finds at each path of its file system before and after a change. */
import { isEqual } from '../../core/base/equal.ts';
import { isWithin } from '../../core/model/spec/host-folders.ts';
import { toAbsolutePath } from '../../core/model/spec/paths.ts';
import {
  fullVolumeName,
  HOST_FOLDERS,
  IMAGE_VOLUMES,
  keepsImageVolumes,
} from '../../core/model/spec/volume.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { type DataUser, listDataMounts } from '../../data/core/application-data.ts';
import { type DataRecord, hasId, isConfirmed, keyOfData } from '../../data/core/data-table.ts';
import { findMeantData } from '../../data/core/unmounted-data.ts';

/** The new name of each volume that the change renames. */
export type Renames = ReadonlyMap<string, string>;

export interface LostData {
  readonly record: DataRecord;
  readonly text: string;
}

interface Mount {
  /** Absolute, and without a trailing slash. */
  readonly path: string;
  /** A volume or a host folder, as `keyOfData` names it. Undefined for a tmpfs. */
  readonly data?: string;
  readonly subpath?: string | undefined;
  readonly readOnly?: boolean | undefined;
  /** A node moves the data of an image's `VOLUME` into this mount. */
  readonly takesImageData?: boolean;
}

/** Whether the record stands for data that exists, and that no person has given up. */
export function isKept(record: DataRecord): boolean {
  const { isAbandoned, isDeleting, isDisposable, state } = record;
  const isGivenUp = isAbandoned || isDeleting || isDisposable || state === 'lost';
  return hasId(record) && isConfirmed(record) && !isGivenUp;
}

const knownMounts = new WeakMap<DataUser['spec'], { owner: string; mounts: Mount[] }>();

function listMounts({ owner, spec }: DataUser): Mount[] {
  const known = knownMounts.get(spec);
  if (known?.owner === owner) return known.mounts;
  const { mounts: folders = [], tmpfs = [] } = spec.runtime === 'container' ? spec : {};
  const mounts = [
    ...spec.volumes.map((one) => ({
      path: one.path,
      data: fullVolumeName(owner, one),
      subpath: one.subpath,
      readOnly: one.readOnly,
      takesImageData: one.owner === undefined,
    })),
    ...folders.map(({ readOnly, source, target }) => ({
      path: target,
      data: keyOfData({ name: `${owner}/${HOST_FOLDERS}`, folders: [toAbsolutePath(source)] }),
      readOnly,
    })),
    ...tmpfs.map(({ path }) => ({ path })),
  ].map((one) => ({ ...one, path: toAbsolutePath(one.path) }));
  knownMounts.set(spec, { owner, mounts });
  return mounts;
}

/** Most releases change no mount, and this is asked for each site. */
export function hasSameMounts(old: DataUser, next: DataUser['spec']): boolean {
  return (
    keepsImageVolumes(old.spec) === keepsImageVolumes(next) &&
    !next.application?.isAbsent &&
    isEqual(listMounts(old), listMounts({ owner: old.owner, spec: next }))
  );
}

/** The innermost mount that contains `path`, with the subpath at which it keeps that path. */
function resolvePath(mounts: readonly Mount[], path: string): Mount | undefined {
  const [mount] = mounts
    .filter((one) => isWithin(path, one.path))
    .sort((a, b) => b.path.length - a.path.length);
  if (!mount) return undefined;
  const subpath = toAbsolutePath(`${mount.subpath ?? ''}/${path.slice(mount.path.length)}`);
  return { ...mount, subpath };
}

/** The folder of a host folder's key, which any service can mount, or else the key itself. */
function identityOf(data = ''): string {
  return data.slice(data.indexOf(' ') + 1);
}

function isSameData(record: DataRecord, data: string | undefined, renames: Renames): boolean {
  const names = [keyOfData(record), renames.get(record.name), ...(record.aliases ?? [])];
  return data !== undefined && names.some((one) => identityOf(one) === identityOf(data));
}

/**
 * The data that the service `old` writes to, and would no longer find where it left it. If the
 * service is removed, any of the `next` members may take its place.
 */
export function explainLostData(
  old: DataUser,
  next: readonly DataUser[],
  records: readonly DataRecord[],
  renames: Renames,
): LostData[] {
  const own = next.filter(({ owner }) => owner === old.owner);
  const successors = own.length > 0 ? own : next;
  const before = listMounts(old);
  return records.filter(isKept).flatMap((record) => {
    const isInImage = record.name === `${old.owner}/${IMAGE_VOLUMES}`;
    const roots = isInImage
      ? (record.paths ?? []).filter((path) => !resolvePath(before, path))
      : before.flatMap((one) => (one.data === keyOfData(record) && !one.readOnly ? one.path : []));
    if (roots.length === 0) return [];
    // A new read-only mount inside the data is usually a config file.
    const findGap = (successor: DataUser) => {
      const after = listMounts(successor);
      const inner = after.filter((one) => !one.readOnly).map(({ path }) => path);
      return [...roots, ...inner].find((path) => {
        const [was, now] = [resolvePath(before, path), resolvePath(after, path)];
        if (!roots.some((root) => isWithin(path, root))) return false;
        if (!isInImage)
          return (
            was?.data === keyOfData(record) &&
            !(isSameData(record, now?.data, renames) && now?.subpath === was.subpath)
          );
        const kept = keepsImageVolumes(successor.spec) && `${successor.owner}/${IMAGE_VOLUMES}`;
        const isTaken = now ? now.takesImageData : kept;
        return (
          !was && !(isTaken && isSameData(record, `${successor.owner}/${IMAGE_VOLUMES}`, renames))
        );
      });
    };
    const gaps = successors.map(findGap);
    const path = successors.length === 0 ? roots[0] : gaps.every(Boolean) && gaps[0];
    return path ? { record, text: describeLoss(record, path, old, successors, records) } : [];
  });
}

function describeLoss(
  record: DataRecord,
  path: string,
  { owner }: DataUser,
  successors: readonly DataUser[],
  records: readonly DataRecord[],
): string {
  const isNew = ({ data = ' ', path: own }: Mount) =>
    own === path && !data.includes(' ') && records.every(({ name }) => name !== data);
  const fresh = successors.flatMap(listMounts).find(isNew)?.data;
  if (fresh) return describeEmptyStart(fresh, record);
  const data = record.folders?.[0] ?? `the volume ${record.name}`;
  return `${owner} would no longer have ${data} at ${path}.`;
}

function describeEmptyStart(volume: string, { folders, name }: DataRecord): string {
  return `The volume ${volume} would start empty; the data stays in ${folders?.[0] ?? name}.`;
}

/** The data that new storage could be meant to be: unmounted data, or that of `twin`. */
export function findDataBeside(
  state: OrchestratorState,
  next: DataUser,
  twin: DataUser | undefined,
  renames: Renames,
): LostData[] {
  const recordsOf = (data: Pick<DataRecord, 'folders' | 'name'>) =>
    state.volumes.named(data.name).filter((one) => keyOfData(one) === keyOfData(data));
  const fresh = listDataMounts(next.owner, next.spec).filter(
    (one) => !one.isDisposable && recordsOf(one).length === 0,
  );
  const inImage = twin && state.volumes.named(`${twin.owner}/${IMAGE_VOLUMES}`);
  const ofTwin = twin ? listDataMounts(twin.owner, twin.spec).flatMap(recordsOf) : [];
  const candidates = [...(fresh.length > 0 ? findMeantData(state, next) : []), ...ofTwin];
  const beside = candidates.flatMap((record) => {
    const mount = fresh.find(({ path }) => record.paths?.includes(path));
    if (!mount || isSameData(record, keyOfData(mount), renames)) return [];
    return { record, text: describeEmptyStart(mount.folders?.[0] ?? mount.name, record) };
  });
  const ownImage = `${next.owner}/${IMAGE_VOLUMES}`;
  return [
    ...beside,
    ...(inImage ?? []).map((record) => ({ record, text: describeEmptyStart(ownImage, record) })),
  ].filter(({ record }) => isKept(record));
}
