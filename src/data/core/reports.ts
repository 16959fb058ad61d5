/**
 * Updates the records of a child's data from its reports (ADR 0030).
 *
 *  - volumes/adopt-only-on-join: Data that a child was never assigned attracts a service only if
 *    the child reports it when it joins, or in its first report after a restore.
 *  - volumes/omitted-is-unknown: Data that a truncated report omits keeps its last known state.
 */
import { scopeOfVolume } from '../../core/access/scopes.ts';
import { isEqual } from '../../core/base/equal.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { limitFolders, type VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { IMAGE_VOLUMES } from '../../core/model/spec/volume.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import { claimOn } from '../../core/orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { isInvalidCopy } from '../../services/volume-moves/core/records.ts';
import { noteFutureTimes } from './backup-status.ts';
import { chooseReplica, claimVolumes } from './claims.ts';
import {
  type DataRecord,
  type DataTable,
  detailsOf,
  hasId,
  isConfirmed,
  keyOfData,
  ownerInName,
} from './data-table.ts';
import { changeKnownData } from './known-data.ts';
import { dropReplacedCopies, findReplacedCopy, outdateRestoredCopies } from './removed-children.ts';
import { ownerOf } from './volumes.ts';

/** A machine may bring data with it, and reports that data as soon as it connects. */
const AFTER_JOIN_MS = 3_600_000;

type RecordChange = Parameters<DataTable['update']>[1];

export interface ChildVolumes {
  readonly child: string;
  readonly reports: readonly VolumeReport[];
  readonly isPartial?: true;
}

interface ReportedChanges {
  readonly changed: readonly (readonly [DataRecord, RecordChange])[];
  /** The records whose ids are gone, and are not missed. */
  readonly vacated: readonly DataRecord[];
  readonly added: readonly VolumeReport[];
}

/**
 * If the child remembers using a volume, its id is taken as current. If it does not, the child may
 * have been reinstalled, so recorded data is missing.
 */
export function compareReports(
  records: readonly DataRecord[],
  reports: readonly VolumeReport[],
  isPartial = false,
): ReportedChanges {
  const keyOf = ({ id, name }: Pick<DataRecord, 'id' | 'name'>) => `${name} ${id}`;
  const unseen = new Map(limitFolders(reports).map((report) => [keyOf(report), report]));
  const remembered = new Set(reports.filter(({ state }) => state !== 'found').map(keyOfData));
  const reported = records.filter(hasId).map((record) => {
    const report = unseen.get(keyOf(record));
    unseen.delete(keyOf(record));
    return { record, report };
  });
  const [changes, vacated]: [[DataRecord, RecordChange][], DataRecord[]] = [[], []];
  let missingFoldersLength = 0;
  for (const { record, report } of reported) {
    const wasUsed = record.state === 'present' || record.state === 'missing';
    const isMissed = wasUsed && !record.isDisposable && !remembered.has(keyOfData(record));
    if (report) changes.push([record, changeFrom(record, report)]);
    else if (!isMissed || [...unseen.values()].some((one) => isRenamed(record, one)))
      vacated.push(record);
    else {
      // Each report can list new folders, so the folders of missing data need their own limit.
      missingFoldersLength += record.folders ? JSON.stringify(record.folders).length : 0;
      const fits = missingFoldersLength <= limits.reportedFoldersLength;
      const state = isPartial ? record.state : 'missing';
      changes.push([record, { state, folders: fits ? record.folders : undefined }]);
    }
  }
  const missing = new Set(
    changes.flatMap(([record, { state }]) => (state === 'missing' ? keyOfData(record) : [])),
  );
  return {
    changed: changes.filter(([record, change]) => !isEqual({ ...record, ...change }, record)),
    vacated,
    // New data in the place of missing data is ignored until the loss has been accepted.
    added: [...unseen.values()]
      .filter((report) => report.state !== 'found' || !missing.has(keyOfData(report)))
      .slice(0, Math.max(0, 2 * limits.reportedVolumes - changes.length)),
  };
}

