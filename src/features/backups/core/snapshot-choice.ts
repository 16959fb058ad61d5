/** Chooses a snapshot and the place to restore it, for the command line and the dashboard. */
import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../../core/base/clock-history.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { DataTarget } from './node-calls.ts';
import type { ListedSnapshot, VolumeSnapshot } from './snapshot.ts';

interface NoSnapshot {
  readonly code: 'not_found' | 'conflict';
  readonly what: string;
  readonly hint: string;
}

/**
 * Whether the snapshot is a backup. The others only undo an update or a restore, and stay local.
 */
export function isBackup({ trigger }: VolumeSnapshot): boolean {
  return trigger === 'schedule' || trigger === 'manual';
}

/**
 * Finds the snapshot that begins with `id`, or else the latest backup. Never guesses between sites,
 * or between the nodes of a service with several replicas.
 */
export function findSnapshot(
  {
    isComplete,
    items,
  }: { readonly items: readonly ListedSnapshot[]; readonly isComplete: boolean },
  { id, name, on }: DataTarget & { readonly id?: string | undefined },
  nowMs: number,
): Result<ListedSnapshot, NoSnapshot> {
  const matching = items.filter((one) =>
    id === undefined ? isBackup(one) : one.id.startsWith(id),
  );
  const ofNode = matching.filter((one) => currentPathOf(one) === on);
  const [latest, ...others] = ofNode.length > 0 ? ofNode : matching;
  const list = `List the snapshots: tendril volume snapshots ${name}.`;
  const conflict = (what: string, hint: string) =>
    refused({ code: 'conflict', what, hint } as const);
  if (!latest) {
    const what = `${id ? `snapshot ${id}` : 'a backup'} of ${name}${on ? ` from ${on}` : ''}`;
    const hint = isComplete
      ? `${list} To restore another site's, add --from.`
      : 'It may be in a place that did not respond. Try again once that place is reachable.';
    return refused({ code: 'not_found', what, hint });
  }
  if (id !== undefined && others.length > 0)
    return conflict(`several snapshots begin with ${id}`, list);
  if (others.some((one) => currentPathOf(one) !== currentPathOf(latest))) {
    const places = [...new Set([latest, ...others].map(placeOf))].sort();
    const what = `${name} has snapshots from ${places.slice(0, 10).join(', ')}`;
    return conflict(what, 'Choose a place with --on, or name a snapshot.');
  }
  const newer = findNewerThanLatest(latest, others, nowMs);
  if (!newer) return ok(latest);
  return conflict(
    `a clock was wrong, so ${shorten(latest.id)} is listed first although ${shorten(newer.id)} is newer`,
    `Name the snapshot that you want. ${list}`,
  );
}

/**
 * Finds a snapshot that was taken after `latest` had been copied, although it is sorted below.
 * A clock that was ahead raises the `order` of one box, which its successor inherits only when it
 * uploads a copy.
 */
export function findNewerThanLatest(
  latest: ListedSnapshot,
  others: readonly ListedSnapshot[],
  nowMs: number,
): ListedSnapshot | undefined {
  const { storedAtMs = 0 } = latest;
  if (!isClockSet(storedAtMs)) return undefined;
  return others.find(
    (one) =>
      one.id !== latest.id &&
      one.createdAtMs > storedAtMs &&
      one.createdAtMs <= (one.storedAtMs ?? nowMs) + CLOCK_SKEW_MAX_MS,
  );
}

/** The node that keeps the snapshot, or else the site that took it. */
export function originOf(snapshot: ListedSnapshot): string | undefined {
  return snapshot.locations.includes('local') ? keeperOf(snapshot) : snapshot.site || undefined;
}

/** Where a snapshot is restored unless the operator names a place. */
export function restorePlaceOf(snapshot: ListedSnapshot): string | undefined {
  return snapshot.dataOn ? currentPathOf(snapshot) : originOf(snapshot);
}

/** What a restore replaces, with the names that the application has declared. */
export function foldersOf({ hostFolders, volumes }: VolumeSnapshot): string[] {
  const names = volumes.map((name) => name.replace(/^[^/]+/, (owner) => splitLevel(owner).name));
  return [...names, ...hostFolders];
}

function pathOf({ node, site }: ListedSnapshot): string {
  return site === '' ? node : `${site}/${node}`;
}

/** The snapshots from before a move belong to the node that has the data now. */
function currentPathOf(snapshot: ListedSnapshot): string {
  return pathOf({ ...snapshot, node: snapshot.dataOn ?? snapshot.node });
}

export function keeperOf(snapshot: ListedSnapshot): string {
  return pathOf({ ...snapshot, node: snapshot.keptOn ?? snapshot.node });
}

/** The only box of a site usually has the site's name. */
export function placeOf(snapshot: ListedSnapshot): string {
  return snapshot.site.split('/').at(-1) === snapshot.node ? snapshot.site : pathOf(snapshot);
}

export function shorten(id = ''): string {
  return id.slice(0, 8);
}
