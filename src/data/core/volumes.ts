/**
 * Which instances have data, and where that lets them run. Writable host folders and the `VOLUME`s
 * of an image count as volumes (ADR 0030).
 *
 * Maintains state/exclusive-volumes (two instances of a service never share data) and
 * volumes/follow-own-data (an instance is placed where its data is).
 */

import { assert, must } from '../../core/base/assert.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import { describeRemedy } from '../../core/model/messages/volume-ids.ts';
import { hostFoldersOf } from '../../core/model/spec/host-folders.ts';
import { OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import {
  fullVolumeName,
  hasState,
  IMAGE_VOLUMES,
  isHostFolders,
  isImageVolumes,
  keepsImageVolumes,
  listedVolumesOf,
  possibleVolumesOf,
  type VolumeReference,
  volumeOwner,
} from '../../core/model/spec/volume.ts';
import type { RefusalView } from '../../core/model/views/views.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { replacedInstances } from '../../services/rollouts/core/versions.ts';
import { compareCopies, type DataRecord, isConfirmed, ownerInName } from './data-table.ts';

export function hasVolumes(state: OrchestratorState, instance: InstanceRecord): boolean {
  return isStateful(state, instance.service, state.specOf(instance));
}

/**
 * Whether instances of a service with this spec keep data on their node. Unlike `hasState`, this
 * includes the `VOLUME`s of the image, which are known only after a node has reported them.
 */
export function isStateful(state: OrchestratorState, service: string, spec: ServiceSpec): boolean {
  // Any of the service's volumes counts, because the data of a volume that was removed from the
  // spec moves into the image's `VOLUME` at the same path.
  return hasState(spec) || hasContainerVolume(state, service, spec, (one) => !isHostFolders(one));
}

/** Whether the spec may keep `VOLUME`s, and its service has a matching volume at any child. */
function hasContainerVolume(
  state: OrchestratorState,
  key: string,
  spec: ServiceSpec,
  matches: (name: string) => boolean,
): boolean {
  const service = state.volumes.size > 0 && keepsImageVolumes(spec) && state.services.get(key);
  if (!service) return false;
  return state.volumes
    .of(ownerOfService(service))
    .some((record) => !record.users && isConfirmed(record) && matches(record.name));
}

/** The volumes that instances of a service with this spec use. */
export function usedVolumesOf(
  state: OrchestratorState,
  service: string,
  spec: ServiceSpec,
): readonly VolumeReference[] {
  const volumes = listedVolumesOf(spec);
  const hasImageVolumes = hasContainerVolume(state, service, spec, isImageVolumes);
  return hasImageVolumes ? [...volumes, { name: IMAGE_VOLUMES }] : volumes;
}

/** The instances at a child that declare this volume, such as `shop/media`. */
export function instancesUsing(
  state: OrchestratorState,
  volume: string,
  child: string,
): readonly InstanceRecord[] {
  return state
    .instancesOn(child)
    .filter((instance) =>
      state
        .specOf(instance)
        .volumes.some((one) => fullVolumeName(ownerOf(state, instance), one) === volume),
    );
}

/** The name under which the service owns its volumes, such as `db`, or `db.1` for the parent's. */
export function ownerOfService({ key, service }: ServiceRecord): string {
  const { level } = splitServiceKey(key);
  return level === 0 ? service : `${service}.${level}`;
}

export function ownerOf(
  state: OrchestratorState,
  { id, service }: Pick<InstanceRecord, 'id' | 'service'>,
): string {
  return volumeOwner(id, must(state.services.get(service), `service ${service}`).service);
}

/**
 * Whether a staging instance will get the volumes of its predecessor at `child`. It has no volumes
 * of its own until the predecessor is gone, or until a move has brought them.
 */
export function inheritsVolumes(
  state: OrchestratorState,
  instance: InstanceRecord,
  child = instance.child,
): boolean {
  if (instance.awaitsData) return true;
  if (!instance.isStaging) return false;
  return replacedInstances(state, instance).some(
    (old) => old.child !== null && old.child === (child ?? old.child) && hasVolumes(state, old),
  );
}

/**
 * The instances with volumes of the same owner, including those that are stopping. A deleted one at
 * a cluster is left out: the cluster hands its volumes over by itself, without another round trip.
 */
export function instancesOfOwner(
  state: OrchestratorState,
  asked: Pick<InstanceRecord, 'id' | 'service'>,
): readonly InstanceRecord[] {
  const owner = ownerOf(state, asked);
  const isDeletedAtCluster = ({ child, leaving }: InstanceRecord) =>
    leaving === 'deleting' && state.children.get(child ?? '')?.record.kind === 'cluster';
  return state
    .instancesOf(asked.service)
    .filter((one) => hasVolumes(state, one) && ownerOf(state, one) === owner)
    .filter((one) => !inheritsVolumes(state, one) && !isDeletedAtCluster(one));
}

/**
 * A volume of `spec` that is being deleted at the child, such as `db/data`. Null if there is none.
 */
export function deletingVolume(
  state: OrchestratorState,
  owner: string,
  spec: ServiceSpec,
  child: string,
): string | null {
  const volume = [...listedVolumesOf(spec), ...possibleVolumesOf(spec)].find((one) =>
    isBeingDeleted(state, fullVolumeName(owner, one), child),
  );
  return volume ? fullVolumeName(owner, volume) : null;
}

export function isBeingDeleted(state: OrchestratorState, volume: string, child: string): boolean {
  const records = state.volumes.at(ownerInName(volume), child);
  return records.some(({ isDeleting, name }) => isDeleting && name === volume);
}

/** One record for each copy of the data that the service shares with no other, in their order. */
export function ownCopiesOf(state: OrchestratorState, service: string): DataRecord[] {
  const records = state.volumes.of(service).filter((one) => !one.users && isConfirmed(one));
  const copies = new Map<string, DataRecord>();
  for (const record of records.sort(compareCopies)) {
    const key = `${record.child} ${record.replica}`;
    if (!copies.has(key)) copies.set(key, record);
  }
  return [...copies.values()];
}

export interface VolumePlaces {
  /**
   * The children that hold unused volumes for the instance. If empty, it can be placed anywhere and
   * gets new volumes.
   */
  readonly keepers: readonly string[];
  /**
   * Returns an instance that is still using the volumes on this child. Null if there is none, or if
   * the child has a spare copy.
   */
  userAt(child: string, kind: 'node' | 'cluster', spec: ServiceSpec): string | null;
}

/** A placement in this round, which is not in the state yet. */
export interface GivenPlace {
  readonly service: string;
  readonly spec: ServiceSpec;
  readonly owner: string;
  readonly child: string;
}

/**
 * Determines where the instance may run, given the existing volumes (state/exclusive-volumes,
 * volumes/follow-own-data). See places.ts for `place`. `given` has this round's placements, keyed
 * by instance.
 */
export function volumePlaces(
  state: OrchestratorState,
  asked: Pick<InstanceRecord, 'id' | 'service' | 'place'>,
  given: ReadonlyMap<string, GivenPlace> = new Map(),
): VolumePlaces {
  const copies = ownCopiesOf(state, ownerOf(state, asked));
  const others = otherUsers(state, asked, given);
  const staying = others.filter(({ isLeaving }) => !isLeaving);
  const waiting = freeCopies(copies, staying);
  const { place } = asked;
  const isNode = ({ child }: DataRecord) => state.children.get(child)?.record.kind !== 'cluster';
  const open = place === undefined ? waiting : place === OWN_NODES ? waiting.filter(isNode) : [];
  // With N unplaced instances, each may take any of the first N free copies.
  const withoutPlace = 1 + staying.filter(({ child }) => child === null).length;
  // `userAt` is called for every child, so it must not scan all instances or copies.
  const usersAt = new Map<string | null, VolumeHolder[]>();
  for (const one of others) {
    const present = usersAt.get(one.child) ?? [];
    present.push(one);
    usersAt.set(one.child, present);
  }
  const copiesAt = new Map<string, number>();
  for (const { child } of copies) copiesAt.set(child, (copiesAt.get(child) ?? 0) + 1);
  const waitedFor = new Set(waiting.map(({ child }) => child));
  return {
    keepers: [...new Set(open.slice(0, withoutPlace).map(({ child }) => child))],
    userAt(child, kind, spec) {
      const present = usersAt.get(child) ?? [];
      // A node keeps the `VOLUME`s of an image for each instance, so it can run several of those.
      const isExclusive = kind === 'node' && hasState(spec);
      const rival = isExclusive && present.find((one) => hasState(one.spec));
      if (rival) return rival.id;
      const isFull = present.length >= (copiesAt.get(child) ?? 0);
      const isWaitedFor = waitedFor.has(child);
      return isFull && (isExclusive || isWaitedFor) ? (present[0]?.id ?? null) : null;
    },
  };
}

/** An instance that has volumes of the same owner, or will get them. */
export interface VolumeHolder {
  readonly id: string;
  readonly child: string | null;
  readonly spec: ServiceSpec;
  readonly isLeaving: boolean;
}

/** Lists the other instances that use the owner's volumes, including those placed in this round. */
export function otherUsers(
  state: OrchestratorState,
  asked: Pick<InstanceRecord, 'id' | 'service'>,
  given: ReadonlyMap<string, GivenPlace>,
): readonly VolumeHolder[] {
  const owner = ownerOf(state, asked);
  const known = instancesOfOwner(state, asked).map((one) => ({
    id: one.id,
    child: given.get(one.id)?.child ?? one.child,
    spec: state.specOf(one),
    isLeaving: one.leaving !== null,
  }));
  const planned = [...given].flatMap(([id, one]) =>
    one.owner === owner && !state.instances.has(id)
      ? { id, child: one.child, spec: one.spec, isLeaving: false }
      : [],
  );
  return [...known, ...planned].filter(({ id }) => id !== asked.id);
}

/** Returns the copies that none of these instances is using. */
export function freeCopies<Copy extends Pick<DataRecord, 'child'>>(
  copies: readonly Copy[],
  staying: readonly VolumeHolder[],
): readonly Copy[] {
  /** For each child, how many of its instances have no copy yet. */
  const users = new Map<string | null, number>();
  for (const { child } of staying) users.set(child, (users.get(child) ?? 0) + 1);
  return copies.filter(({ child }) => {
    const lacking = users.get(child) ?? 0;
    if (lacking > 0) users.set(child, lacking - 1);
    return lacking === 0;
  });
}

/** A human-readable description, such as `volume data` or `folder /srv/shop`. */
export function describeVolumes(spec: ServiceSpec): string {
  const list = (noun: string, names: readonly string[]) =>
    `${noun}${names.length === 1 ? '' : 's'} ${names.join(' and ')}`;
  const names = spec.volumes.map(({ name, owner }) => (owner ? `${owner}/${name}` : name));
  if (names.length > 0) return list('volume', [...new Set(names)]);
  const [folder] = hostFoldersOf(spec).toSorted((a, b) => +b.isWritable - +a.isWritable);
  return folder ? `folder ${folder.path}` : "image's data";
}

/**
 * The refusal kind for a child that holds an instance's data but cannot run it now, so that the
 * instance must wait (volumes/follow-own-data).
 */
export const WAITS_FOR_VOLUMES = 'volumes';

/**
 * Explains why each child that holds the instance's data refuses it. `what` describes the data,
 * such as `its volume data`.
 */
export function refusalsOfKeepers(
  state: OrchestratorState,
  keepers: readonly string[],
  refusals: readonly RefusalView[],
  what: string,
): readonly RefusalView[] {
  return keepers.map((child) => {
    const own = refusals.find((one) => one.child === child);
    const detail =
      state.volumes.isFormer(child) && !state.children.has(child)
        ? `had ${what}, but was removed; ${describeRemedy('VOLUME')}`
        : `has ${what}, but ${own?.detail ?? 'is not connected'}`;
    return { child, kind: WAITS_FOR_VOLUMES, cause: own?.kind, detail };
  });
}

/** Whether the instance's child has data of its service, or one of its shared volumes. */
export function hasRecordAt(state: OrchestratorState, instance: InstanceRecord): boolean {
  const service = ownerOf(state, instance);
  const isThere = (volume: string) =>
    state.volumes.at(ownerInName(volume), instance.child).some(({ name }) => name === volume);
  return (
    state.volumes.at(service, instance.child).some(({ users }) => !users) ||
    state.specOf(instance).volumes.some((volume) => isThere(fullVolumeName(service, volume)))
  );
}

/** Checks state/exclusive-volumes, for simulation and tests. */
export function assertVolumes(state: OrchestratorState): void {
  const users = new Map<string, string>();
  for (const instance of state.instances.values()) {
    const { child, id } = instance;
    if (
      state.children.get(child ?? '')?.record.kind !== 'node' ||
      !hasState(state.specOf(instance))
    )
      continue;
    const hasMovedAway = instance.leaving !== null && instance.move?.isWithData;
    const willNeverStart = instance.leaving !== null && instance.isStaging;
    if (hasMovedAway || willNeverStart || inheritsVolumes(state, instance)) continue;
    const owner = ownerOf(state, instance);
    const key = `${owner} ${child}`;
    assert(
      !users.has(key),
      `state/exclusive-volumes: ${users.get(key)} and ${id} have the same volumes on ${child}`,
    );
    users.set(key, id);
    assert(hasRecordAt(state, instance), `state/exclusive-volumes: volumes of ${id} on ${child}`);
  }
}
