/**
 * Places a group of instances, all or none. Instances that must share a node form a bundle, which
 * gets a node with capacity for all of them. All bundles are placed at one site: on the
 * orchestrator's own nodes, or in one child cluster.
 */
import { add, fits, ZERO } from '../capacity/vectors.ts';
import type { ResourceVector } from '../model/messages/summary.ts';
import type { PlacementPolicyName } from '../model/spec/service.ts';
import { evaluate } from './filter.ts';
import { Ranking } from './ranking.ts';
import type { Candidate, Demand } from './requirement.ts';

export interface GroupMember {
  readonly service: string;
  readonly demand: Demand;
  readonly policy: PlacementPolicyName;
}

/** Instances that must share a node. */
export type Bundle = readonly GroupMember[];

/** A bundle and the child that was chosen for it. */
export interface PlacedBundle {
  readonly bundle: Bundle;
  readonly child: string;
}

/**
 * The maximum number of candidates to try for the first bundle, which bounds the time to place a
 * group.
 */
const FIRST_PLACES = 20;

/** No further first place is tried after this many checks, so a large group gets fewer attempts. */
const CHECKS_MAX = 2_000_000;

/**
 * Chooses a child for each bundle, or returns null if no site can hold them all. `nearTo` gives the
 * children on which a bundle may run relative to an already placed one, with null meaning any
 * child.
 */
export function placeGroup(
  bundles: readonly Bundle[],
  candidates: readonly Candidate[],
  nearTo: (placed: PlacedBundle, bundle: Bundle) => ((child: string) => boolean) | null,
): readonly PlacedBundle[] | null {
  const [first = []] = bundles;
  const need = needOf(bundles.flat());
  let open = candidates.filter(({ kind, summary }) => kind === 'node' || fits(need, summary.free));
  let checks = 0;
  for (let tried = 0; tried < FIRST_PLACES && checks < CHECKS_MAX; tried += 1) {
    checks += open.length * first.length;
    const best = bestFor(first, open);
    if (!best) return null;
    const isAtSite = ({ kind, name }: Candidate) =>
      best.kind === 'node' ? kind === 'node' : name === best.name;
    const site = new Map(candidates.filter(isAtSite).map((one) => [one.name, one]));
    site.set(best.name, best);
    const placed: PlacedBundle[] = [{ bundle: first, child: best.name }];
    let isAnyDistant = false;
    for (const bundle of bundles.slice(1)) {
      const conditions = placed.flatMap((other) => nearTo(other, bundle) ?? []);
      const near = [...site.values()].filter(({ name }) =>
        conditions.every((isNear) => isNear(name)),
      );
      checks += placed.length + site.size * (conditions.length + bundle.length);
      isAnyDistant ||= near.length < site.size;
      const chosen = bestFor(bundle, near);
      if (!chosen) break;
      site.set(chosen.name, chosen);
      placed.push({ bundle, child: chosen.name });
    }
    if (placed.length === bundles.length) return placed;
    // Rule out the whole site, unless distance was the problem. In that case rule out only this
    // node, because another node at the site may be close enough to the other bundles.
    open = open.filter((one) => (isAnyDistant ? one.name !== best.name : !isAtSite(one)));
  }
  return null;
}

function needOf(bundle: Bundle): ResourceVector {
  return bundle.reduce((sum, { demand }) => add(sum, demand.need), ZERO);
}

/**
 * Chooses the best candidate that fits the whole bundle, and returns it as it would be after the
 * placement. Returns null if none fits.
 */
function bestFor(bundle: Bundle, candidates: readonly Candidate[]): Candidate | null {
  const [first] = bundle;
  const hostPorts = bundle.flatMap(({ demand }) => demand.hostPorts);
  if (!first || new Set(hostPorts).size < hostPorts.length) return null;
  const need = needOf(bundle);
  const demands = bundle.map(({ demand }) => ({ ...demand, need }));
  const able = candidates.filter((candidate) =>
    demands.every((demand) => typeof evaluate(demand, candidate) !== 'string'),
  );
  const demand = { ...first.demand, need, exclude: new Map() };
  const best = Ranking.of(demand, first.policy, able).best();
  const chosen = able.find(({ name }) => name === best?.child);
  if (!best || !chosen) return null;
  return {
    ...chosen,
    summary: best.left,
    instancesOfService: chosen.instancesOfService + 1,
    usedHostPorts: new Set([...(chosen.usedHostPorts ?? []), ...hostPorts]),
  };
}
