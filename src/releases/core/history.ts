/**
 * The stored history of each application. A service outside one counts as an application.
 *
 * Invariants:
 *  - releases/one-number: A release is numbered once, where it is declared. A rollback, a restart
 *    or a change of settings takes no number, and no region or site numbers a release again.
 *  - releases/stored-once: The entries of a history share the members that they have in common, in
 *    memory and in snapshots.
 */
import { isEqual } from '../../core/base/equal.ts';
import { convertLazily } from '../../core/base/json-texts.ts';
import type {
  GitCommit,
  ReleaseConversion,
  StoredProject,
} from '../../core/model/application-requests.ts';
import type { Labels } from '../../core/model/labels.ts';
import { jsonSizeOf } from '../../core/model/messages/json-size.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState, StatePart } from '../../core/orchestrator/state/state.ts';
import { releaseLimits } from './limits.ts';
import type { SiteRecord } from './site-record.ts';

/** A member as plain JSON. The spec of a service is in its stored form. */
export interface StoredMember {
  readonly kind: string;
  readonly name: string;
  readonly labels: Labels;
  readonly spec: unknown;
  readonly folderBytes?: number | undefined;
}

/** The generation of each service, by its key. Generations never leave the reconciler. */
export type Generations = Readonly<Record<string, number>>;

/** A release with the settings of one moment. */
export interface Revision {
  /** The number of the release, or 0 at a site whose parent has yet to send it. */
  readonly version: number;
  readonly createdAtMs: number;
  readonly author?: string | undefined;
  readonly cause: 'apply' | 'rollback' | 'failure' | 'settings' | 'restart';
  /** `worked` is the verdict on this very revision, and is never copied from an earlier one. */
  readonly outcome: 'open' | 'worked' | 'failed';
  /** Why the revision has failed or was halted. For `failure`: why the one before it has. */
  readonly reason?: string | undefined;
  /** For `settings`: what has changed, such as `the value VAT of site/ulm`. */
  readonly setting?: string | undefined;
  readonly generations: Generations;
}

/** A new release, or a return to an earlier one. */
export interface HistoryEntry extends Revision {
  readonly cause: 'apply' | 'rollback' | 'failure';
  /** For a return: the release. It differs from `version` only in entries of data format 4. */
  readonly sameAs?: number | undefined;
  /** For a return at a site: a person has asked for it there, unlike for a pin or a retreat. */
  readonly isRequested?: true | undefined;
  readonly commit?: GitCommit | undefined;
  readonly isSpread: boolean;
  /** Empty at a site, which receives only the services. See also lone-services.ts. */
  readonly members: readonly StoredMember[];
  /** Set for a per-site project. The patches of the last entry follow the sites' values. */
  readonly project?: StoredProject | undefined;
  /** The members and the project have been dropped to save space. */
  readonly isPruned?: true | undefined;
  /** The revisions until the next entry. Those with the cause `apply` are not listed to users. */
  readonly amendments?: readonly Revision[] | undefined;
}

/** A change of values that a per-site project has yet to be converted with. */
export interface PendingSetting {
  readonly setting: string;
  readonly author?: string | undefined;
  /** Absent if it may concern any site. */
  readonly site?: string | undefined;
}

export interface ReleaseHistory {
  /** Oldest first. */
  entries: readonly HistoryEntry[];
  /** At a site: the release that its parent wants. */
  assigned?: Pick<HistoryEntry, 'version' | 'commit'> | undefined;
  /** The last release to which all members on the own nodes have switched. */
  active?: number | undefined;
  /** At a site: the state of its state machine, apart from the versions of the members. */
  site?: SiteRecord | undefined;
  pendingSettings?: readonly PendingSetting[] | undefined;
  /** For a per-site project: the earlier entries that sites need, with today's values. */
  conversions?: readonly ReleaseConversion[] | undefined;
}

