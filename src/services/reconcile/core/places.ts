/**
 * Services with one instance for each place (`replicas: per-node` and `per-site`, ADR 0006). A
 * place is a child of this orchestrator. With `per-site`, its own nodes together are one place.
 *
 * Invariants:
 *  - places/one-instance-each: Each place has at most one instance, besides its successor. With
 *    `autoscale`, the own nodes have as many as their scaling group's count.
 *  - places/withdraw-if-excluded: No instance stays at a child that does not meet `placement`,
 *    that is being drained, or that is dedicated to another namespace. A pinned site keeps the
 *    `placement` of its version, and so does every site during waves (waves/deselect-last).
 *  - places/otherwise-keep: Nothing else withdraws an instance from its place: no cordon, no
 *    offline node, and no lack of a runtime, a device or capacity (ADR 0006).
 *  - places/replacement-waits: A member that replaces another one is not skipped at a site that
 *    cannot run it. Its instance waits, so the site does not stop the old member.
 */

import { guardNeedsOf } from '../../../core/capacity/guards.ts';
import { hasUnknownNodes } from '../../../core/capacity/summaries.ts';
import { describeLack } from '../../../core/model/conditions.ts';
import { engineNeedOf } from '../../../core/model/engine-need.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { nameOfVariant } from '../../../core/model/spec/variant-schema.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import { dedicationOf } from '../../../core/orchestrator/children/dedication.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { findUnconfirmed, groupConstraintsOf } from '../../../core/placement/constraints.ts';
import { admits } from '../../../core/placement/dedication.ts';
import {
  explainPermanently,
  matchesPlacement,
  suitsAvailableNode,
} from '../../../core/placement/explain.ts';
import { type Candidate, type Demand, demandOf } from '../../../core/placement/requirement.ts';
import {
  adjustAllowedCopies,
  countFreeCopies,
  isCounted,
} from '../../../core/quotas/allowed-copies.ts';
import { awaitsRelease } from '../../applications/core/site-releases.ts';
import { groupCountOf } from '../../autoscaling/core/scaling-groups.ts';
import { isRecreating } from '../../rollouts/core/update-progress.ts';
import { explainPendingLabels } from '../../scheduling/core/confidential.ts';
import type { PlacementDemand } from '../../scheduling/core/demands.ts';
import { isChildExcluded } from '../../values/core/child-specs.ts';
import { isPlacedByPin } from '../../waves/core/held-sites.ts';
import { isOmittedAt } from '../../waves/core/orders.ts';
import type { ServicePlan } from './service-plan.ts';

/**
 * The places that `placement` may select. An existing instance stays at each of them
 * (places/otherwise-keep).
 *  - `open`: the place needs an instance.
 *  - `closed`: it gets no new instance, because its matching nodes are unavailable or cannot run
 *    the service, or because its labels are pending.
 *  - `unknown`: it gets no new instance, because it has not reported all of its nodes.
 */
export type PlaceState = (typeof PLACE_STATES)[number];
export type Places = ReadonlyMap<string, PlaceState>;

/** When nodes have different states, the one that comes first in this list wins. */
const PLACE_STATES = ['open', 'closed', 'unknown'] as const;

/**
 * Finds the places of per-node and per-site services. Each child's result is cached until its
 * summary changes.
 */
export class PlaceFinder {
  readonly #states = new WeakMap<Summary, Map<string, PlaceState | null>>();

  placesOf(
    spec: ServiceSpec,
    given: PlacementDemand,
    children: Iterable<ChildState>,
    candidateOf: (child: string) => Candidate | undefined,
    replaced?: ReadonlySet<string>,
  ): Places {
    // A member that needs an engine or a guard gets a waiting instance. If it were skipped, a site
    // would switch to the rest of the release, and stop the members that it replaces.
    const { engine, guards } = given.demand;
    const demanded = spec.application && (engine || guards) ? onAnyBackend(given) : given;
    const places = new Map<string, PlaceState>();
    const waiting: { place: string; isNode: boolean }[] = [];
    let hasSuitableNode = false;
    for (const child of children) {
      const { cordoned, record } = child;
      if (!mayHaveWork(child)) continue;
      if (isChildExcluded(spec, record.kind === 'cluster' ? record.name : '')) continue;
      const candidate = candidateOf(record.name);
      // Checked first, because a dedication can change while the summary stays the same.
      if (!admits(candidate?.dedication, demanded.demand.namespace)) continue;
      const found = candidate ? this.#stateOf(candidate, demanded) : 'unknown';
      if (found === null) continue;
      const state = found === 'open' && cordoned ? 'closed' : found;
      const place =
        spec.replicas === 'per-site' && record.kind === 'node' ? OWN_NODES : record.name;
      const other = places.get(place) ?? state;
      places.set(place, PLACE_STATES.indexOf(other) < PLACE_STATES.indexOf(state) ? other : state);
      if (!replaced?.size || !candidate || found === 'unknown') continue;
      const isNode = record.kind === 'node';
      if (!explainPermanently(demanded.demand, candidate)) hasSuitableNode ||= isNode;
      else if (replaced.has(record.name) && !cordoned) waiting.push({ place, isNode });
    }
    // places/replacement-waits
    for (const { isNode, place } of waiting)
      if (!isNode || !hasSuitableNode) places.set(place, 'open');
    return places;
  }

