/**
 * Groups similar nodes in a summary, and removes details when there are too many different groups.
 * As in VineIO's capacity grids (section 3.1.2), near nodes share a cell, and the cells grow with
 * the area of the summary. Exact positions are removed first, because what a node can run matters
 * more for placement.
 *
 * Invariants:
 *  - capacity/groups-keep-count: No node is lost: the sum of the counts of all points stays the
 *    same.
 *  - capacity/groups-hide-no-match: If a node meets a requirement, its group may meet it: details
 *    that differ between the nodes of a group become `UNCLEAR`, and circles grow. Only points
 *    promise resources.
 *  - capacity/idempotent-grouping: Grouping the result again changes nothing.
 */

import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import type { GuardLack } from '../model/messages/summary.ts';
import { type SummaryGroup, UNCLEAR } from '../model/messages/summary.ts';
import { cellOf, enclose } from './geo.ts';
import { mergeLevels } from './reclaimable.ts';
import { largestOf, ZERO } from './vectors.ts';

/**
 * Cell sizes in bits (see `cellOf`). A `SITE` cell is about 600 m wide, and its nodes are always
 * treated as being at the same position. A `TOWN` cell is about 10 km wide.
 */
const SITE = 16;
const TOWN = 12;
const REGION = 6;
const GLOBE = 0;

/** A group with cached values that are reused at every cell size. */
interface Member {
  readonly group: SummaryGroup;
  /** A grouping key, which is the same for groups that differ only in position and resources. */
  readonly key: string;
  /** The number of nodes in the group. */
  readonly nodes: number;
}

/**
 * Combines similar groups until there are at most `limit`, but at least two if some nodes have a
 * position and others have none. The points of combined groups are only concatenated: `mergePoints`
 * merges equal ones.
 */
export function gather(groups: readonly SummaryGroup[], limit: number): SummaryGroup[] {
  let members = combineSimilar(groups.map(memberOf), SITE);
  for (const coarser of steps(limit)) {
    if (members.length <= limit) break;
    members = coarser(members);
  }
  return members
    .sort((a, b) => compareText(a.key, b.key) || compareText(cellKey(a, SITE), cellKey(b, SITE)))
    .map(({ group }) => group);
}

/**
 * The steps that remove details, in order. Labels with very many values, such as a serial number,
 * are removed early: they identify single nodes, whose names a summary already lists, and keeping
 * them would force out all other details.
 */
function steps(limit: number): ((members: readonly Member[]) => Member[])[] {
  const cells = (from: number, to: number) => (members: readonly Member[]) => {
    let combined = combineSimilar(members, from);
    for (let bits = from - 1; bits >= to && combined.length > limit; bits -= 1)
      combined = combineSimilar(combined, bits);
    return combined;
  };
  return [
    cells(TOWN, TOWN),
    (members) => removeLabels(members, TOWN, limit, limit / 4),
    cells(TOWN - 1, REGION),
    (members) => removeLabels(members, REGION, limit, 1),
    (members) =>
      change(members, REGION, (group) => ({ ...group, labels: {}, unclearLabels: [UNCLEAR] })),
    cells(REGION - 1, GLOBE),
    (members) => {
      const runtimes = runtimesOf(members);
      return change(members, GLOBE, ({ lacksEngine: _, lacksGuards: __, ...group }) => ({
        ...group,
        runtimes,
      }));
    },
    (members) => change(members, GLOBE, (group) => ({ ...group, architecture: UNCLEAR })),
  ];
}

/**
 * Removes labels with more than `variety` values, starting with the most varied: first one label,
 * then two, then four, and so on.
 */
function removeLabels(
  members: readonly Member[],
  cellBits: number,
  limit: number,
  variety: number,
): Member[] {
  const keys = keysByVariety(members, variety);
  let combined = [...members];
  for (let count = 0; count < keys.length && combined.length > limit;) {
    count = Math.min(keys.length, Math.max(1, count * 2));
    const removed = new Set(keys.slice(0, count));
    combined = change(combined, cellBits, (group) => makeLabelsUnclear(group, removed));
  }
  return combined;
}

/**
 * The keys of labels with more than `variety` values, the most varied first. A missing label and an
 * unclear label also count as values.
 */
