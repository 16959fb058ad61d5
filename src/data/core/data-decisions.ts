/** What a person decides about data that an instance waits for: to do without it, or to use it. */
import { scopeOfVolume } from '../../core/access/scopes.ts';
import { isEqual } from '../../core/base/equal.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import { ok } from '../../core/base/result.ts';
import type { KnownVolume } from '../../core/model/messages/volume-ids.ts';
import {
  fullVolumeName,
  isHostFolders,
  isImageVolumes,
  type VolumeReference,
} from '../../core/model/spec/volume.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { type DataRecord, hasId, ownerInName } from './data-table.ts';
import { changeKnownData, changeKnownDataOf, childrenToldOf, findAbsent } from './known-data.ts';
import { DataUsers } from './protection.ts';
import { releaseRecord } from './removed-children.ts';
import { isMounted, unmountedPathsOf } from './unmounted-data.ts';
import { servicesOf } from './volume-requests.ts';
import { ownerOfService } from './volumes.ts';

interface NamedData {
  readonly volume: string;
  readonly child?: string | undefined;
}

function findRecords(state: OrchestratorState, { child, volume }: NamedData): DataRecord[] {
  return state.volumes
    .named(volume)
    .filter((one) => one.child === (child ?? one.child))
    .filter((one) => one.binding !== 'none' || state.children.has(one.child));
}

/** Lets services start without data that is missing, or that is no longer mounted. */
function giveUp(state: OrchestratorState, records: readonly DataRecord[], changes: Changes): void {
  if (records.length === 0) return;
  changeKnownData(state, childrenToldOf(state, records), changes, () => {
    for (const record of records) {
      const isMissing = record.state === 'missing';
      state.volumes.update(record, isMissing ? { state: 'lost' } : { isAbandoned: true });
      if (!state.children.has(record.child)) releaseRecord(state, record, changes);
    }
  });
  changes.capacityFreed = true; // instances may have waited for the child that has the data
  for (const { child, name } of new Map(records.map((one) => [one.name, one])).values())
    changes.event(`volume/${name}`, `its loss on ${child} was accepted`, 'warning');
}

export const acceptVolumeLoss: RequestHandler<'acceptVolumeLoss'> = (state, request, changes) => {
  const { child, name, owner } = request;
  const volume = `${owner}/${name}`;
  const all = findRecords(state, { child, volume });
  const missing = all.filter((one) => one.state === 'missing');
  const children = [...new Set(missing.map((one) => one.child))];
  if (children.length > 1)
    return refuseRequest(
      'conflict',
      `volume ${volume} is missing on ${children.join(', ')}; name one of them with --on`,
    );
  const isUnmounted = (one: DataRecord) =>
    !one.isAbandoned && one.state !== 'lost' && unmountedPathsOf(state, one).length > 0;
  const records = missing.length > 0 ? missing : all.filter(isUnmounted);
  // A cluster may have no record of the data, in which case only the parent knows about it.
  const isInherited = (service: ServiceRecord) => (one: KnownVolume) =>
    fullVolumeName(ownerOfService(service), one) === volume;
  const waiting = [...state.services.values()].filter(
    (service) =>
      findAbsent(state, service).has(volume) ||
      service.knownVolumes?.filter(isInherited(service)).some((one) => one.paths && !one.isLost),
  );
  if (records.length + waiting.length === 0)
    return all.some((one) => one.state === 'lost' || one.isAbandoned)
      ? ok({ effect: 'unchanged', name: volume })
      : refuseRequest('not_found', describeNotMissing(state, { child, volume }));
  giveUp(state, records, changes);
  for (const service of [...waiting, ...servicesOf(state, owner)])
    inherit(
      state,
      service,
      service.knownVolumes?.filter((one) => !isInherited(service)(one)),
      changes,
    );
  return ok({ effect: 'changed', name: volume });
};

/**
 * Failure reasons use the root's name for a volume, so if the user has copied that name to a site,
 * this suggests the site's name for it.
 */
function describeNotMissing(state: OrchestratorState, { child, volume }: NamedData): string {
  const what = `missing or unmounted volume ${volume}${child ? ` on ${child}` : ''}`;
  const owner = ownerInName(volume);
  for (const service of state.services.values()) {
    const { level } = splitServiceKey(service.key);
    const own = `${owner}.${level}${volume.slice(owner.length)}`;
    const isOpen = (one: DataRecord) =>
      one.state === 'missing' || unmountedPathsOf(state, one).length > 0;
    if (state.volumes.named(own).some(isOpen) || findAbsent(state, service).has(own))
      return `${what}; at this site, use: tendril volume accept-loss ${own}`;
  }
  return what;
}

