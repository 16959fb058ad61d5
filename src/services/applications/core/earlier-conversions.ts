/**
 * The conversions of the earlier releases of a per-site project that sites may still be sent,
 * because they are held, pinned or rolled back, or may get a new box (ADR 0023).
 */

import type { ReleaseConversion } from '../../../core/model/application-requests.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findHistory, type HistoryEntry } from '../../../releases/core/history.ts';
import { patchesByPath } from '../../values/core/site-patches.ts';
import { retainedGenerations, rolloutOf } from '../../waves/core/records.ts';
import { isServiceMember } from './member-requests.ts';
import { historyOf, readMembers } from './records.ts';

type EntryId = Pick<HistoryEntry, 'createdAtMs' | 'version'>;

export function isSameEntry(one: EntryId, other: EntryId | undefined): boolean {
  return one.version === other?.version && one.createdAtMs === other.createdAtMs;
}

/** A failure amends an entry with the generations of another release, which do not count. */
function hasGeneration(entry: HistoryEntry, key: string, wanted: ReadonlySet<number> | undefined) {
  return [entry, ...(entry.amendments ?? [])].some(
    ({ generations, version }) => version === entry.version && wanted?.has(generations[key] ?? 0),
  );
}

/** The earlier entries of a project whose services are all kept for some site. */
export function findEntriesInUse(state: OrchestratorState, name: string): HistoryEntry[] {
  const earlier = historyOf(state, name).filter(
    ({ project }, at, all) => project && at < all.length - 1,
  );
  const services = earlier.length > 0 ? state.servicesOfApplication(name) : [];
  const kept = new Map(services.map((one) => [one.key, new Set(retainedGenerations(state, one))]));
  return earlier.filter((entry) =>
    Object.keys(entry.generations).every((key) => hasGeneration(entry, key, kept.get(key))),
  );
}

/** The latest conversions of an entry. Those that it was stored with describe its own tables. */
export function conversionOf(
  state: OrchestratorState,
  name: string,
  entry: HistoryEntry,
): ReleaseConversion {
  const { conversions } = findHistory(state, `application/${name}`) ?? {};
  const renewed = conversions?.find((one) => isSameEntry(one, entry));
  if (renewed) return renewed;
  const { createdAtMs, project, version } = entry;
  const services = readMembers(entry).filter(isServiceMember);
  const patches = Object.fromEntries(services.map((one) => [one.name, one.spec.sitePatches ?? []]));
  return { version, createdAtMs, converted: project?.converted ?? {}, patches };
}

/** The latest patches for a generation that the site at `path` is sent, by the paths of sites. */
export function findLatestPatches(
  state: OrchestratorState,
  service: ServiceRecord,
  generation: number,
  path: string,
): ReadonlyMap<string, string> {
  const { application = '', key } = service;
  const wanted = new Set([generation]);
  const entries = historyOf(state, application).filter(
    (one) => one.project && hasGeneration(one, key, wanted),
  );
  if (entries.length === 0) return new Map();
  // Releases that share a generation can still read different variables for it.
  const instance = state.instancesOn(path).find((one) => one.service === key);
  const pin = rolloutOf(state, service)?.pins.find(({ site }) => site === path);
  const release = pin?.version ?? instance?.rollback?.release ?? instance?.goodRelease;
  const entry = entries.findLast(({ version }) => version === release) ?? entries.at(-1);
  return patchesByPath(entry && conversionOf(state, application, entry).patches[key]);
}
