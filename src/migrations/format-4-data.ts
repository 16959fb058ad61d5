/**
 * Converts the two tables of data format 4, the volume sets and the reported ids, to records of
 * data. The replica numbers only tell the copies apart; copy-order.ts gives them their order.
 */
import type { VolumeReport } from '../core/model/messages/volume-ids.ts';
import { HOST_FOLDERS } from '../core/model/spec/volume.ts';
import { type DataRecord, ownerInName, type StoredData } from '../data/core/data-table.ts';

/** The volumes of one instance, or one shared volume. */
export interface VolumeSet
  extends Pick<DataRecord, 'child' | 'createdAtMs' | 'folders' | 'owner' | 'stop' | 'users'> {
  readonly names: readonly string[];
  readonly leftBy?: readonly { readonly name: string; readonly application: string }[];
  readonly deleting?: readonly string[];
  readonly isUsed: boolean;
  readonly isUnknown?: boolean;
  readonly isUnconfirmed?: boolean;
}

/** For host folders, one id stands for all `folders` of a service. */
export interface ReportedId extends Omit<VolumeReport, 'state'>, Pick<DataRecord, 'futureTimes'> {
  readonly state: Exclude<DataRecord['state'], 'planned'>;
}

type IdsByChild = readonly (readonly [child: string, ids: readonly ReportedId[]])[];

export interface Format4Data {
  /** Of each owner, the most recently released set comes last. */
  readonly volumes: readonly VolumeSet[];
  readonly volumeIds: { readonly current: IdsByChild; readonly former: IdsByChild };
}

export function convertData({ volumeIds, volumes }: Format4Data): StoredData {
  const unbound = new Map(
    [...volumeIds.former, ...volumeIds.current].map(([child, ids]) => [child, [...ids]]),
  );
  const takeId = (child: string, name: string) => {
    const ids = unbound.get(child) ?? [];
    const own = ids.filter((one) => one.name === name && one.state !== 'deleted');
    const id = own.find(({ state }) => state !== 'lost') ?? own[0];
    if (id) ids.splice(ids.indexOf(id), 1);
    return id;
  };
  const listed = volumes.flatMap((set, at) =>
    set.names.flatMap((name) => {
      const record = createRecord(set, name, volumes.length - at);
      const id = takeId(set.child, record.name);
      const folders = name === HOST_FOLDERS ? (set.folders ?? []) : [];
      // The oldest folder comes first, because it is the first to be dropped at the limit.
      const others = folders.filter((path) => path !== id?.folders?.[0]).reverse();
      const records: DataRecord[] = others.map((path) => ({ ...record, folders: [path] }));
      return id || records.length === 0 ? [...records, { ...record, ...id }] : records;
    }),
  );
  const unlisted = [...unbound].flatMap(([child, ids]) =>
    ids.map((id): DataRecord => {
      const owner = ownerInName(id.name);
      return { ...id, owner, child, replica: 0, binding: 'none', createdAtMs: 0 };
    }),
  );
  return { records: [...listed, ...unlisted], former: volumeIds.former.map(([child]) => child) };
}

function createRecord(set: VolumeSet, name: string, replica: number): DataRecord {
  const { child, createdAtMs, owner, stop, users } = set;
  return {
    name: `${owner}/${name}`,
    owner,
    child,
    replica,
    state: set.isUsed ? 'present' : 'planned',
    binding: set.isUnconfirmed ? 'unconfirmed' : set.isUnknown ? 'unknown' : 'used',
    createdAtMs,
    users: users?.map((user) => ({ ...user })),
    stop,
    leftBy: set.leftBy?.find((one) => one.name === name)?.application,
    isDeleting: set.deleting?.includes(name) || undefined,
  };
}
