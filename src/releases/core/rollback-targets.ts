/**
 * Chooses the release to which a person's rollback returns.
 *
 * Invariant:
 *  - releases/rollback-rejects: A rollback rejects the release that it leaves. Only `--to` returns
 *    to that release, and a rollback without `--to` changes nothing after another rollback.
 */

import { splitServiceKey } from '../../core/base/parent-key.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { ReleaseChoice } from '../../core/model/application-requests.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import type { BlobReference } from '../../core/model/spec/artifact.ts';
import { contentsOf } from '../../core/model/spec/artifact.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { hasSameMembers, readMembers } from '../../services/applications/core/records.ts';
import {
  entriesOf,
  entriesWithFiles,
  type HistoryEntry,
  keyOfSubject,
  type Revision,
  revisionsIn,
  subjectOf,
} from './history.ts';
import { releaseLimits } from './limits.ts';
import { releasedContentsOf } from './lone-services.ts';

/** The entry whose members to restore, or null if the rollback has nothing to do. */
export function chooseRollback(
  state: OrchestratorState,
  subject: string,
  to: ReleaseChoice | undefined,
): Result<HistoryEntry | null, RequestRefusal> {
  const entries = entriesOf(state, subject);
  const current = entries.at(-1);
  if (!current) return refused(refuseUnknown(subject, to));
  const previous = findPrevious(entries, current);
  if (to === undefined && isRolledBack(entries)) return ok(null);
  const setting = to === undefined && refuseAfterSetting(subject, entries, previous);
  if (setting) return refused(setting);
  const version = to === undefined ? previous?.version : findRelease(entries, to);
  const own = entries.filter((one) => one.version === version);
  // Only a project is stored more completely by a later entry, which has its latest conversions.
  const target = own.find(({ isPruned, project }) => !isPruned && !project) ?? own.at(-1);
  if (!target) return refused(refuseUnknown(subject, to));
  if (version === current.version) return ok(null);
  const lost = explainLostContents(state, entries, target);
  if (lost === null) return ok(target);
  const what = `version ${version} of ${describeSubject(subject)} cannot be restored, because ${lost}; apply its files again`;
  return refused({ code: 'conflict', what, details: [] });
}

function findPrevious(entries: readonly HistoryEntry[], current: HistoryEntry) {
  return findLastGood(
    entries,
    (one) => one.version !== current.version && !hasSameMembers(one, current),
  );
}

/** The release for `rollback --to` that undoes a halted rollout. It cannot undo a setting. */
export function suggestRollback(state: OrchestratorState, service: ServiceRecord) {
  const subject = subjectOf(service);
  const entries = entriesOf(state, subject);
  const current = entries.at(-1);
  if (service.owner !== 'user' || !current || findLatestChange(entries)?.setting) return undefined;
  const previous = findPrevious(entries, current)?.version;
  return previous && chooseRollback(state, subject, previous).ok ? previous : undefined;
}

export function hasReleaseWorked(entries: readonly HistoryEntry[], { version }: Revision): boolean {
  return entries.some((one) => one.version === version && one.outcome === 'worked');
}

/** The last entry of a release that has worked and is not rejected, or else that has not failed. */
export function findLastGood(
  entries: readonly HistoryEntry[],
  isEligible: (entry: HistoryEntry) => boolean,
): HistoryEntry | undefined {
  const eligible = withoutRejected(entries).filter(isEligible);
  return eligible.findLast((one) => hasReleaseWorked(entries, one)) ?? eligible.at(-1);
}

function findLatestChange(entries: readonly HistoryEntry[]): Revision | undefined {
  const { amendments = [] } = entries.at(-1) ?? {};
  // A failed restart changes nothing, whereas a failed setting has been rolled back.
  const isChange = ({ cause }: Revision, at: number) =>
    cause !== 'apply' &&
    cause !== 'restart' &&
    (cause !== 'failure' || amendments[at - 1]?.cause !== 'restart');
  return amendments.findLast(isChange) ?? entries.at(-1);
}

