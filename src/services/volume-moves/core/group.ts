/** Finds the instances and volumes that can only move together. */

import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { hostFoldersOf, overlaps } from '../../../core/model/spec/host-folders.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { fullVolumeName, isHostFolders } from '../../../core/model/spec/volume.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  applicationOfUser,
  type DataUser,
  foldersWrittenBy,
} from '../../../data/core/application-data.ts';
import { backupSettingsOf } from '../../../data/core/backup-settings.ts';
import { type DataRecord, hasId } from '../../../data/core/data-table.ts';
import { ownerOf } from '../../../data/core/volumes.ts';
import { isColocated, isOutdatedInstance } from '../../applications/core/members.ts';
import { isOnTrial } from '../../rollouts/core/versions.ts';
import { moveLimits } from './limits.ts';
import type { MovedData } from './schema.ts';

interface MovingInstance extends DataUser {
  readonly instance: InstanceRecord;
}

export interface MoveGroup {
  readonly child: string;
  readonly members: readonly MovingInstance[];
  readonly records: readonly DataRecord[];
  readonly data: Omit<MovedData, 'id'>;
}

/** The group has the instance's application, and whatever shares data with one of its members. */
export function findMoveGroup(state: OrchestratorState, first: InstanceRecord): MoveGroup {
  const child = must(first.child, 'a placed instance');
  const toMember = (instance: InstanceRecord) => ({
    instance,
    owner: ownerOf(state, instance),
    spec: state.specOf(instance),
  });
  const here = state.volumes.allAt(child);
  const isStaying = (one: InstanceRecord) => one !== first && one.leaving === null;
  const others = new Set(state.instancesOn(child).filter(isStaying).map(toMember));
  const members = [toMember(first)];
  for (const member of members)
    for (const other of others) {
      const sharesData = here.some((one) => usesData(member, one) && usesData(other, one));
      if (!sharesData && !areTied(member, other)) continue;
      others.delete(other);
      members.push(other);
    }
  const records = here.filter((one) => members.some((member) => usesData(member, one)));
  const names = records.map(({ name }) => name);
  const volumes = state.volumes
    .recordsAt(child)
    .filter((one) => names.includes(one.name) && hasId(one) && one.state !== 'deleted')
    .flatMap(({ name }) => (isHostFolders(name) ? [] : name));
  const { hostFolders } = foldersWrittenBy(members);
  const data = {
    owners: [...new Set(members.map(({ owner }) => owner))].sort(),
    volumes: volumes.sort(),
    hostFolders: withoutNested(hostFolders),
  };
  return { child, members, records, data };
}

/** `paths` must be sorted, so that each folder comes before its subfolders. */
export function withoutNested(paths: readonly string[]): string[] {
  return paths.filter((path, at) => !paths.slice(0, at).some((outer) => overlaps(outer, path)));
}

/** Includes the volumes that are no longer declared, because a rollback may need them. */
function usesData(user: DataUser, record: DataRecord): boolean {
  const { owner, spec } = user;
  if (record.owner === owner || (isColocated(spec) && record.owner === applicationOfUser(user)))
    return true;
  return spec.volumes.some((one) => record.name === fullVolumeName(owner, one));
}

function areTied(one: DataUser, other: DataUser): boolean {
  const areColocated = isColocated(one.spec) && isColocated(other.spec);
  if (areColocated && applicationOfUser(one) === applicationOfUser(other)) return true;
  return followsFolderOf(one, other) || followsFolderOf(other, one);
}

/** A per-node reader, such as a log collector, already runs on the target. */
function followsFolderOf({ spec }: DataUser, writer: DataUser): boolean {
  const written = foldersWrittenBy([writer]).hostFolders;
  return hostFoldersOf(spec)
    .filter(({ isWritable }) => isWritable || spec.replicas !== 'per-node')
    .some(({ path }) => written.some((one) => overlaps(one, path)));
}

/** Why the group cannot leave its child, or null if it can. */
export function findGroupObstacle(state: OrchestratorState, group: MoveGroup): string | null {
  const { child, data, members, records } = group;
  const scopes = members.map(({ instance }) => scopeOfInstance(instance.id));
  // This comes first, because the other reasons name instances that the user may not see.
  if (!scopes.every((scope) => isEqual(scope, scopes[0])))
    return 'a service of another namespace or orchestrator uses the same host folder';
  for (const member of members) {
    const obstacle = findMemberObstacle(state, member);
    if (obstacle !== null) return `${member.instance.id} ${obstacle}`;
  }
  const missing = records.find((one) => one.state === 'missing' || one.state === 'lost');
  if (missing) return `the volume ${missing.name} is missing on ${child}; restore it first`;
  if (records.some(({ isDeleting }) => isDeleting)) return 'one of its volumes is being deleted';
  if (new Set(data.volumes).size < data.volumes.length)
    return `${child} has several copies of its volumes, and only a single copy can leave a site`;
  const settings = members.flatMap(({ spec }) => backupSettingsOf(spec));
  if (data.hostFolders.length > 0 && !settings.some(({ hostFolders }) => hostFolders))
    return `it writes to the host folder ${data.hostFolders[0]}; to copy host folders too, set backup.hostFolders: true`;
  return Object.values(data).some(({ length }) => length > moveLimits.names)
    ? `at most ${moveLimits.names} services, volumes and host folders can move together`
    : null;
}

function findMemberObstacle(
  state: OrchestratorState,
  { instance, spec }: MovingInstance,
): string | null {
  const service = must(state.services.get(instance.service), 'a service');
  const isAtSite = state.children.get(instance.child ?? '')?.record.kind === 'cluster';
  if (spec.replicas === 'per-node') return 'runs on every node';
  if (isAtSite && isForEachPlace(spec)) return 'runs at every site, so it cannot leave its own';
  if (spec.placement.node !== undefined || (isAtSite && spec.placement.cluster === instance.child))
    return 'is pinned by spec.placement; remove that constraint first';
  if (service.deleting) return 'is being deleted';
  if (instance.isStaging || isOnTrial(service) || isOutdatedInstance(state, instance))
    return 'is being updated; try again afterwards';
  const isReplaced = instance.move ?? instance.migration ?? state.successorOf(instance.id);
  return isReplaced && !instance.move?.isWithData ? 'is already being replaced' : null;
}
