/** Places groups of services that must start together because they are linked by `near`. */
import { must } from '../../../core/base/assert.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import { summariseRefusals } from '../../../core/placement/explain.ts';
import { evaluate } from '../../../core/placement/filter.ts';
import {
  type Bundle,
  type GroupMember,
  type PlacedBundle,
  placeGroup,
} from '../../../core/placement/group.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { refusalsOf } from '../../../core/placement/scoring.ts';
import { type NearUse, type NearUses, nameOf } from './near-uses.ts';

export interface StartingService extends GroupMember {
  /** The number of the service's instances. */
  readonly count: number;
  /** The services that this one uses and that start together with it. */
  readonly uses: readonly NearUse[];
}

/** The child chosen for each instance, keyed by service, or the reasons why the group must wait. */
export type GroupPlaces = Result<
  ReadonlyMap<string, string[]>,
  ReadonlyMap<string, readonly RefusalView[]>
>;

export function findGroupPlaces(
  group: ReadonlyMap<string, StartingService>,
  candidates: readonly Candidate[],
  uses: Pick<NearUses, 'isNear'>,
): GroupPlaces {
  for (const { demand, service } of group.values())
    if (candidates.every((candidate) => typeof evaluate(demand, candidate) === 'string'))
      return refuseGroup(group.keys(), service, refusalsOf(demand, candidates));
  // Each attempt of `placeGroup` asks about the same pairs of bundles.
  const known = new Map<Bundle, Map<Bundle, readonly NearUse[]>>();
  const nearTo = (placed: PlacedBundle, bundle: Bundle) => {
    const ofBundle = known.get(bundle) ?? new Map<Bundle, readonly NearUse[]>();
    const between = ofBundle.get(placed.bundle) ?? usesBetween(group, bundle, placed.bundle);
    known.set(bundle, ofBundle.set(placed.bundle, between));
    if (between.length === 0) return null;
    return (child: string) => between.every(({ near }) => uses.isNear(child, placed.child, near));
  };
  const placed = placeGroup(bundlesOf(group), candidates, nearTo);
  if (!placed) {
    const names = [...group.keys()].map(nameOf).join(', ');
    const refusal = { child: names, kind: 'resources', detail: 'do not fit near each other' };
    return refused(new Map([...group.keys()].map((service) => [service, [refusal]])));
  }
  const children = new Map([...group.keys()].map((service) => [service, [] as string[]]));
  for (const { bundle, child } of placed)
    for (const { service } of bundle) children.get(service)?.push(child);
  return ok(children);
}

/**
 * Builds the refusal for a whole group, which must wait because the service `lacking` cannot be
 * placed.
 */
export function refuseGroup(
  group: Iterable<string>,
  lacking: string,
  refusals: readonly RefusalView[],
): GroupPlaces {
  const [first] = refusals;
  const reason =
    refusals.length === 1 && first
      ? `${first.child} ${first.detail}`
      : summariseRefusals(refusals, 'candidate');
  const child = `service ${nameOf(lacking)}`;
  const others = [{ child, kind: 'near', detail: `cannot be placed: ${reason}` }];
  return refused(
    new Map(Array.from(group, (service) => [service, service === lacking ? refusals : others])),
  );
}

/**
 * The `near` constraints between the instances of two bundles. `near: node` never appears here,
 * because its two instances are in the same bundle.
 */
function usesBetween(
  group: ReadonlyMap<string, StartingService>,
  one: Bundle,
  other: Bundle,
): readonly NearUse[] {
  const between = (users: Bundle, used: Bundle) =>
    users.flatMap(({ service }) =>
      must(group.get(service), service).uses.filter(
        (use) => use.near !== 'node' && used.some((placed) => placed.service === use.service),
      ),
    );
  return [...between(one, other), ...between(other, one)];
}

function bundlesOf(group: ReadonlyMap<string, StartingService>): readonly Bundle[] {
  const links: [string, string][] = [];
  for (const { service, uses } of group.values()) {
    links.push([service, service]);
    for (const use of uses) if (use.near === 'node') links.push([service, use.service]);
  }
  return joinGroups(links).flatMap((names) =>
    bundlesOnNodes(names.map((name) => must(group.get(name), name))),
  );
}

/**
 * Splits the instances into bundles that each go on one node, with one instance of every service.
 * Extra instances of a used service may get a bundle of their own.
 */
function bundlesOnNodes(services: readonly StartingService[]): readonly Bundle[] {
  const nodes = Math.min(...services.map(({ count }) => count));
  const bundles: GroupMember[][] = Array.from({ length: nodes }, () => []);
  for (const service of services) {
    const isBound = service.uses.some(({ near }) => near === 'node');
    for (let at = 0; at < service.count; at += 1)
      if (at < nodes || isBound) bundles[at % nodes]?.push(service);
      else bundles.push([service]);
  }
  return bundles;
}

/** A name in the union-find forest of `joinGroups`. Each root also heads a list of its group. */
interface LinkedName {
  readonly name: string;
  parent?: LinkedName;
  next?: LinkedName;
  last?: LinkedName;
}

/**
 * Splits the names into the groups that the links connect. A link appends the group of its second
 * name to that of its first. The order matters, because instances are placed in it.
 */
export function joinGroups(links: Iterable<readonly [string, string]>): readonly string[][] {
  const all = new Map<string, LinkedName>();
  const rootOf = (name: string): LinkedName => {
    let at: LinkedName = all.get(name) ?? { name };
    all.set(name, at);
    while (at.parent) {
      const above: LinkedName = at.parent.parent ?? at.parent;
      at.parent = above;
      at = above;
    }
    return at;
  };
  for (const [one, other] of links) {
    const [first, second] = [rootOf(one), rootOf(other)];
    if (first === second) continue;
    (first.last ?? first).next = second;
    first.last = second.last ?? second;
    second.parent = first;
  }
  return Array.from(new Set([...all.keys()].map(rootOf)), (root) => {
    const names: string[] = [];
    for (let at: LinkedName | undefined = root; at; at = at.next) names.push(at.name);
    return names;
  });
}