function changeFrom(record: DataRecord, report: VolumeReport): RecordChange {
  // A node that has restarted reports no size until it has measured the data again.
  const { folders = record.folders, paths = record.paths, sizeBytes = record.sizeBytes } = report;
  const { lastJob = record.lastJob } = report;
  return {
    ...detailsOf(report),
    folders,
    lastJob,
    paths,
    sizeBytes,
    state: stateAfter(record, report),
  };
}

function stateAfter({ state }: DataRecord, report: VolumeReport): DataRecord['state'] {
  if (state === 'deleted' || (state === 'lost' && report.state === 'missing')) return state;
  return report.state === 'found' && state !== 'found' ? 'present' : report.state;
}

function isRenamed(record: DataRecord, { id, name }: VolumeReport): boolean {
  return record.id === id && isEqual(scopeOfVolume(record.name), scopeOfVolume(name));
}

/** A pool node that has joined a formed cluster reports its data to that cluster. */
function compareAt(state: OrchestratorState, { child, isPartial, reports }: ChildVolumes) {
  const records = state.volumes.recordsAt(child);
  return claimOn(state, child)?.isMember
    ? { changed: [], vacated: records.filter(hasId), added: [] }
    : compareReports(records, reports, isPartial);
}

/** Whether `recordVolumes` would change the state. */
export function isNews(state: OrchestratorState, reported: ChildVolumes): boolean {
  const { child } = reported;
  const member = state.children.get(child);
  if (!member) return false;
  return (
    member.awaitsVolumeReport === true ||
    state.volumes.isFormer(child) ||
    Object.values(compareAt(state, reported)).some(({ length }) => length > 0) ||
    state.volumes.recordsAt(child).some((record) => isAdoptable(state, record))
  );
}

/** Applies a child's report of all its data. */
export function recordVolumes(
  state: OrchestratorState,
  reported: ChildVolumes,
  changes: Changes,
  { atMs, referenceMs }: { readonly atMs: number; readonly referenceMs: number },
): void {
  const { child } = reported;
  const member = state.children.get(child);
  if (!member) return;
  const mayBringData = member.awaitsVolumeReport || atMs - member.record.joinedAtMs < AFTER_JOIN_MS;
  member.awaitsVolumeReport = undefined;
  state.volumes.childReported(child);
  const before = new Map(state.volumes.recordsAt(child).map((one) => [one.id, one.state]));
  const endedJobs = new Set(state.volumes.recordsAt(child).map(({ lastJob }) => lastJob?.id));
  changeKnownData(state, [child], changes, () => applyReports(state, reported, atMs));
  for (const record of state.volumes.recordsAt(child).filter(hasId)) {
    const futureTimes = noteFutureTimes(record, referenceMs);
    if (!isEqual(futureTimes, record.futureTimes)) state.volumes.update(record, { futureTimes });
    const subject = `volume/${record.name}`;
    const wasMissing = ['missing', 'lost'].includes(before.get(record.id) ?? '');
    if (record.state === 'missing' && !wasMissing)
      changes.event(subject, `is missing on ${child}`, 'warning');
    if (record.state === 'present' && wasMissing) changes.event(subject, `is back on ${child}`);
    if (record.lastJob && !endedJobs.has(record.lastJob.id)) {
      const { id, problem, title } = record.lastJob;
      endedJobs.add(id);
      if (problem === undefined) changes.event(subject, `${title} finished on ${child}`);
      else changes.event(subject, `${title} failed on ${child}: ${problem}`, 'warning');
    }
    if (isAdoptable(state, record)) adoptRecord(state, record, { atMs, mayBringData }, changes);
  }
  if (!member.cordoned) outdateRestoredCopies(state, child);
  dropReplacedCopies(state, changes);
  changes.capacityFreed = true; // instances may have waited for this report
}