interface StoredHistory extends Omit<ReleaseHistory, 'entries'> {
  readonly subject: string;
  readonly members: readonly StoredMember[];
  /** Each member is an index into `members` (releases/stored-once). */
  readonly entries: readonly (Omit<HistoryEntry, 'members'> & { members: number[] })[];
}

export class HistoryTable implements StatePart {
  readonly sharesTexts = true;
  /** The subjects have the form of `subjectOf`. */
  readonly bySubject = new Map<string, ReleaseHistory>();

  toJSON() {
    return convertLazily(this.bySubject, ([subject, history]): StoredHistory => {
      const members = [...new Set(history.entries.flatMap((entry) => entry.members))];
      const indexes = new Map(members.map((member, at) => [member, at]));
      const entries = history.entries.map((entry) => ({
        ...entry,
        members: entry.members.flatMap((member) => indexes.get(member) ?? []),
      }));
      return { ...history, subject, members, entries };
    });
  }

  restore(stored: unknown = []): void {
    this.bySubject.clear();
    for (const { members, subject, ...history } of stored as StoredHistory[]) {
      const entries = history.entries.map((entry) => ({
        ...entry,
        members: entry.members.flatMap((at) => members[at] ?? []),
      }));
      this.bySubject.set(subject, { ...history, entries });
    }
  }
}

/** Identifies the history of a service, such as `application/shop` or `service/web`. */
export function subjectOf({ application, key }: ServiceRecord): string {
  return application === undefined ? `service/${key}` : `application/${application}`;
}

/** The key of the application or the service. */
export function keyOfSubject(subject: string): string {
  return subject.slice(subject.indexOf('/') + 1);
}

/** The services that are released together, except those that are being deleted. */
export function servicesOf(state: OrchestratorState, subject: string): readonly ServiceRecord[] {
  const key = keyOfSubject(subject);
  if (subject.startsWith('application/')) return state.servicesOfApplication(key);
  const service = state.services.get(key);
  return service && !service.deleting && service.application === undefined ? [service] : [];
}

export function findHistory(state: OrchestratorState, subject: string): ReleaseHistory | undefined {
  return state.part(HistoryTable).bySubject.get(subject);
}

export function openHistory(state: OrchestratorState, subject: string): ReleaseHistory {
  return state.part(HistoryTable).bySubject.getOrInsertComputed(subject, () => ({ entries: [] }));
}

export function forgetHistory(state: OrchestratorState, subject: string): void {
  state.part(HistoryTable).bySubject.delete(subject);
}

const NO_ENTRIES: readonly HistoryEntry[] = [];

export function entriesOf(state: OrchestratorState, subject: string): readonly HistoryEntry[] {
  return findHistory(state, subject)?.entries ?? NO_ENTRIES;
}

const knownRevisions = new WeakMap<readonly HistoryEntry[], readonly Revision[]>();

/** The entries, each followed by its amendments. */
export function revisionsIn(entries: readonly HistoryEntry[]): readonly Revision[] {
  return knownRevisions.getOrInsertComputed(entries, () =>
    entries.flatMap((entry) => [entry, ...(entry.amendments ?? [])]),
  );
}

/** The latest revision of a release, apart from the settings and restarts that are unproven. */
export function findProvenRevision(entries: readonly HistoryEntry[], release: number) {
  const isProven = ({ cause, outcome }: Revision) =>
    outcome === 'worked' || (outcome === 'open' && cause !== 'settings' && cause !== 'restart');
  return revisionsIn(entries).findLast((one) => one.version === release && isProven(one));
}

export function nextNumberIn(entries: readonly HistoryEntry[]): number {
  return Math.max(0, ...entries.map(({ version }) => version)) + 1;
}

