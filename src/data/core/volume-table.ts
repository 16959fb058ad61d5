/** The volume sets in the replicated state (see volumes.ts), indexed by owner and by child. */
import type { VolumeSet } from '../../core/orchestrator/state/records.ts';
import { VolumeIdTable } from './volume-id-table.ts';

interface ReportedVolume extends Pick<VolumeSet, 'child' | 'isUnconfirmed' | 'owner'> {
  readonly name: string;
  readonly atMs: number;
}

/** A per-site service has sets at every site, so one change must not visit them all. */
interface OwnedSets {
  /** The most recently released set comes last. */
  sets: Set<VolumeSet>;
  /** `sets` as an array, or null after a change. */
  list: readonly VolumeSet[] | null;
  readonly byChild: Map<string | null, readonly VolumeSet[]>;
}

export class VolumeTable {
  readonly #owners = new Map<string, OwnedSets>();
  #size = 0;
  readonly ids = new VolumeIdTable();

  get size(): number {
    return this.#size;
  }

  all(): readonly VolumeSet[] {
    return [...this.#owners.keys()].flatMap((owner) => this.of(owner));
  }

  of(owner: string): readonly VolumeSet[] {
    const owned = this.#owners.get(owner);
    if (!owned) return [];
    owned.list ??= [...owned.sets];
    return owned.list;
  }

  /** The owner's volume sets at one child, both private and shared. */
  at(owner: string, child: string | null): readonly VolumeSet[] {
    return this.#owners.get(owner)?.byChild.get(child) ?? [];
  }

  /** The sets of all owners at one child. */
  allAt(child: string): readonly VolumeSet[] {
    return [...this.#owners.values()].flatMap(({ byChild }) => byChild.get(child) ?? []);
  }

  privateAt(owner: string, child: string | null): readonly VolumeSet[] {
    return this.at(owner, child).filter(({ users }) => !users);
  }

  /** The owner's volume sets that are not shared. */
  privateOf(owner: string): readonly VolumeSet[] {
    return this.of(owner).filter(({ users }) => !users);
  }

  /** The sets that decide where the owner's instances run (volumes/adopt-only-on-join). */
  confirmedOf(owner: string): readonly VolumeSet[] {
    return this.privateOf(owner).filter(({ isUnconfirmed }) => !isUnconfirmed);
  }

  /** Returns the owner's most recent volume set on this child. */
  findAt(owner: string, child: string): VolumeSet | undefined {
    return this.privateAt(owner, child).at(-1);
  }

  isDeleting(owner: string, name: string, child: string): boolean {
    return this.at(owner, child).some((set) => set.deleting?.includes(name));
  }

  /** Adds the volume set, or moves it to the end of its owner's list as the most recent one. */
  put(set: VolumeSet): void {
    this.remove(set);
    this.#insert(set, 'last');
  }

  #insert(set: VolumeSet, position: 'first' | 'last'): void {
    const owned: OwnedSets = this.#owners.get(set.owner) ?? {
      sets: new Set(),
      list: null,
      byChild: new Map(),
    };
    const others = this.at(set.owner, set.child);
    owned.sets = position === 'last' ? owned.sets.add(set) : new Set([set, ...owned.sets]);
    owned.byChild.set(set.child, position === 'last' ? [...others, set] : [set, ...others]);
    owned.list = null;
    this.#owners.set(set.owner, owned);
    this.#size += 1;
  }

  /** Whether the child has a volume of any service, including deleted ones. */
  hasAnyAt(child: string): boolean {
    return this.allAt(child).length > 0;
  }

  /** Adds a volume that a child has reported. Sets that instances have used take precedence. */
  adopt({ atMs, child, isUnconfirmed, name, owner }: ReportedVolume): void {
    const sets = this.privateAt(owner, child);
    for (const set of sets) set.names = [...new Set([...set.names, name])];
    if (!isUnconfirmed) for (const set of sets) set.isUnconfirmed = undefined;
    if (sets.length > 0) return;
    const set = { owner, child, names: [name], createdAtMs: atMs, isUsed: true, isUnknown: true };
    this.#insert(isUnconfirmed ? { ...set, isUnconfirmed } : set, 'first');
  }

  remove(set: VolumeSet): void {
    const owned = this.#owners.get(set.owner);
    if (!owned?.sets.delete(set)) return;
    const others = this.at(set.owner, set.child).filter((one) => one !== set);
    if (others.length > 0) owned.byChild.set(set.child, others);
    else owned.byChild.delete(set.child);
    owned.list = null;
    if (owned.sets.size === 0) this.#owners.delete(set.owner);
    this.#size -= 1;
  }

  restore(stored: readonly VolumeSet[]): void {
    this.#owners.clear();
    this.#size = 0;
    for (const set of stored) this.put(set);
  }

  toJSON(): readonly VolumeSet[] {
    return this.all();
  }
}