/** Gives unmounted data another name. Its node renames the folder when an instance needs it. */
export const adoptVolume: RequestHandler<'adoptVolume'> = (state, { child, from, to }, changes) => {
  if (!isEqual(scopeOfVolume(from), scopeOfVolume(to)) || from === to)
    return refuseRequest('invalid_request', 'name two different volumes of the same namespace');
  if (isHostFolders(from) || isHostFolders(to) || isImageVolumes(from) !== isImageVolumes(to))
    return refuseRequest(
      'invalid_request',
      `${from} and ${to} are different kinds of data; restore the earlier mount, or copy the files with tendril volume export and import`,
    );
  const sources = findRecords(state, { child, volume: from }).filter(
    (one) => hasId(one) && ['present', 'found'].includes(one.state) && !one.isDeleting,
  );
  if (sources.length === 0)
    return refuseRequest('not_found', `the data of volume ${from}${child ? ` on ${child}` : ''}`);
  if (sources.some((one) => isMounted(state, one)))
    return refuseRequest('conflict', `a service still mounts ${from}; apply the new name first`);
  if (state.volumes.named(to).length === 0 && !new DataUsers(state).applicationOf({ name: to }))
    return refuseRequest('not_found', `a service that mounts ${to}; apply it first`);
  const targets = state.volumes
    .named(to)
    .filter((target) => sources.some((source) => source.child === target.child));
  const taken = targets.find((one) => hasId(one) && ['present', 'found'].includes(one.state));
  if (taken)
    return refuseRequest('conflict', `${to} has its own data on ${taken.child}; delete it first`);
  giveUp(
    state,
    targets.filter((one) => one.state === 'missing'),
    changes,
  );
  addAlias(state, sources, to, changes);
  return ok({ effect: 'changed', name: to });
};

function addAlias(
  state: OrchestratorState,
  records: readonly DataRecord[],
  alias: string,
  changes: Changes,
): void {
  const others = records.filter(({ aliases }) => !aliases?.includes(alias));
  if (others.length === 0) return;
  changeKnownData(state, childrenToldOf(state, others), changes, () => {
    for (const record of others) {
      const aliases = [alias, ...(record.aliases ?? [])].slice(0, limits.dataAliases);
      state.volumes.update(record, { aliases, isAbandoned: undefined });
      changes.event(`volume/${record.name}`, `becomes ${alias} on ${record.child}`);
    }
  });
  changes.capacityFreed = true;
}

/** In a cluster, stores the data in a parent's assignment, and follows the decisions about it. */
export function takeKnownVolumes(
  state: OrchestratorState,
  service: ServiceRecord,
  known: readonly KnownVolume[] | undefined,
  changes: Changes,
): void {
  inherit(state, service, known, changes);
  const nameOf = (volume: VolumeReference) => fullVolumeName(ownerOfService(service), volume);
  for (const { from, id, isLost, paths, ...volume } of known ?? []) {
    if (!from && !isLost) continue;
    const records = findRecords(state, { volume: nameOf(from ?? volume) }).filter(
      (one) => one.id === id,
    );
    const isOpen = (one: DataRecord) =>
      one.state === 'missing' || (paths && !one.isAbandoned && one.state !== 'lost');
    if (from) addAlias(state, records, nameOf(volume), changes);
    else giveUp(state, records.filter(isOpen), changes);
  }
}

function inherit(
  state: OrchestratorState,
  service: ServiceRecord,
  known: readonly KnownVolume[] | undefined,
  changes: Changes,
): void {
  if (isEqual(service.knownVolumes, known)) return;
  // The other members are told only about absent data. Asking all of them for each member's change
  // would take cubic time.
  const absentWith = (knownVolumes: typeof known) => [
    ...findAbsent(state, { ...service, knownVolumes }).values(),
  ];
  const isNews = !isEqual(absentWith(service.knownVolumes), absentWith(known));
  const members =
    isNews && service.application ? state.servicesOfApplication(service.application) : [];
  const instances = [...new Set([service, ...members])].flatMap(({ key }) =>
    state.instancesOf(key),
  );
  const placed = instances.filter(({ child }) => child !== null);
  changeKnownDataOf(state, placed, changes, () => {
    service.knownVolumes = known;
  });
  changes.changedServices.add(service.key);
}
