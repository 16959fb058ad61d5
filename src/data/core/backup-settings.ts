/** Turns the `backup` fields of an application's services into one order for its nodes. */
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { BackupOrder } from '../../core/model/messages/backup-orders.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import {
  type BackupSettings,
  type CopyDestination,
  fullVolumeName,
  isHostFolders,
  NO_BACKUP,
} from '../../core/model/spec/volume.ts';
import { applicationOfUser, type DataUser, listDataMounts } from './application-data.ts';
import { keyOfData, ownerInName } from './data-table.ts';

const DEFAULT_KEEP = 7;
const NIGHTLY = '0 3 * * *';

export interface BackupSchedule {
  readonly cron: string;
  readonly timeZone: string;
}

/** The defaults, with the fields that an order sets. */
export interface BackupPolicy extends BackupOrder {
  readonly schedules: Readonly<Record<'snapshot' | 'verify', readonly BackupSchedule[]>>;
  readonly keep: number;
  readonly copyTo: CopyDestination[];
  /** No schedule or destination was chosen, so limits apply (backups/default-is-harmless). */
  readonly isDefault: boolean;
}

type NamedData = Pick<VolumeReport, 'folders' | 'name'>;

export function backupSettingsOf({ backup, volumes }: ServiceSpec): BackupSettings[] {
  return [backup, ...volumes.map((volume) => volume.backup)].filter(
    (one) => one !== undefined && one !== NO_BACKUP,
  );
}

/** Merges the settings, so that each service gets at least what it asks for. */
export function readBackupOrder(members: readonly DataUser[]): BackupOrder {
  const all = members.flatMap(({ spec }) => backupSettingsOf(spec));
  const valuesOf = <Field extends keyof BackupSettings>(field: Field) =>
    all.map((one) => one[field]).filter((value) => value !== undefined);
  const schedulesIn = (field: 'schedule' | 'verify') =>
    toList(
      all.flatMap(({ [field]: cron, timeZone }) =>
        cron ? { cron, ...(timeZone && { timeZone }) } : [],
      ),
    );
  const [keep, copyTo] = [valuesOf('keep'), valuesOf('copyTo')];
  const maxAges = valuesOf('restoreIfMissing').map(({ maxAge }) => maxAge);
  const order: BackupOrder = {
    schedule: schedulesIn('schedule'),
    verify: schedulesIn('verify'),
    timeZone: all.find(({ schedule, timeZone }) => timeZone && !schedule)?.timeZone,
    keep: keep.length > 0 ? Math.max(...keep) : undefined,
    copyTo: copyTo.length > 0 ? [...new Set(copyTo.flat())] : undefined,
    beforeUpdate: valuesOf('beforeUpdate').sort().at(-1),
    hostFolders: valuesOf('hostFolders').sort().at(-1),
    restoreMaxAgeMs: maxAges.length > 0 ? Math.min(...maxAges) : undefined,
    none: toList(listUnwanted(members).map(withoutLevel)),
    cache: toList(listCaches(members).map(withoutLevel)),
  };
  return Object.fromEntries(Object.entries(order).filter(([, value]) => value !== undefined));
}

/** A service that wants no backup does not end that of a volume which another one mounts too. */
function listUnwanted(members: readonly DataUser[]): string[] {
  const others = members.filter(({ spec }) => spec.backup !== NO_BACKUP);
  const wanted = others.flatMap(({ owner, spec }) =>
    spec.volumes.flatMap((one) => (one.readOnly ? [] : fullVolumeName(owner, one))),
  );
  return members.flatMap((member) => {
    const { owner, spec } = member;
    const hasNone = spec.backup === NO_BACKUP;
    const volumes = spec.volumes.flatMap((volume) => {
      const name = fullVolumeName(owner, volume);
      const isUnwanted = hasNone && !volume.readOnly && !wanted.includes(name);
      return volume.backup === NO_BACKUP || isUnwanted ? name : [];
    });
    if (others.length === 0) volumes.push(`${applicationOfUser(member)}/*`);
    const isShared = wanted.some((name) => ownerInName(name) === owner);
    return hasNone && !isShared ? [...volumes, `${owner}/*`] : volumes;
  });
}

function listCaches(members: readonly DataUser[]): string[] {
  const mounts = members.flatMap(({ owner, spec }) => listDataMounts(owner, spec));
  return mounts.filter(({ isDisposable }) => isDisposable).map(keyOfData);
}

function toList<Item>(items: readonly Item[]): Item[] | undefined {
  const distinct = new Map(items.map((item) => [JSON.stringify(item), item]));
  return items.length > 0 ? [...distinct.values()].slice(0, limits.backupOrderItems) : undefined;
}

function withoutLevel(key: string): string {
  return key.replace(/^[^/]+/, (owner) => splitLevel(owner).name);
}

/** Why the order leaves the data out of the backups, or undefined if it does not. */
export function findExemption(
  { cache = [], hostFolders, none = [] }: BackupOrder,
  data: NamedData,
): 'cache' | 'none' | undefined {
  const key = withoutLevel(keyOfData(data));
  if (cache.includes(key)) return 'cache';
  const isListed = none.includes(key) || none.includes(`${ownerInName(key)}/*`);
  return isListed || (hostFolders === false && isHostFolders(data.name)) ? 'none' : undefined;
}

/** Whether a person has said when to back up or where to, which lifts the default's limits. */
export function isChosen({ copyTo, schedule }: BackupOrder): boolean {
  return schedule !== undefined || copyTo !== undefined;
}

/**
 * The members of an application all have the same order. A standalone service with the name of the
 * application has its own, and then each gets at least what it asks for.
 */
export function policyOf(orders: readonly BackupOrder[]): BackupPolicy {
  const all = orders.length > 0 ? orders : [{}];
  const distinct = <Item>(items: readonly Item[]) => [
    ...new Map(items.map((item) => [JSON.stringify(item), item])).values(),
  ];
  const schedulesIn = (field: 'schedule' | 'verify', defaults: BackupOrder['schedule'] = []) =>
    distinct(
      all.flatMap(({ [field]: schedules = defaults, timeZone: zone = 'UTC' }) =>
        schedules.map(({ cron, timeZone = zone }) => ({ cron, timeZone })),
      ),
    );
  const maxAges = all.flatMap(({ restoreMaxAgeMs }) => restoreMaxAgeMs ?? []);
  return {
    schedules: {
      snapshot: schedulesIn('schedule', [{ cron: NIGHTLY }]),
      verify: schedulesIn('verify'),
    },
    keep: Math.max(...all.map(({ keep = DEFAULT_KEEP }) => keep)),
    copyTo: distinct(all.flatMap(({ copyTo }) => copyTo ?? 'store')),
    isDefault: !all.some(isChosen),
    beforeUpdate: all.find(({ beforeUpdate }) => beforeUpdate)?.beforeUpdate,
    hostFolders: all.find(({ hostFolders }) => hostFolders)?.hostFolders,
    restoreMaxAgeMs: maxAges.length > 0 ? Math.min(...maxAges) : undefined,
    none: distinct(all.flatMap(({ none = [] }) => none)),
    cache: distinct(all.flatMap(({ cache = [] }) => cache)),
    monthlyBudget: all.find(({ monthlyBudget }) => monthlyBudget)?.monthlyBudget,
    ...(all.every(({ hostFolders }) => hostFolders === false) && { hostFolders: false }),
    ...(all.every(({ beforeUpdate }) => beforeUpdate === false) && { beforeUpdate: false }),
  };
}