function keysByVariety(members: readonly Member[], variety: number): string[] {
  const valuesByKey = new Map<string, Set<string>>();
  const groupsByKey = new Map<string, number>();
  const add = (key: string, value: string) => {
    const values = valuesByKey.get(key);
    if (values) values.add(value);
    else valuesByKey.set(key, new Set([value]));
    groupsByKey.set(key, (groupsByKey.get(key) ?? 0) + 1);
  };
  for (const { group } of members) {
    for (const [key, value] of Object.entries(group.labels)) add(key, `=${value}`);
    for (const key of group.unclearLabels) add(key, UNCLEAR);
  }
  const varietyOf = (key: string) =>
    (valuesByKey.get(key)?.size ?? 0) + (groupsByKey.get(key) === members.length ? 0 : 1);
  return [...valuesByKey.keys()]
    .filter((key) => key !== UNCLEAR && varietyOf(key) > variety)
    .sort((a, b) => varietyOf(b) - varietyOf(a) || compareText(a, b));
}

function makeLabelsUnclear(group: SummaryGroup, keys: ReadonlySet<string>): SummaryGroup {
  const labels = Object.fromEntries(Object.entries(group.labels).filter(([key]) => !keys.has(key)));
  const distinct = [...new Set([...group.unclearLabels, ...keys])].sort();
  const isAnyUnclear = distinct.includes(UNCLEAR) || distinct.length > limits.labels;
  return { ...group, labels, unclearLabels: isAnyUnclear ? [UNCLEAR] : distinct };
}

function runtimesOf(members: readonly Member[]): string[] {
  const all = new Set(members.flatMap(({ group }) => group.runtimes));
  all.delete(UNCLEAR);
  return [UNCLEAR, ...[...all].sort().slice(0, 15)];
}

/** Changes each group, then combines the groups that have become similar. */
function change(
  members: readonly Member[],
  cellBits: number,
  changeGroup: (group: SummaryGroup) => SummaryGroup,
): Member[] {
  return combineSimilar(
    members.map(({ group }) => memberOf(changeGroup(group))),
    cellBits,
  );
}

function combineSimilar(members: readonly Member[], cellBits: number): Member[] {
  // Use nested maps, because a combined key would mean building a new long string for every cell
  // size.
  const cellsByKey = new Map<string, Map<string, Member[]>>();
  for (const member of members) {
    const cells = cellsByKey.get(member.key) ?? new Map<string, Member[]>();
    cellsByKey.set(member.key, cells);
    const cell = cellKey(member, cellBits);
    const others = cells.get(cell);
    if (others) others.push(member);
    else cells.set(cell, [member]);
  }
  const combined: Member[] = [];
  for (const cells of cellsByKey.values())
    for (const similar of cells.values()) combined.push(combine(similar));
  return combined;
}

function memberOf(group: SummaryGroup): Member {
  const labels = Object.keys(group.labels).sort();
  const values = labels.map((label) => group.labels[label]);
  const key = JSON.stringify([
    group.architecture,
    group.runtimes,
    labels,
    values,
    group.unclearLabels,
    group.lacksEngine,
    group.lacksGuards?.map(({ guard, remedy }) => [guard, remedy]),
  ]);
  return { group, key, nodes: group.points.reduce((nodes, { count }) => nodes + count, 0) };
}

function cellKey({ group }: Member, cellBits: number): string {
  return group.position ? cellOf(group.position, cellBits) : '';
}

function combine(members: readonly Member[]): Member {
  const first = must(members[0], 'a member');
  if (members.length === 1) return first;
  const circles = members.flatMap(({ group: { position, radiusKm }, nodes }) =>
    position ? [{ position, radiusKm, weight: nodes }] : [],
  );
  const levels = members.flatMap(({ group }) => group.reclaimable ?? []);
  const group = {
    ...first.group,
    ...(first.group.lacksGuards
      ? { lacksGuards: mergeLacks(first.group.lacksGuards, members) }
      : {}),
    ...(levels.length > 0 ? { reclaimable: mergeLevels(levels) } : {}),
    ...(circles.length > 0 ? enclose(circles) : {}),
    largest: members.reduce((largest, { group }) => largestOf(largest, group.largest), ZERO),
    points: members.flatMap(({ group }) => group.points),
  };
  return {
    group,
    key: first.key,
    nodes: members.reduce((nodes, member) => nodes + member.nodes, 0),
  };
}

/** All members have the same `lacks`, apart from the services that are exempt. */
function mergeLacks(lacks: readonly GuardLack[], members: readonly Member[]): GuardLack[] {
  return lacks.map((lack, at) => {
    const lists = members.map(({ group }) => group.lacksGuards?.[at]?.exempt);
    const all = new Set(lists.flatMap((list) => list ?? []));
    const isListed = !lists.includes(null) && all.size <= limits.summaryExemptions;
    return { ...lack, exempt: isListed ? [...all].sort((a, b) => a - b) : null };
  });
}

/** Compares code units, so that the order does not depend on the locale of the machine. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
