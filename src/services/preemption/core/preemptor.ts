/**
 * Finds the child on which preemption makes an instance fit at the lowest cost. The placer asks
 * only after its ordinary search has failed.
 *
 * Invariants:
 *  - preemption/last-resort: An instance displaces others only if it fits on no child as it is.
 *  - preemption/same-constraints: The chosen child meets every constraint of ordinary placement,
 *    so it is connected and not cordoned. Nothing is evicted on a child whose fault would keep the
 *    urgent instance from starting.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { combineCounts } from '../../../core/capacity/device-counts.ts';
import { withReclaimed } from '../../../core/capacity/reclaimable.ts';
import { add, subtract, withDevices } from '../../../core/capacity/vectors.ts';
import type { ResourceVector, Summary } from '../../../core/model/messages/summary.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { evaluate } from '../../../core/placement/filter.ts';
import type { Candidate, Demand } from '../../../core/placement/requirement.ts';
import { hasData } from '../../../data/core/reported-data.ts';
import { findImpaired } from '../../conditions/core/steering.ts';
import type { Candidates } from '../../scheduling/core/candidates.ts';
import { isStaying, mayPreempt, occupantsOf, reservedBy, withReclaimable } from './occupants.ts';
import { chooseVictims, compareCosts, costOf, type PreemptionCost } from './victims.ts';

export interface UrgentInstance {
  readonly service: string;
  readonly spec: ServiceSpec;
  readonly demand: Demand;
  /** An instance that stops before this one starts, so that its resources count as free. */
  readonly vacated?: InstanceRecord | undefined;
}

export interface PreemptionOffer {
  /** The child as it would be after the preemption. */
  readonly candidate: Candidate;
  /** Empty for a cluster, which chooses its victims itself. */
  readonly displaces: readonly string[];
  readonly cost: PreemptionCost;
}

export class Preemptor {
  readonly #state: OrchestratorState;
  readonly #observations: Observations;
  readonly #candidates: Candidates;
  /** A candidate is replaced whenever its instances change, so it is the key of this cache. */
  readonly #summaries = new WeakMap<Candidate, Summary>();

  constructor(state: OrchestratorState, observations: Observations, candidates: Candidates) {
    this.#state = state;
    this.#observations = observations;
    this.#candidates = candidates;
  }

  /** The child's summary with its reclaimable capacity, which a cluster reports by itself. */
  summaryOf(candidate: Candidate): Summary {
    if (candidate.kind === 'cluster') return candidate.summary;
    const summary =
      this.#summaries.get(candidate) ??
      withReclaimable(this.#state, candidate.name, candidate.summary);
    this.#summaries.set(candidate, summary);
    return summary;
  }

  /** All children as if their instances with a priority below `priority` were gone. */
  candidatesFor(priority: number): Iterable<Candidate> {
    return { [Symbol.iterator]: () => this.#allReclaimed(priority) };
  }

  *#allReclaimed(priority: number): Iterator<Candidate> {
    for (const candidate of this.#candidates.all()) yield this.#reclaimed(candidate, priority);
  }

  #reclaimed(candidate: Candidate, priority: number): Candidate {
    const summary = withReclaimed(this.summaryOf(candidate), priority);
    return { ...candidate, summary, usedHostPorts: undefined };
  }

  /** The offers with the lowest cost. The service's placement policy chooses among them. */
  findCheapest(urgent: UrgentInstance, candidates: readonly Candidate[]): PreemptionOffer[] {
    const faulty = findImpaired(candidates, urgent.spec, 'faults');
    const offers = candidates.flatMap((candidate) => {
      if (faulty.has(candidate.name) && !accepts(urgent.demand, candidate)) return [];
      const offer =
        candidate.kind === 'node'
          ? this.#offerOfNode(urgent, candidate)
          : this.#offerOfCluster(urgent, candidate);
      return offer && !(faulty.has(candidate.name) && offer.displaces.length > 0) ? offer : [];
    });
    const [cheapest] = offers.sort((a, b) => compareCosts(a.cost, b.cost));
    return offers.filter(({ cost }) => cheapest && compareCosts(cost, cheapest.cost) === 0);
  }

  #offerOfCluster({ demand, spec }: UrgentInstance, cluster: Candidate): PreemptionOffer | null {
    if (accepts(demand, cluster)) return { candidate: cluster, displaces: [], cost: [0, 0, 0] };
    const priorities = cluster.summary.groups
      .flatMap(({ reclaimable = [] }) => reclaimable.map(({ priority }) => priority))
      .filter((priority) => priority < (spec.priority ?? 0));
    // The summary does not show this round's placements, so each of them counts as a victim. That
    // spreads the replicas of an urgent service over the clusters.
    const count = 1 + this.#candidates.givenTo(cluster.name).length;
    for (const priority of priorities.sort((a, b) => a - b)) {
      const candidate = this.#reclaimed(cluster, priority + 1);
      if (accepts(demand, candidate))
        return { candidate, displaces: [], cost: [count, priority, priority] };
    }
    return null;
  }

