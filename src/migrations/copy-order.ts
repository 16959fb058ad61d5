/**
 * Numbers the copies of data, so that their services go on as under data format 4. There, a service
 * that shrank kept its oldest instances, and one that grew got the copy that was released last.
 */
import { fullVolumeName } from '../core/model/spec/volume.ts';
import type { AppliedChanges } from '../core/orchestrator/state/changes.ts';
import type { InstanceRecord } from '../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../core/orchestrator/state/state.ts';
import type { DataRecord } from '../data/core/data-table.ts';
import { hasVolumes, inheritsVolumes, ownerOf } from '../data/core/volumes.ts';
import type { VolumeSet } from './format-4-data.ts';

interface OrderedCopy {
  readonly records: readonly DataRecord[];
  /** The position of the copy's instance by age, or the number of instances if it has none. */
  readonly user: number;
  /** Higher for a later release. */
  readonly release: number;
}

/**
 * A series is the copies that are ordered together: the private ones of an owner, such as `db`, or
 * those of one shared volume, such as `shop/media`. A place is a series and a child.
 */
export class ReplicaOrder {
  readonly #state: OrchestratorState;
  /** The releases of the copies at each place, oldest first. */
  readonly #releases = new Map<string, number[]>();
  /** The places whose data each instance may be using. */
  readonly #placesOf = new Map<string, readonly string[]>();
  #nextRelease = 1;

  /** `sets` are those of the snapshot from which `state` was converted. */
  constructor(state: OrchestratorState, sets: readonly VolumeSet[]) {
    this.#state = state;
    for (const { child, names, owner, users } of sets)
      append(
        this.#releases,
        `${users ? `${owner}/${names[0]}` : owner} ${child}`,
        this.#nextRelease++,
      );
    for (const instance of state.instances.values())
      this.#placesOf.set(instance.id, this.#findPlaces(instance));
  }

  entryApplied({ changedInstances, removedInstances }: AppliedChanges): void {
    for (const id of [...changedInstances, ...removedInstances]) {
      const instance = this.#state.instances.get(id);
      const places = instance ? this.#findPlaces(instance) : [];
      for (const place of this.#placesOf.get(id) ?? [])
        if (!places.includes(place)) this.#release(place);
      this.#placesOf.set(id, places);
    }
  }

  /** The copies in use come first, by the age of their instances, then the last released. */
  renumber(): void {
    const { instances, volumes } = this.#state;
    const users = new Map<string, number[]>();
    const byAge = [...instances.values()]
      .filter((one) => !inheritsVolumes(this.#state, one))
      .sort((a, b) => a.createdAtMs - b.createdAtMs || (a.id < b.id ? -1 : 1));
    for (const [age, instance] of byAge.entries())
      for (const place of this.#findPlaces(instance)) append(users, place, age);
    const records = new Map<string, DataRecord[]>();
    for (const record of volumes.all()) append(records, placeOf(record), record);
    const series = new Map<string, OrderedCopy[]>();
    for (const [place, all] of records)
      for (const [at, replica] of listReplicas(all).entries())
        append(series, place.slice(0, place.indexOf(' ')), {
          records: all.filter((one) => one.replica === replica),
          user: users.get(place)?.[at] ?? byAge.length,
          release: this.#releases.get(place)?.at(-1 - at) ?? 0,
        });
    // An owner's private series sorts first, so that its next volume joins the private copy.
    const highest = new Map<string, number>();
    for (const [, copies] of [...series].sort(([a], [b]) => (a < b ? -1 : 1)))
      for (const copy of copies.sort((a, b) => a.user - b.user || b.release - a.release)) {
        const owner = copy.records[0]?.owner ?? '';
        const replica = (highest.get(owner) ?? 0) + 1;
        highest.set(owner, replica);
        for (const record of copy.records) volumes.update(record, { replica });
      }
  }

  #findPlaces(instance: InstanceRecord): string[] {
    const { child, leaving } = instance;
    if (child === null || leaving !== null || !hasVolumes(this.#state, instance)) return [];
    const owner = ownerOf(this.#state, instance);
    const names = this.#state.specOf(instance).volumes.map((one) => fullVolumeName(owner, one));
    return [...new Set([owner, ...names])].map((series) => `${series} ${child}`);
  }

  /** Of several copies in a cluster, an instance releases the most recent one. */
  #release(place: string): void {
    const [series = '', child = ''] = place.split(' ');
    const records = this.#state.volumes.at(series.split('/')[0] ?? '', child);
    const { length } = listReplicas(records.filter((one) => placeOf(one) === place));
    const others = (this.#releases.get(place) ?? []).slice(0, Math.max(0, length - 1));
    this.#releases.set(place, [...others, this.#nextRelease++]);
  }
}

function placeOf({ child, name, owner, users }: DataRecord): string {
  return `${users ? name : owner} ${child}`;
}

function listReplicas(records: readonly DataRecord[]): number[] {
  return [...new Set(records.map(({ replica }) => replica))].sort((a, b) => a - b);
}

function append<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  if (!lists.get(key)?.push(item)) lists.set(key, [item]);
}
