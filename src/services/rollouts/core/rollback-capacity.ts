/**
 * Keeps the capacity that a smaller version has freed until that version has worked. Otherwise a
 * waiting service would take the capacity, and a failed version could not be rolled back.
 *
 * Invariant:
 *  - rollouts/hold-rollback-capacity: Only a service with a higher priority is placed in capacity
 *    that the rollback of another service or application would need.
 */
import { add, fits, subtract, ZERO } from '../../../core/capacity/vectors.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ChangeFeed } from '../../../core/orchestrator/state/change-feed.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { predecessorOf } from '../../../core/quotas/namespace-use.ts';
import { currentSpecOf, isColocated, siblingsOf } from '../../applications/core/members.ts';
import { needOnNode } from '../../applications/core/switch-capacity.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import type { Candidates } from '../../scheduling/core/candidates.ts';
import { type SuitabilityContext, suitsOnlyUndoneVersion } from './unsuitable-nodes.ts';
import { currentVersion, isFallback, isOnTrial, lastWorking, specOf } from './versions.ts';

export class RollbackCapacity {
  readonly #context: SuitabilityContext;
  readonly #state: OrchestratorState;
  readonly #candidates: Candidates;
  /** The services that may hold capacity. */
  readonly #services = new Set<string>();
  /** What each of these services holds on each node, for this round. */
  readonly #held = new Map<string, Map<string, ResourceVector>>();
  /** The services whose held capacity has kept an instance from a node. */
  readonly #blocking = new Set<string>();

  constructor(context: SuitabilityContext, candidates: Candidates) {
    this.#context = context;
    this.#state = context.state;
    this.#candidates = candidates;
  }

  subscribeTo(feed: ChangeFeed): void {
    const noteChange = (key: string) => {
      const service = this.#state.services.get(key);
      if (service && rollbackSpecOf(service)) this.#services.add(key);
      else this.#services.delete(key);
      if (this.#blocking.delete(key)) feed.capacityFreed();
    };
    feed.subscribe({ serviceChanged: noteChange, serviceRemoved: noteChange });
  }

  beginRound(): void {
    this.#held.clear();
  }

  /**
   * Adds to `excluded` the nodes on which an instance fits only by taking held capacity. `vacated`
   * is a node as it will be once the instance's predecessor has stopped.
   */
  restrict(
    key: string,
    spec: ServiceSpec,
    excluded: ReadonlyMap<string, string>,
    vacated?: Candidate,
  ): ReadonlyMap<string, string> {
    if (this.#services.size === 0) return excluded;
    const { application = key } = this.#state.services.get(key) ?? {};
    const need = needOnNode(spec);
    const left = new Map<string, ResourceVector>();
    const reasons = new Map<string, string>();
    for (const other of this.#services) {
      const holder = this.#state.services.get(other);
      if (!holder || other === key || holder.application === application) continue;
      if ((spec.priority ?? 0) > (currentSpecOf(holder).priority ?? 0)) continue;
      for (const [node, held] of this.#heldBy(holder)) {
        const free = this.#candidates.get(node)?.summary.free ?? ZERO;
        // A rollback that cannot fit here would hold the capacity forever. The rollback of an
        // application may also get capacity from its other members.
        if (holder.application === undefined && !fits(held, free)) continue;
        const rest = subtract(left.get(node) ?? free, held);
        left.set(node, rest);
        const freed = vacated?.name === node ? subtract(vacated.summary.free, free) : ZERO;
        const extra = subtract(need, freed);
        if (!fits(extra, free) || fits(extra, rest)) continue;
        reasons.set(node, 'is holding free capacity until an update has worked');
        this.#blocking.add(other);
      }
    }
    return reasons.size === 0 ? excluded : new Map([...reasons, ...excluded]);
  }

  #heldBy(service: ServiceRecord): Map<string, ResourceVector> {
    const held = this.#held.get(service.key) ?? findHeldCapacity(this.#context, service);
    this.#held.set(service.key, held);
    return held;
  }
}

/** The spec to which the service may roll back, or has rolled back. */
export function rollbackSpecOf(service: ServiceRecord): ServiceSpec | undefined {
  const current = currentVersion(service);
  const target = isFallback(current) ? current : isOnTrial(service) && lastWorking(service);
  const spec = target && !service.deleting ? specOf(service, target) : undefined;
  return isAbsent(spec) ? undefined : spec;
}

/** By node: what a rollback of the service would need beyond the service's reservations. */
export function findHeldCapacity(
  context: SuitabilityContext,
  service: ServiceRecord,
): Map<string, ResourceVector> {
  const { state } = context;
  const held = new Map<string, ResourceVector>();
  const spec = rollbackSpecOf(service);
  if (!spec) return held;
  const need = needOnNode(spec);
  const isOnNode = ({ child, leaving }: InstanceRecord) =>
    leaving === null && isNode(state, child ?? '');
  const own = state.instancesOf(service.key).filter(isOnNode);
  const isRollingBack = isFallback(currentVersion(service));
  const restored = own.filter(
    ({ generation }) => isRollingBack && generation === service.generation,
  );
  const successorNodes = new Map(restored.map(({ child, replaces }) => [replaces, child]));
  for (const instance of own) {
    // A rollback that has found another node has its own reservation there.
    if ((successorNodes.get(instance.id) ?? instance.child) !== instance.child) continue;
    if (predecessorOf(state, instance)) continue; // the predecessor still has its reservation
    if (suitsOnlyUndoneVersion(context, instance)) continue;
    const node = instance.child ?? '';
    const missing = subtract(need, needOnNode(state.specOf(instance)));
    if (!fits(missing, ZERO)) held.set(node, add(held.get(node) ?? ZERO, missing));
  }
  // A removed member would return to the node of its application.
  const isMissing = own.length === 0 && (service.isArriving || isAbsent(currentSpecOf(service)));
  const siblings = isMissing && isColocated(spec) ? siblingsOf(state, service) : [];
  const home = siblings.flatMap(({ key }) => state.instancesOf(key)).find(isOnNode)?.child;
  if (home) held.set(home, need);
  return held;
}