function applyReports(state: OrchestratorState, reported: ChildVolumes, atMs: number): void {
  const { child } = reported;
  const table = state.volumes;
  const { added, changed, vacated } = compareAt(state, reported);
  for (const [record, change] of changed) table.update(record, change);
  const renamed = new Map(added.map((one) => [one, vacated.find((old) => isRenamed(old, one))]));
  for (const record of vacated) {
    const { binding, folders, name } = record;
    const hasNewId =
      isConfirmed(record) && added.some((one) => keyOfData(one) === keyOfData(record));
    const keepsPlace = binding === 'used' || hasNewId;
    if (!keepsPlace || [...renamed.values()].includes(record)) table.remove(record);
    else table.update(record, { ...detailsOf({ folders, name }), id: undefined, state: 'present' });
  }
  for (const [report, former] of renamed) {
    const owner = ownerInName(report.name);
    const names = former && [former.name, ...(former.aliases ?? [])];
    const aliases = names?.filter((one) => one !== report.name).slice(0, limits.dataAliases);
    const data = { ...detailsOf(report), id: report.id, state: report.state, aliases };
    const vacant = table
      .at(owner, child)
      .find((one) => !hasId(one) && keyOfData(one) === keyOfData(report));
    const fresh = { name: report.name, owner, child, replica: 0, createdAtMs: atMs };
    if (vacant) table.update(vacant, data);
    else table.add({ ...data, ...fresh, binding: 'none' });
  }
}

/**
 * Whether reported data should be listed, or confirmed. It may fill at most half of the table and
 * half of an owner's share, so that a hostile child cannot block new services.
 */
function isAdoptable(state: OrchestratorState, record: DataRecord): boolean {
  const { binding, child, folders, name, owner } = record;
  // An instance may have been placed at an unconfirmed volume, and use it as its image's `VOLUME`.
  if (binding === 'unconfirmed') return !folders && wasAssigned(state, owner, child);
  if (binding !== 'none' || record.state === 'deleted' || record.state === 'lost') return false;
  const others = state.volumes.at(owner, child);
  return (
    (others.length < limits.ownedVolumes / 2 || name === `${owner}/${IMAGE_VOLUMES}`) &&
    !others.some((one) => keyOfData(one) === keyOfData(record)) &&
    !isInvalidCopy(state, child, name) &&
    state.volumes.size < limits.volumeSets / 2
  );
}

function adoptRecord(
  state: OrchestratorState,
  record: DataRecord,
  { atMs, mayBringData }: { readonly atMs: number; readonly mayBringData: boolean },
  changes: Changes,
): void {
  const { child, folders, name, owner } = record;
  const subject = `volume/${name}`;
  const isRestored = state.children.get(child)?.expectedVolumes?.includes(name);
  const isAssigned = wasAssigned(state, owner, child);
  const isUsed = state.volumes.at(owner, child).some(({ binding }) => binding === 'used');
  // A host folder also attracts other services, so its owner's assignment does not vouch for it.
  const isTrusted = mayBringData || isRestored || (isAssigned && !folders);
  const replica =
    (isRestored ? findReplacedCopy(state, record)?.replica : undefined) ??
    chooseReplica(state, owner, child, []);
  const binding = !isTrusted ? 'unconfirmed' : isUsed ? 'used' : 'unknown';
  state.volumes.update(record, { binding, replica });
  if (!isTrusted && !isAssigned) {
    const advice = 'to use this data, place the service there';
    changes.event(subject, `found on ${child}, which never ran its service; ${advice}`, 'warning');
    return;
  }
  const isInUse = name === `${owner}/${IMAGE_VOLUMES}` && claimAt(state, record, changes, atMs);
  if (record.state !== 'missing' && !isInUse && !(folders && isUsed))
    changes.event(subject, `found on ${child}`);
}

function wasAssigned(state: OrchestratorState, owner: string, child: string): boolean {
  return (
    state.children.get(child)?.expectedVolumes?.some((name) => ownerInName(name) === owner) ||
    state.volumes.at(owner, child).some((one) => !one.users && isConfirmed(one)) ||
    state.instancesOn(child).some((instance) => ownerOf(state, instance) === owner)
  );
}

/**
 * Binds the instances at a child to the `VOLUME`s of their image, which the child has just
 * reported. Returns false if there are no such instances.
 */
function claimAt(
  state: OrchestratorState,
  { child, owner }: DataRecord,
  changes: Changes,
  atMs: number,
): boolean {
  const instances = state.instancesOn(child).filter((one) => ownerOf(state, one) === owner);
  for (const instance of instances) {
    claimVolumes(state, instance, atMs);
    changes.changedServices.add(instance.service);
    changes.changedInstances.add(instance.id);
    changes.event(`instance/${instance.id}`, `stays on ${child}: its image has a VOLUME`);
  }
  return instances.length > 0;
}