  #offerOfNode(urgent: UrgentInstance, node: Candidate): PreemptionOffer | null {
    const { demand, vacated } = urgent;
    const { name, summary } = node;
    const candidate = { ...node, summary: asEmpty(summary), usedHostPorts: undefined };
    if (!accepts(demand, candidate)) return null;
    const given = this.#candidates.givenTo(name);
    const holdsPort = ({ hostPorts }: Pick<Demand, 'hostPorts'>) =>
      hostPorts.some((port) => demand.hostPorts.includes(port));
    if (given.some(({ demanded }) => holdsPort(demanded.demand))) return null;
    const occupants = occupantsOf(this.#state, name, vacated?.id);
    const claimed = new Set([
      ...given.flatMap(({ displaces = [] }) => displaces),
      ...this.#state.instancesOn(name).flatMap((one) => (isStaying(one) && one.displaces) || []),
    ]);
    // An instance that stops anyway, or for another urgent instance, is no additional victim.
    const isNewVictim = (one: InstanceRecord) => isStaying(one) && !claimed.has(one.id);
    const context = { state: this.#state, observations: this.#observations };
    const keepsData = (one: InstanceRecord) => isStaying(one) && hasData(context, one);
    const possible = occupants
      .filter((one) => mayPreempt(this.#state, urgent, one) && !one.instances.some(keepsData))
      .map((one) => ({ ...one, count: one.instances.filter(isNewVictim).length }));
    const required = possible.filter(holdsPort);
    if (required.length < occupants.filter(holdsPort).length) return null;
    const reserved = given.reduce(
      (sum, { demanded }) => add(sum, demanded.demand.need),
      reservedBy(occupants, summary),
    );
    const missing = missingFor(demand.need, reserved, summary.total);
    const optional = possible.filter((one) => !holdsPort(one));
    const victims = chooseVictims(missing, optional, required);
    if (!victims) return null;
    const displaces = victims.flatMap(({ instances }) => instances.map(({ id }) => id));
    if (displaces.length > limits.preemptionVictims) return null;
    // The node lacks something that no instance has reserved, such as real disk space.
    if (displaces.length === 0 && !accepts(demand, node)) return null;
    return { candidate, displaces, cost: costOf(victims) };
  }
}

function accepts(demand: Demand, candidate: Candidate): boolean {
  return typeof evaluate(demand, candidate) !== 'string';
}

function asEmpty(node: Summary): Summary {
  const points = [{ free: node.total, count: 1 }];
  return { ...node, groups: node.groups.map((group) => ({ ...group, points })) };
}

/**
 * How much has to be freed for `need`. A staged instance can reserve more than the node has, but
 * that matters only for the resources that `need` includes.
 */
function missingFor(
  need: ResourceVector,
  reserved: ResourceVector,
  total: ResourceVector,
): ResourceVector {
  const excess = subtract(add(reserved, need), total);
  const ifNeeded = (needed: number, amount: number) => (needed > 0 ? amount : 0);
  const amounts = {
    cpuMilli: ifNeeded(need.cpuMilli, excess.cpuMilli),
    memoryBytes: ifNeeded(need.memoryBytes, excess.memoryBytes),
    diskBytes: ifNeeded(need.diskBytes, excess.diskBytes),
  };
  return withDevices(amounts, combineCounts(need.devices, excess.devices, ifNeeded));
}
