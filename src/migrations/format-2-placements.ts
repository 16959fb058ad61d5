/** Follows the decisions in a log of data format 2, to learn where instances and volumes are. */
import { volumeOwner } from '../core/model/spec/volume.ts';
import type { InstanceRecord } from '../core/orchestrator/state/records.ts';
import type { VolumeSet } from './format-4-data.ts';

export interface Format2Instance
  extends Pick<InstanceRecord, 'id' | 'place' | 'replaces' | 'service'> {
  readonly child: string | null;
  readonly leaving?: string | null;
}

export type Format2Decision = { readonly generation?: number; readonly to?: number } & (
  | ({ readonly do: 'create'; readonly number: number } & Format2Instance)
  | { readonly do: 'place'; readonly instance: string; readonly child: string }
  | { readonly do: 'unplace' | 'stop' | 'adopt' | 'keepVolumes'; readonly instance: string }
  | { readonly do: 'completeVersion' | 'failVersion'; readonly service: string }
);

/** The name and the volumes of the service with this key, unless it has been deleted. */
type FindService = (key: string) => { name: string; volumes: readonly string[] } | undefined;

export class Placements {
  /** Only those that are not stopping, oldest first. */
  readonly instances = new Map<string, Format2Instance>();
  nextNumber = 1;
  /** Only those that an instance has run with. The most recently used set comes last. */
  sets: VolumeSet[] = [];
  readonly #findService: FindService;

  constructor(findService: FindService) {
    this.#findService = findService;
  }

  follow(decision: Format2Decision, atMs: number): void {
    if (decision.do === 'create') {
      if (decision.number < this.nextNumber || !this.#findService(decision.service)) return;
      this.nextNumber = decision.number + 1;
      this.instances.set(decision.id, decision);
      this.touchVolumes(decision, atMs);
    }
    const known = 'instance' in decision && this.instances.get(decision.instance);
    if (!known) return;
    const instance = decision.do === 'place' ? { ...known, child: decision.child } : known;
    this.instances.set(known.id, decision.do === 'unplace' ? { ...known, child: null } : instance);
    this.touchVolumes(instance, atMs, decision.do === 'keepVolumes');
    if (decision.do === 'stop') this.instances.delete(known.id);
  }

  /** Makes the instance's set the most recent one. With `hasRun`, a missing set is added. */
  touchVolumes({ child, id, service: key }: Format2Instance, atMs: number, hasRun = false): void {
    const service = this.#findService(key);
    if (child === null || !service?.volumes.length) return;
    const owner = volumeOwner(id, service.name);
    const sets = this.sets.filter((set) => set.owner === owner && set.child === child);
    this.sets = this.sets.filter((set) => !sets.includes(set));
    const users = hasRun
      ? [...this.instances.values()].filter((one) => one.child === child && one.service === key)
      : [];
    while (sets.length < users.length)
      sets.push({ owner, child, names: [], createdAtMs: atMs, isUsed: true });
    for (const set of sets)
      this.sets.push({ ...set, names: [...new Set([...set.names, ...service.volumes])] });
  }

  deleteVolume({ child, name, owner }: Record<'child' | 'name' | 'owner', string>): void {
    this.sets = this.sets.map((set) =>
      set.owner === owner && set.child === child
        ? { ...set, names: set.names.filter((one) => one !== name) }
        : set,
    );
    this.sets = this.sets.filter(({ names }) => names.length > 0);
  }

  /** Every removal of a child gave its data up. */
  removeChild(child: string): void {
    this.sets = this.sets.filter((set) => set.child !== child);
    this.removeInstances((one) => one.child === child);
  }

  removeInstances(isRemoved: (instance: Format2Instance) => boolean): void {
    for (const one of this.instances.values()) if (isRemoved(one)) this.instances.delete(one.id);
  }

  /** The placed instances, without those whose successor has a place already. */
  listPlaced(): Format2Instance[] {
    const placed = [...this.instances.values()].filter(({ child }) => child !== null);
    const replaced = new Set(placed.map(({ replaces }) => replaces));
    return placed.filter(({ id }) => !replaced.has(id));
  }
}
