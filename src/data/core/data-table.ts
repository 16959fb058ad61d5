/**
 * The records of data in the replicated state (ADR 0030). A record stands for one copy of a volume,
 * a host folder or an image's `VOLUME`s at one child, and outlives its service, its node and its
 * name.
 */
import { takeInTurns } from '../../core/base/collections/ledger.ts';
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { ServiceStop } from '../../core/model/messages/messages.ts';
import { limitFolders, type VolumeReport } from '../../core/model/messages/volume-ids.ts';

export interface DataRecord extends Omit<VolumeReport, 'id' | 'state'> {
  /** The first part of `name`, such as `db` or `db.1` (see `ownerOfVolume`). */
  readonly owner: string;
  readonly child: string;
  /** Orders the copies of an owner's data. An instance gets the free copy with the lowest one. */
  readonly replica: number;
  /** Absent until the child has reported the data. */
  readonly id?: string | undefined;
  /**
   * `planned`: no instance has run with the data yet. `lost` and `deleted` are an operator's
   * decisions, and last until the child stops reporting the id, so that a stale report cannot undo
   * them.
   */
  readonly state: VolumeReport['state'] | 'planned' | 'lost' | 'deleted';
  /**
   * What the record means for placement.
   *
   * - `used`: an instance was assigned the data, so its successors follow it.
   * - `unknown`: only the child has reported it. Its service follows it too.
   * - `unconfirmed`: the same, but the child is unlikely to have it (volumes/adopt-only-on-join).
   * - `none`: it is not listed, because it was deleted or given up, or is a move's invalid copy.
   */
  readonly binding: 'used' | 'unknown' | 'unconfirmed' | 'none';
  readonly createdAtMs: number;
  /** Only for a shared volume: the services that have used it at this child, newest first. */
  readonly users?: readonly DataRecordUser[] | undefined;
  /** The stop of a service that the parent has since removed (stops/local-stop-holds). */
  stop?: ServiceStop | undefined;
  /** The application whose deleted service has left the data behind. */
  leftBy?: string | undefined;
  /** The deletion has begun, so part of the data may be gone. */
  readonly isDeleting?: true | undefined;
  /** A person has chosen to start empty in its place (volumes/no-silent-empty-start). */
  readonly isAbandoned?: true | undefined;
  /** The other names that have had the data, or that a person has given it to. */
  readonly aliases?: readonly string[] | undefined;
  /** The `atMs` of the copy in `backup.stored`, if its store no longer has it. */
  readonly lostCopyAtMs?: number | undefined;
  /** The times in `backup` that were in the future, and when each was first reported. */
  readonly futureTimes?:
    | readonly { readonly claimedMs: number; readonly seenMs: number }[]
    | undefined;
}

interface DataRecordUser extends Pick<DataRecord, 'stop'> {
  readonly service: string;
}

export interface StoredData {
  readonly records: readonly DataRecord[];
  /** The removed children that still have records, oldest first. */
  readonly former: readonly string[];
}

const NONE: readonly DataRecord[] = [];

/** Records by a key. A per-site service has records at every site, so no change may visit all. */
class RecordIndex {
  readonly #groups = new Map<string, { all: Set<DataRecord>; list: DataRecord[] | null }>();
  readonly #keyOf: (record: DataRecord) => string;

  constructor(keyOf: (record: DataRecord) => string) {
    this.#keyOf = keyOf;
  }

  get keys(): Iterable<string> {
    return this.#groups.keys();
  }

  /** Returns the same array until one of its records changes. */
  get(key: string): readonly DataRecord[] {
    const group = this.#groups.get(key);
    if (!group) return NONE;
    group.list ??= [...group.all];
    return group.list;
  }

  set(record: DataRecord, isPresent: boolean): void {
    const key = this.#keyOf(record);
    const all = this.#groups.get(key)?.all ?? new Set();
    if (isPresent) all.add(record);
    else all.delete(record);
    if (all.size > 0) this.#groups.set(key, { all, list: null });
    else this.#groups.delete(key);
  }

  clear(): void {
    this.#groups.clear();
  }
}

export class DataTable {
  readonly #all = new RecordIndex(() => '');
  readonly #byOwner = new RecordIndex(({ owner }) => owner);
  readonly #byChild = new RecordIndex(({ child }) => child);
  readonly #byPlace = new RecordIndex(({ child, owner }) => `${owner} ${child}`);
  readonly #byData = new RecordIndex(keyOfData);
  readonly #indexes = [this.#all, this.#byOwner, this.#byChild, this.#byPlace, this.#byData];
  #former = new Set<string>();
  #size = 0;
  #forParent: readonly VolumeReport[] | undefined | null = null;

  /** Counts each shared volume, and the other records of an owner at one child as one. */
  get size(): number {
    return this.#size;
  }

  /** The listed records. The same applies to `of`, `at` and `allAt`. */
  all(): readonly DataRecord[] {
    return this.#all.get('').filter(isListed);
  }

  of(owner: string): readonly DataRecord[] {
    return this.#byOwner.get(owner).filter(isListed);
  }

  at(owner: string, child: string | null): readonly DataRecord[] {
    return this.#byPlace.get(`${owner} ${child}`).filter(isListed);
  }

  allAt(child: string): readonly DataRecord[] {
    return this.recordsAt(child).filter(isListed);
  }

  /** Whether the child has data of any service, including deleted ones. */
  hasAnyAt(child: string): boolean {
    return this.recordsAt(child).some(isListed);
  }

  /** All records at the child, listed or not. Returns the same array until one changes. */
  recordsAt(child: string): readonly DataRecord[] {
    return this.#byChild.get(child);
  }

