/**
 * Groups services by application, whose volumes are snapshotted, restored and moved together. A
 * service outside an application counts as an application of one.
 */
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { hostFoldersOf, overlaps, writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import { toAbsolutePath } from '../../core/model/spec/paths.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import {
  fullVolumeName,
  HOST_FOLDERS,
  ownerOfVolume,
  possibleVolumesOf,
  volumeOwner,
} from '../../core/model/spec/volume.ts';

/** A service at one level of the tree. See `volumeOwner` for the format of `owner`. */
export interface DataUser {
  readonly owner: string;
  readonly spec: ServiceSpec;
}

/** Folders on a node: volumes by their full names, such as `db.1/data`, and host paths. */
export interface DataFolders {
  readonly volumes: readonly string[];
  readonly hostFolders: readonly string[];
}

export function dataUserOf(assignment: {
  readonly id: string;
  readonly service: string;
  readonly spec: ServiceSpec;
}): DataUser {
  return { owner: volumeOwner(assignment.id, assignment.service), spec: assignment.spec };
}

/** The service's application, with the namespace and the level of the service: `shop.1`. */
export function applicationOfUser({ owner, spec }: DataUser): string {
  return ownerOfVolume(owner, { name: '', owner: spec.application?.name });
}

/**
 * The folders that the services may write to. The volume for an image's `VOLUME`s may not exist.
 */
export function foldersWrittenBy(users: readonly DataUser[]): DataFolders {
  const volumes = users.flatMap(({ owner, spec }) =>
    possibleVolumesOf(spec)
      .filter((volume) => !('readOnly' in volume && volume.readOnly))
      .map((volume) => fullVolumeName(owner, volume)),
  );
  const hostFolders = users.flatMap(({ spec }) => writableFoldersOf(spec));
  return { volumes: [...new Set(volumes)].sort(), hostFolders: [...new Set(hostFolders)].sort() };
}

/**
 * The data of the application that these services make up: what they write, and its own volumes
 * that they only read, which a task or an operator may have filled.
 */
export function foldersOfApplication(members: readonly DataUser[]): DataFolders {
  const { hostFolders, volumes } = foldersWrittenBy(members);
  const owners = members.flatMap((member) => [member.owner, applicationOfUser(member)]);
  const own = members.flatMap(({ owner, spec }) =>
    spec.volumes
      .filter((volume) => owners.includes(ownerOfVolume(owner, volume)))
      .map((volume) => fullVolumeName(owner, volume)),
  );
  return { volumes: [...new Set([...volumes, ...own])].sort(), hostFolders };
}

/** A volume or a writable host folder of a spec, at one of its paths. */
export interface DataMount extends Pick<VolumeReport, 'folders' | 'isDisposable' | 'name'> {
  /** Absolute in a container, and relative to the working folder of a process. */
  readonly path: string;
}

const knownMounts = new WeakMap<ServiceSpec, { service: string; mounts: readonly DataMount[] }>();

/**
 * See `volumeOwner` for the format of `service`. The `VOLUME`s of the image are not included. The
 * result is cached, because each instance of a site is compared with all of the site's data.
 */
export function listDataMounts(service: string, spec: ServiceSpec): readonly DataMount[] {
  const known = knownMounts.get(spec);
  if (known?.service === service) return known.mounts;
  const volumes = spec.volumes.map((volume) => ({
    name: fullVolumeName(service, volume),
    path: volume.path.startsWith('/') ? toAbsolutePath(volume.path) : volume.path,
    isDisposable: volume.cache || undefined,
  }));
  const folders = hostFoldersOf(spec)
    .filter(({ isWritable }) => isWritable)
    .map(({ isCache, path, target }) => ({
      name: `${service}/${HOST_FOLDERS}`,
      folders: [path],
      path: target,
      isDisposable: isCache || undefined,
    }));
  const mounts = [...volumes, ...folders];
  knownMounts.set(spec, { service, mounts });
  return mounts;
}

export function haveCommonFolder(one: DataFolders, other: DataFolders): boolean {
  return (
    one.volumes.some((volume) => other.volumes.includes(volume)) ||
    one.hostFolders.some((path) => other.hostFolders.some((its) => overlaps(path, its)))
  );
}