  #stateOf(candidate: Candidate, { demand, text }: PlacementDemand): PlaceState | null {
    // A confirmation leaves the summary as it is.
    if (demand.isConfidential && findUnconfirmed(demand, candidate).length > 0)
      return stateOfPlace(demand, candidate);
    const known = this.#states.get(candidate.summary) ?? new Map<string, PlaceState | null>();
    if (!known.has(text)) known.set(text, stateOfPlace(demand, candidate));
    this.#states.set(candidate.summary, known);
    return known.get(text) ?? null;
  }
}

function onAnyBackend(demanded: PlacementDemand): PlacementDemand {
  const demand = { ...demanded.demand, engine: null, guards: null };
  const constraints = groupConstraintsOf(demand);
  return { ...demanded, text: `any backend ${demanded.text}`, demand: { ...demand, constraints } };
}

/**
 * Returns whether the child is open, closed or unknown as a place, or null if `placement` does not
 * select it.
 */
function stateOfPlace(demand: Demand, candidate: Candidate): PlaceState | null {
  if (suitsAvailableNode(demand, candidate)) return 'open';
  if (matchesPlacement(demand, candidate)) return 'closed';
  const isOtherCluster = demand.cluster !== null && demand.cluster !== candidate.name;
  return hasUnknownNodes(candidate.summary) && !isOtherCluster ? 'unknown' : null;
}

/** Creates missing instances, and stops those whose place does not need them. */
export function matchPlaces(plan: ServicePlan): void {
  const places = plan.context.placesOf(
    isForEachPlace(plan.servingSpec) ? plan.servingSpec : plan.spec,
  );
  const covered = new Map<string, number>();
  const ownCount = groupCountOf(plan.service, plan.assignment);
  const missingAt = (place: string) =>
    (place === OWN_NODES ? ownCount : 1) - (covered.get(place) ?? 0);
  for (const instance of plan.byUsefulness()) {
    if (plan.isSuccessor(instance) || plan.stopped.has(instance.id)) continue;
    const place = plan.placeOf(instance) ?? OWN_NODES;
    if (plan.isBeingReplaced(instance) && places.has(place)) continue; // by another own node
    const isSelected =
      places.has(place) || instance.stays === 'deselected' || isPlacedByPin(plan, instance, place);
    if (!isSelected || missingAt(place) <= 0) {
      plan.withdraw(instance, 'scaling');
      plan.dropSuccessorOf(instance);
    } else covered.set(place, (covered.get(place) ?? 0) + 1);
  }
  if (isRecreating(plan)) return;
  let free = countFreeCopies(plan.context.state, plan.service);
  const waiting: string[] = [];
  for (const [place, need] of places) {
    if (!plan.mayPlaceMore) return;
    if (need !== 'open' || missingAt(place) <= 0 || awaitsRelease(plan, place)) continue;
    if (!plan.covers(place) || isOmittedAt(plan.context.state, plan.service, place)) continue;
    const lost = place === OWN_NODES ? plan.lostWithoutSuccessor() : null;
    const isNew = lost === null && !isCounted(plan.context.state, plan.service, place);
    if (isNew && free === 0) waiting.push(place);
    else plan.createMissing(lost, { place });
    if (isNew && free > 0) free -= 1;
  }
  if (plan.isOwn) return;
  plan.context.waitForQuota(waiting);
  adjustAllowedCopies(plan, free);
}

/**
 * Why a site has no instance of its parent's service. The site reports each new assignment before
 * it has placed an instance, and must not blame its nodes for that.
 */
export function explainNoInstance(
  service: string,
  spec: ServiceSpec,
  context: ViewContext,
): string {
  const { observations, state } = context;
  const pending = explainPendingLabels(context, spec);
  if (pending) return reportedReason(pending);
  const demand = demandOf({ spec, service, tieBreaker: '', inside: [state.name] });
  const available = {
    connected: true,
    cordoned: false,
    instancesOfService: 0,
    protocol: demand.since,
  };
  for (const [name, { record }] of state.children) {
    const summary = observations.children.get(name)?.summary;
    const child = { ...available, name, kind: record.kind, dedication: dedicationOf(state, name) };
    if (summary && suitsAvailableNode(demand, { ...child, summary }))
      return 'waiting for placement';
  }
  return explainNoPlace(spec, context);
}

/** Why a service has no place at all. */
export function explainNoPlace(spec: ServiceSpec, { observations }: ViewContext): string {
  const runtime = spec.runtime ?? spec.variants.map(nameOfVariant).join(' or ');
  const devices = Object.entries(spec.resources.devices ?? {});
  const needs = [
    ...devices.map(([kind, count]) => `${count} ${kind} ${count === 1 ? 'device' : 'devices'}`),
    `the ${runtime} runtime`,
  ];
  const engine = engineNeedOf(spec);
  const note = engine ? `; it needs Docker or Podman for ${engine.purpose}` : '';
  for (const { guard } of guardNeedsOf(spec))
    for (const [name, { summary }] of observations.children) {
      const lacks = summary?.groups.flatMap(({ lacksGuards = [] }) => lacksGuards);
      const lack = lacks?.find((one) => one.guard === guard);
      if (lack) return reportedReason(`no eligible node; ${name} ${describeLack(lack)}${note}`);
    }
  return reportedReason(`no eligible node has ${needs.join(' and ')}${note}`);
}