/** Stores the entries within the limits. The last one and the last good one always stay. */
export function storeEntries(
  state: OrchestratorState,
  subject: string,
  entries: readonly HistoryEntry[],
): void {
  const history = openHistory(state, subject);
  const known = new Set(history.entries.map(({ members }) => members));
  const working = entries.findLast(({ outcome }) => outcome === 'worked');
  const recent = new Set(entriesWithFiles(entries));
  const shared: HistoryEntry[] = [];
  const needed = new Set<HistoryEntry>();
  for (const entry of entries) {
    const slim = recent.has(entry) ? entry : withoutConversions(entry);
    const stored = known.has(slim.members) ? slim : withSharedMembers(slim, shared);
    shared.push(stored);
    if (entry === working || entry === entries.at(-1)) needed.add(stored);
  }
  history.entries = withinLimits(shared, needed);
}

/** The entries whose images and artifacts are kept, including the last one that has worked. */
export function entriesWithFiles(entries: readonly HistoryEntry[]): HistoryEntry[] {
  const working = entries.findLast(({ outcome }) => outcome === 'worked');
  const newestFirst = new Set(entries.map(({ version }) => version).reverse());
  const versions = [...newestFirst].slice(0, releaseLimits.releasesWithFiles);
  return entries.filter((entry) => entry === working || versions.includes(entry.version));
}

/** The conversions grow with the number of sites, and a rollback can repeat them. */
function withoutConversions(entry: HistoryEntry): HistoryEntry {
  const { members, project } = entry;
  if (!project || Object.keys(project.converted).length === 0) return entry;
  const strip = (member: StoredMember): StoredMember =>
    member.kind === 'Service'
      ? { ...member, spec: { ...(member.spec as object), sitePatches: [] } }
      : member;
  return { ...entry, members: members.map(strip), project: { ...project, converted: {} } };
}

function withSharedMembers(entry: HistoryEntry, earlier: readonly HistoryEntry[]): HistoryEntry {
  const restored = earlier.findLast(({ version }) => version === entry.version);
  const candidates = Map.groupBy(
    [restored, earlier.at(-1)].flatMap((one) => one?.members ?? []),
    ({ name }) => name,
  );
  const share = (member: StoredMember) =>
    candidates.get(member.name)?.find((one) => isEqual(one, member)) ?? member;
  return { ...entry, members: entry.members.map(share) };
}

function withinLimits(
  entries: readonly HistoryEntry[],
  needed: ReadonlySet<HistoryEntry>,
): HistoryEntry[] {
  const { otherChanges, releases } = releaseLimits;
  const left = { releases, returns: releases, others: otherChanges };
  const measure = measureOnce();
  let bytes = 0;
  const kept = entries.toReversed().flatMap((entry) => {
    const { amendments: all = [] } = entry;
    const count = Math.min(all.length, left.others);
    const amendments = count === all.length ? entry.amendments : all.slice(all.length - count);
    left.others -= count;
    const isListed = (entry.cause === 'apply' ? left.releases-- : left.returns--) > 0;
    if (!isListed && !needed.has(entry)) return [];
    bytes += measure(entry);
    if (bytes <= releaseLimits.manifestBytes || needed.has(entry)) return { ...entry, amendments };
    return { ...entry, amendments, members: [], project: undefined, isPruned: true as const };
  });
  return kept.reverse();
}

const knownSizes = new WeakMap<object, number>();

/** Returns a function that gives the bytes which an entry adds to those measured before. */
function measureOnce(): (entry: HistoryEntry) => number {
  const seen = new Set<object>();
  const sizeOf = (part: object) => knownSizes.getOrInsertComputed(part, jsonSizeOf);
  return ({ members, project }) => {
    const added = members.filter((member) => !seen.has(member));
    for (const member of added) seen.add(member);
    return added.reduce((sum, member) => sum + sizeOf(member), project ? sizeOf(project) : 0);
  };
}

/** What the manifests of a history take in a snapshot. */
export function storedSizeOfHistory({ entries }: ReleaseHistory): number {
  return knownSizes.getOrInsertComputed(entries, () =>
    entries.map(measureOnce()).reduce((sum, bytes) => sum + bytes, 0),
  );
}