  /** All records with a name such as `db/data`, listed or not. */
  named(volume: string): readonly DataRecord[] {
    return this.#byOwner.get(ownerInName(volume)).filter(({ name }) => name === volume);
  }

  /** For each volume and host folder, all of its records. The order may differ between replicas. */
  groups(): (readonly DataRecord[])[] {
    return [...this.#byData.keys].map((key) => this.#byData.get(key));
  }

  /** The records that their children have reported, and that still count. */
  reported(): readonly (DataRecord & { readonly id: string })[] {
    return this.#all
      .get('')
      .filter(hasId)
      .filter((one) => isListed(one) || (one.state !== 'deleted' && !this.#former.has(one.child)));
  }

  /** The listed records at removed children. */
  detached(): readonly DataRecord[] {
    return [...this.#former].flatMap((child) => this.allAt(child));
  }

  add(record: DataRecord): void {
    this.#change(record, true);
  }

  remove(record: DataRecord): void {
    this.#change(record, false);
  }

  update(record: DataRecord, change: Partial<Omit<DataRecord, 'child' | 'name' | 'owner'>>): void {
    const hasOtherKey = keyOfData({ ...record, ...change }) !== keyOfData(record);
    if (hasOtherKey) this.remove(record);
    this.#change(record, true, change);
  }

  /** The child's records stay, because a machine that rejoins is expected to have the data. */
  childRemoved(child: string): void {
    if (this.recordsAt(child).length > 0) this.#former.add(child);
    this.#forParent = null;
    if (this.#former.size <= limits.formerVolumeHolders) return;
    const oldest = [...this.#former].find((one) => !this.hasAnyAt(one)) ?? '';
    for (const record of this.recordsAt(oldest)) this.remove(record);
    this.#former.delete(oldest);
  }

  /** Whether the child was removed, and has not reported since. */
  isFormer(child: string): boolean {
    return this.#former.has(child);
  }

  childReported(child: string): void {
    if (this.#former.delete(child)) this.#forParent = null;
  }

  /** What a cluster reports to its parent. Returns the same array until a record changes. */
  get forParent(): readonly VolumeReport[] | undefined {
    if (this.#forParent !== null) return this.#forParent;
    const all = this.reported().flatMap((record) =>
      reportForParent(record).map((report) => ({ child: record.child, report })),
    );
    // Missing data comes first, so that the operator still sees it if the list is truncated.
    all.sort((a, b) => Number(b.report.state === 'missing') - Number(a.report.state === 'missing'));
    const kept = takeInTurns(all, ({ child }) => child).slice(0, limits.reportedVolumes);
    this.#forParent = kept.length > 0 ? limitFolders(kept.map(({ report }) => report)) : undefined;
    return this.#forParent;
  }

  restore({ former, records }: StoredData): void {
    for (const index of this.#indexes) index.clear();
    [this.#former, this.#size, this.#forParent] = [new Set(former), 0, null];
    for (const record of records) this.add(record);
  }

  toJSON(): StoredData {
    return { records: this.#all.get(''), former: [...this.#former] };
  }

  #change(record: DataRecord, isPresent: boolean, change?: Partial<DataRecord>): void {
    const count = () => {
      const records = this.at(record.owner, record.child);
      const shared = records.filter(({ users }) => users).length;
      return shared + Number(records.length > shared);
    };
    this.#size -= count();
    Object.assign(record, change);
    for (const index of this.#indexes) index.set(record, isPresent);
    this.#size += count();
    this.#forParent = null;
  }
}

/** Equal for the copies of one volume, or of one host folder of a service. */
export function keyOfData({ folders, name }: Pick<VolumeReport, 'folders' | 'name'>): string {
  return folders?.[0] === undefined ? name : `${name} ${folders[0]}`;
}

export function ownerInName(volume: string): string {
  return volume.slice(0, volume.indexOf('/'));
}

function isListed({ binding }: DataRecord): boolean {
  return binding !== 'none';
}

/** Whether instances are placed with this data. */
export function isConfirmed({ binding }: DataRecord): boolean {
  return binding === 'used' || binding === 'unknown';
}

/** Sorts the copies in the order in which instances get them. A restored one is only a stand-in. */
export function compareCopies(a: DataRecord, b: DataRecord): number {
  return a.replica - b.replica || Number(b.binding === 'used') - Number(a.binding === 'used');
}

export function hasId(record: DataRecord): record is DataRecord & { readonly id: string } {
  return record.id !== undefined;
}

/** The path to the node that has a volume with a backup, such as `ulm/box`. */
export function pathOfNode({ child, node }: DataRecord): string {
  return node ? `${child}/${node}` : child;
}

/** What a child says about data besides its name, id and state. Absent fields are undefined. */
export function detailsOf(data: Omit<VolumeReport, 'id' | 'state'>) {
  const { backup, beforeUpdate, folders, isDisposable, node, paths, sizeBytes, wasEmptied } = data;
  const { lastJob } = data;
  return {
    backup,
    beforeUpdate,
    folders,
    isDisposable,
    lastJob,
    node,
    paths,
    sizeBytes,
    wasEmptied,
  };
}

/** Returns nothing for the data of services that were declared here. */
function reportForParent(record: DataRecord & { readonly id: string }): VolumeReport[] {
  const { backup, id, name, owner, state } = record;
  const { level, name: service } = splitLevel(owner);
  if (level === 0 || state === 'deleted' || state === 'planned') return [];
  const ownerAbove = level === 1 ? service : `${service}.${level - 1}`;
  return [
    {
      ...detailsOf(record),
      name: ownerAbove + name.slice(owner.length),
      id,
      state: state === 'lost' ? 'missing' : state,
      node: backup && pathOfNode(record).slice(0, limits.nodePathLength),
    },
  ];
}
