/**
 * Keeps the services that share a volume on one child (ADR 0022).
 *
 * Invariant:
 *  - volumes/follow-shared-volumes: An instance runs at a child that has all of its existing shared
 *    volumes, or waits. It gets a new copy of one only if other replicas of its service use all
 *    existing copies, or if the service runs on each node or at each site.
 */
import { ok, type Result, refused } from '../../core/base/result.ts';
import { OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import {
  findCommonVolumes,
  fullVolumeName,
  isShared,
  type VolumeReference,
} from '../../core/model/spec/volume.ts';
import type { RefusalView } from '../../core/model/views/views.ts';
import type { InstanceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { compareCopies, isConfirmed } from './data-table.ts';
import type { FolderHomes } from './shared-folders.ts';
import {
  freeCopies,
  type GivenPlace,
  instancesUsing,
  otherUsers,
  ownerOf,
  ownerOfService,
  WAITS_FOR_VOLUMES,
} from './volumes.ts';

export interface SharedQuery extends Pick<InstanceRecord, 'id' | 'service' | 'place'> {
  readonly spec: ServiceSpec;
  /** The placements of this round, by instance. */
  readonly given: ReadonlyMap<string, GivenPlace>;
  /** An instance that will have stopped when this one starts. */
  readonly replaces?: string | undefined;
}

/** A volume, and the children whose copies no other replica is using, in their order. */
interface FreeCopies {
  readonly volume: string;
  readonly children: readonly string[];
  /** The children where the service has used the volume before. */
  readonly used: readonly string[];
}

/**
 * Narrows `keepers`, the children with the instance's own data, to those with its shared volumes.
 * Returns no children if the instance has neither. Refuses if no child has all of them.
 * `isEligible` says whether the service's placement allows a child.
 */
export function findSharedHomes(
  state: OrchestratorState,
  query: SharedQuery,
  keepers: FolderHomes,
  isEligible: (child: string) => boolean,
): Result<FolderHomes, readonly RefusalView[]> {
  const all = listFreeCopies(state, query);
  const [first] = all;
  if (!first) return ok(keepers);
  const hasOwnData = keepers.children.length > 0;
  const { children, what } = hasOwnData
    ? keepers
    : { children: first.children, what: `its volume ${first.volume}` };
  const complete = children.filter((child) => all.every((one) => one.children.includes(child)));
  if (complete.length === 0)
    return refused(
      children.map((child) => {
        const detail = `has ${what}, but ${describeLack(all, child)}`;
        return { child, kind: WAITS_FOR_VOLUMES, detail };
      }),
    );
  if (hasOwnData) return ok({ children: complete, what });
  const eligible = complete.some(isEligible) ? complete.filter(isEligible) : complete;
  return ok({ children: chooseCopies(state, query, first, eligible), what });
}

/** Why the instance cannot run at `child`, where a shared volume would start empty, or null. */
export function findVolumeElsewhere(
  state: OrchestratorState,
  query: SharedQuery,
  child: string,
): RefusalView | null {
  const detail = describeLack(listFreeCopies(state, query), child);
  return detail === null ? null : { child, kind: WAITS_FOR_VOLUMES, detail };
}

function describeLack(all: readonly FreeCopies[], child: string): string | null {
  const lacking = all.find(({ children }) => !children.includes(child));
  return lacking ? `the volume ${lacking.volume} is on ${lacking.children[0]}` : null;
}

function listFreeCopies(state: OrchestratorState, query: SharedQuery): readonly FreeCopies[] {
  const { given, id, place, replaces, spec } = query;
  if (place !== undefined && place !== OWN_NODES) return [];
  const service = ownerOf(state, query);
  const isAllowed = ({ child }: { readonly child: string }) =>
    place === undefined || state.children.get(child)?.record.kind !== 'cluster';
  return spec.volumes.flatMap((declared: VolumeReference) => {
    const volume = fullVolumeName(service, declared);
    // A volume that was shared once stays so, even if the spec has no `owner` any more.
    const records = state.volumes
      .named(volume)
      .filter((record) => isConfirmed(record) && (record.users || isShared(declared)))
      .sort(compareCopies);
    if (records.length === 0 && !isShared(declared)) return [];
    const planned = [...given].flatMap(([other, { child, owner, spec }]) => {
      const isUser = spec.volumes.some((one) => fullVolumeName(owner, one) === volume);
      return isUser && other !== id && !records.some((one) => one.child === child) ? child : [];
    });
    const copies = [...records, ...[...new Set(planned)].map((child) => ({ child }))];
    const staying = otherUsers(state, query, given).filter(
      (one) => !one.isLeaving && one.id !== replaces,
    );
    const free = freeCopies(copies.filter(isAllowed), staying).map(({ child }) => child);
    const used = records.filter(({ users }) => users?.some((user) => user.service === service));
    return free.length > 0
      ? { volume, children: [...new Set(free)], used: used.map(({ child }) => child) }
      : [];
  });
}

/**
 * Prefers the copies that the service has used (volumes/follow-own-data), then those that other
 * services are using, and then the others.
 */
function chooseCopies(
  state: OrchestratorState,
  query: SharedQuery,
  { used, volume }: FreeCopies,
  children: readonly string[],
): readonly string[] {
  const own = children.filter((child) => used.includes(child));
  const isInUse = (child: string) =>
    instancesUsing(state, volume, child).some(({ leaving }) => leaving === null);
  const inUse = own.length > 0 ? [] : children.filter(isInUse);
  if (inUse.length > 0) return inUse;
  const unplaced = otherUsers(state, query, query.given).filter(
    ({ child, isLeaving }) => child === null && !isLeaving,
  );
  return [...new Set([...own, ...children])].slice(0, 1 + unplaced.length);
}

/**
 * Describes a volume that this spec and another service would both use, although one of them does
 * not declare it as shared. Null if there is none.
 */
export function describeUnsharedVolume(
  state: OrchestratorState,
  service: string,
  { volumes }: ServiceSpec,
): string | null {
  for (const record of volumes.length > 0 ? state.services.values() : []) {
    const spec = record.specs.get(record.generation);
    if (!spec || record.deleting || record.key === service) continue;
    const other = { service: ownerOfService(record), volumes: spec.volumes };
    for (const [own, its] of findCommonVolumes({ service, volumes }, other)) {
      if (isShared(own) && isShared(its)) continue;
      const holder = isShared(own) ? record.key : service;
      const advice = `to share it, set owner: ${own.owner ?? its.owner} in service ${holder}`;
      return `service ${record.key} uses the volume ${fullVolumeName(service, own)}; ${advice}`;
    }
  }
  return null;
}
