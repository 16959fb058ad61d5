/** Chooses the child on which all instances of a move fit. */
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { excludeClosedChildren } from '../../../data/core/closed-children.ts';
import { findImpaired } from '../../conditions/core/steering.ts';
import { findGroupPlaces, type StartingService } from '../../connections/core/near-groups.ts';
import type { Placer } from '../../scheduling/core/placer.ts';
import { excludeLackingChildren } from '../../values/core/child-specs.ts';
import { findOtherCopy, findRemainingGroup } from './advance.ts';
import type { VolumeMove } from './records.ts';

const SHOWN_REFUSALS = 3;

/** Data leaves its site only for a site that the user has named. Refuses with the reasons. */
export function chooseMoveTarget(
  state: OrchestratorState,
  placer: Pick<Placer, 'candidatesAt' | 'demandOf'>,
  move: VolumeMove,
  nowMs: number,
): Result<string, string> {
  const group = findRemainingGroup(state, move);
  if (!group.ok) return group;
  const { from, wanted } = move;
  const named = wanted.cluster ?? wanted.node;
  const candidates = placer
    .candidatesAt(nowMs)
    .filter(({ kind, name }) => name !== from && (named ? name === named : kind === 'node'));
  if (candidates.length === 0)
    return refused(
      named
        ? `${named} is offline, or at another site; name a node of another site as SITE/NODE`
        : 'no other node of its site is online',
    );
  const services = new Map<string, StartingService>();
  const [first = ''] = move.instances;
  for (const { instance, spec } of group.value.members) {
    const unsuitable = findImpaired(candidates, spec, 'faults');
    for (const { kind, name } of candidates) {
      const isOtherSite = kind === 'cluster' && isForEachPlace(spec);
      const reason = isOtherSite ? 'runs its own copy' : findOtherCopy(state, group.value, name);
      if (reason !== null) unsuitable.set(name, reason);
    }
    const lacking = excludeLackingChildren(state, spec, undefined, unsuitable);
    const exclude = excludeClosedChildren(state, instance.service, spec, lacking);
    const { demand, policy } = placer.demandOf(instance.service, spec);
    const service = `user/${instance.id}`;
    const uses = instance.id === first ? [] : [{ service: `user/${first}`, near: 'node' } as const];
    services.set(service, { service, demand: { ...demand, exclude }, policy, count: 1, uses });
  }
  const places = findGroupPlaces(services, candidates, { isNear: () => true });
  if (places.ok) return ok(places.value.get(`user/${first}`)?.[0] ?? '');
  const refusals = places.error.get(`user/${first}`)?.slice(0, SHOWN_REFUSALS) ?? [];
  return refused(refusals.map(({ child, detail }) => `${child} ${detail}`).join('; '));
}