export function isRolledBack(entries: readonly HistoryEntry[]): boolean {
  const { cause } = findLatestChange(entries) ?? {};
  return cause === 'rollback' || cause === 'failure';
}

/** A rollback after a change of settings is probably meant for that change. */
export function refuseAfterSetting(
  subject: string,
  entries: readonly HistoryEntry[],
  previous: Revision | undefined,
): RequestRefusal | null {
  const { setting } = findLatestChange(entries) ?? {};
  if (setting === undefined) return null;
  const instead = previous ? `, or add --to ${previous.version} to roll back the release` : '';
  const what = `the latest change to ${describeSubject(subject)} was not a release, but ${setting}; apply the earlier contents again to revert it${instead}`;
  return { code: 'conflict', what, details: [] };
}

/** The releases that a rollback has left, and to which none has returned since. */
export function findRejected(revisions: readonly Revision[]): ReadonlySet<number> {
  const rejected = new Set<number>();
  for (const [at, { cause, version }] of revisions.entries()) {
    const left = revisions[at - 1]?.version ?? 0;
    rejected.delete(version);
    if (cause !== 'apply' && left > version) rejected.add(left);
  }
  return rejected;
}

export function withoutRejected<One extends Revision>(revisions: readonly One[]): One[] {
  const rejected = findRejected(revisions);
  return revisions.filter((one) => one.outcome !== 'failed' && !rejected.has(one.version));
}

/** The number of the chosen release. A time stands for the release that was in force then. */
export function findRelease(entries: readonly HistoryEntry[], to: ReleaseChoice) {
  if (typeof to === 'number') return to;
  if ('atMs' in to)
    return revisionsIn(entries).findLast(
      ({ createdAtMs, outcome }) => createdAtMs <= to.atMs && outcome !== 'failed',
    )?.version;
  const matching = entries.filter(({ commit }) => commit?.id.startsWith(to.commit));
  const isAmbiguous = new Set(matching.map(({ commit }) => commit?.id)).size > 1;
  return isAmbiguous ? undefined : matching.at(-1)?.version;
}

export function refuseUnknown(subject: string, to: ReleaseChoice | undefined): RequestRefusal {
  const own = describeSubject(subject);
  const what =
    to === undefined
      ? `${own} has no earlier version that worked`
      : `${describeChoice(to)} of ${own}; list its versions with tendril history ${own.split(' ')[1]}`;
  return { code: 'not_found', what, details: [] };
}

function describeChoice(to: ReleaseChoice): string {
  if (typeof to === 'number') return `version ${to}`;
  return 'atMs' in to
    ? `a version from ${new Date(to.atMs).toISOString()} or earlier`
    : `a single commit ${to.commit}`;
}

/** For example, `application shop`. */
function describeSubject(subject: string): string {
  return `${subject.split('/', 1)[0]} ${splitServiceKey(keyOfSubject(subject)).name}`;
}

function explainLostContents(
  state: OrchestratorState,
  entries: readonly HistoryEntry[],
  target: HistoryEntry,
): string | null {
  if (target.isPruned) return 'its manifests were too large to keep';
  if (entriesWithFiles(entries).includes(target)) return null;
  const members = readMembers(target);
  const blobs = new Set(
    state.queries
      .flatMap((one) => [...(one.blobsInUse?.(state) ?? [])])
      .map(({ sha256 }) => sha256),
  );
  const isLost =
    blobsOfEntry(target).some(({ sha256 }) => !blobs.has(sha256)) ||
    state.queries.some((one) => members.some((member) => one.lacksImage?.(state, member)));
  const { releasesWithFiles } = releaseLimits;
  return isLost ? `only the last ${releasesWithFiles} keep their images and artifacts` : null;
}

/** The artifacts that a rollback to the entry needs. */
export function blobsOfEntry(entry: HistoryEntry): BlobReference[] {
  const artifacts = entry.members.filter(({ kind }) => kind === 'Artifact');
  // The cast is safe, because the spec was parsed with the schema of its kind.
  const own = artifacts.map(({ spec }) => spec as BlobReference);
  return [...own, ...(releasedContentsOf(entry.members)?.blobs ?? [])].map(contentsOf);
}
