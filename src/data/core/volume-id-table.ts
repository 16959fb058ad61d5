/** The ids of the volumes that each child has reported, in the replicated state (ADR 0057). */
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { limitFolders, type VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { isHostFolders } from '../../core/model/spec/volume.ts';

export interface VolumeRecord extends Omit<VolumeReport, 'state'> {
  /**
   * `lost` means that an operator has accepted the volume's loss, and `deleted` that an operator
   * has deleted it. Both states are kept until the child stops reporting the id, so that a stale
   * report cannot bring the volume back.
   */
  readonly state: VolumeReport['state'] | 'lost' | 'deleted';
  /** The times in `backup` that were in the future, and when each was first reported. */
  readonly futureTimes?: readonly { readonly claimedMs: number; readonly seenMs: number }[];
}

type RecordsByChild = readonly (readonly [child: string, records: readonly VolumeRecord[]])[];

export interface StoredVolumeIds {
  readonly current: RecordsByChild;
  readonly former: RecordsByChild;
}

const NONE: readonly VolumeRecord[] = [];

export class VolumeIdTable {
  #current = new Map<string, readonly VolumeRecord[]>();
  /**
   * The volume records of removed children, oldest first. A machine that rejoins under one of these
   * names is expected to have that data.
   */
  #former = new Map<string, readonly VolumeRecord[]>();
  #forParent: readonly VolumeReport[] | undefined | null = null;

  /** Returns the child's volume records. The same array is returned until they change. */
  of(child: string): readonly VolumeRecord[] {
    return this.#current.get(child) ?? this.#former.get(child) ?? NONE;
  }

  /**
   * The volume's records at all children, including removed ones. `volume` is a name such as
   * `db/data`.
   */
  named(volume: string): VolumeRecord[] {
    return [...this.#current.values(), ...this.#former.values()].flatMap((records) =>
      records.filter(({ name }) => name === volume),
    );
  }

  /** The current children that have records. */
  children(): string[] {
    return [...this.#current.keys()];
  }

  set(child: string, records: readonly VolumeRecord[]): void {
    this.#former.delete(child);
    if (records.length > 0) this.#current.set(child, records);
    else this.#current.delete(child);
    this.#forParent = null;
  }

  childRemoved(child: string): void {
    const records = this.of(child);
    this.set(child, NONE);
    if (records.length > 0) this.#former.set(child, records);
    const [oldest = ''] = this.#former.keys();
    if (this.#former.size > limits.formerVolumeHolders) this.#former.delete(oldest);
  }

  /**
   * What a cluster reports to its parent, or undefined if there is nothing. Returns the same array
   * until a record changes.
   */
  get forParent(): readonly VolumeReport[] | undefined {
    if (this.#forParent !== null) return this.#forParent;
    const reports = [...this.#current].flatMap(([child, records]) =>
      records.flatMap((record) => reportForParent(child, record)),
    );
    // Sort missing volumes first, so that the operator still sees them if the list is truncated.
    reports.sort((a, b) => Number(b.state === 'missing') - Number(a.state === 'missing'));
    this.#forParent =
      reports.length > 0 ? limitFolders(reports.slice(0, limits.reportedVolumes)) : undefined;
    return this.#forParent;
  }

  toJSON(): StoredVolumeIds {
    return { current: [...this.#current], former: [...this.#former] };
  }

  restore(stored: StoredVolumeIds): void {
    this.#current = new Map(stored.current);
    this.#former = new Map(stored.former);
    this.#forParent = null;
  }
}

/** The path to the node that has a volume with a backup, such as `ulm/box`. */
export function pathOfNode(child: string, { node }: VolumeRecord): string {
  return node ? `${child}/${node}` : child;
}

/**
 * Converts a volume record into a report for the parent. Returns nothing for deleted volumes and
 * for those of locally declared services.
 */
function reportForParent(child: string, record: VolumeRecord): VolumeReport[] {
  const { futureTimes: _, name: volume, state, ...rest } = record;
  const [owner = '', name] = volume.split('/');
  const { level, name: service } = splitLevel(owner);
  if (level === 0 || state === 'deleted') return [];
  const ownerAbove = level === 1 ? service : `${service}.${level - 1}`;
  const place = rest.backup && { node: pathOfNode(child, record).slice(0, limits.nodePathLength) };
  return [
    {
      ...rest,
      ...place,
      name: `${ownerAbove}/${name}`,
      state: state === 'lost' ? 'missing' : state,
    },
  ];
}

/**
 * Merges a child's volume reports into its records. If the child remembers using a volume, its id
 * is taken as current. If it does not, the child may have been reinstalled, so a recorded volume is
 * marked as missing.
 */
export function mergeReports(
  records: readonly VolumeRecord[],
  reports: readonly VolumeReport[],
): VolumeRecord[] {
  const keyOf = ({ id, name }: VolumeRecord) => `${name} ${id}`;
  const unseen = new Map(limitFolders(reports).map((report) => [keyOf(report), report]));
  const remembered = new Set(reports.flatMap(({ name, state }) => (state === 'found' ? [] : name)));
  let missingFoldersLength = 0;
  const kept = records.flatMap((record): VolumeRecord[] => {
    const report = unseen.get(keyOf(record));
    unseen.delete(keyOf(record));
    // A node that has restarted reports no size until it has measured the volume again.
    const { futureTimes, sizeBytes } = record;
    const lasting = {
      ...(futureTimes && { futureTimes }),
      ...(sizeBytes !== undefined && { sizeBytes }),
    };
    if (report) return [{ ...lasting, ...report, state: stateAfter(record, report) }];
    // Drop the record instead of marking it as missing. Host folders have no id, so a reinstalled
    // node can prove that they are back only by restoring them.
    if (isHostFolders(record.name) && !record.backup) return [];
    const wasUsed = record.state === 'present' || record.state === 'missing';
    if (!wasUsed || remembered.has(record.name)) return [];
    // Each report can list new folders, so the folders of missing volumes need their own limit.
    const { folders, ...rest } = record;
    missingFoldersLength += folders ? JSON.stringify(folders).length : 0;
    const fits = missingFoldersLength <= limits.reportedFoldersLength;
    return [{ ...(fits ? record : rest), state: 'missing' }];
  });
  const missing = new Set(kept.flatMap(({ name, state }) => (state === 'missing' ? name : [])));
  // Ignore new data under the name of a missing volume until the loss has been accepted.
  const added = [...unseen.values()].filter(
    ({ name, state }) => state !== 'found' || !missing.has(name),
  );
  return [...kept, ...added].slice(0, 2 * limits.reportedVolumes);
}

function stateAfter({ state }: VolumeRecord, report: VolumeReport): VolumeRecord['state'] {
  if (state === 'deleted' || (state === 'lost' && report.state === 'missing')) return state;
  return report.state === 'found' && state !== 'found' ? 'present' : report.state;
}
