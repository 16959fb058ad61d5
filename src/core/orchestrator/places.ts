/**
 * Services with one instance for each place (`replicas: per-node` and `per-cluster`, ADR 0022). A
 * place is a child of this orchestrator. With `per-cluster`, its own nodes together are one place.
 *
 * Invariants:
 *  Q1. Each place has at most one instance, besides its successor.
 *  Q2. No instance stays at a child that does not meet `placement`, or that is being drained.
 */

import { reportedReason } from '../model/messages.ts';
import type { ServiceSpec } from '../model/service.ts';
import type { Summary } from '../model/summary.ts';
import { nameOfVariant } from '../model/variant-schema.ts';
import { explainPermanently } from '../placement/explain.ts';
import type { Candidate } from '../placement/requirement.ts';
import { adjustAllowedCopies, countFreeCopies, isReserved } from '../quotas/allowed-copies.ts';
import { mayHaveWork } from './children.ts';
import type { PlacementDemand } from './demands.ts';
import type { ChildState } from './records.ts';
import type { ServicePlan } from './service-plan.ts';
import { isRecreating } from './update-progress.ts';

/** Stands for all nodes of this orchestrator. No child has this name. */
export const OWN_NODES = '';

/**
 * `open`: it needs an instance. `closed`: an instance there stays, and none is created, because the
 * child is cordoned or has not reported yet what it has.
 */
export type Places = ReadonlyMap<string, 'open' | 'closed'>;

export function isForEachPlace(spec: ServiceSpec): boolean {
  return typeof spec.replicas === 'string';
}

/** 0 if the service has an instance for each place instead of a number. */
export function replicasOf({ replicas }: ServiceSpec): number {
  return typeof replicas === 'number' ? replicas : 0;
}

/** Finds the places of services. Remembers which children are suitable until they change. */
export class PlaceFinder {
  readonly #suitable = new WeakMap<Summary, Map<string, boolean>>();

  placesOf(
    { replicas }: ServiceSpec,
    { demand, text }: PlacementDemand,
    children: Iterable<ChildState>,
    candidateOf: (child: string) => Candidate | undefined,
  ): Places {
    const places = new Map<string, 'open' | 'closed'>();
    for (const child of children) {
      const { cordoned, record } = child;
      if (!mayHaveWork(child)) continue;
      const candidate = candidateOf(record.name);
      const isUnsuitable = candidate && !this.#isSuitable(candidate, demand, text);
      if (isUnsuitable && !candidate.summary.isIncomplete) continue;
      const place = replicas === 'per-cluster' && record.kind === 'node' ? OWN_NODES : record.name;
      const isOpen = candidate !== undefined && !isUnsuitable && !cordoned;
      if (isOpen || !places.has(place)) places.set(place, isOpen ? 'open' : 'closed');
    }
    return places;
  }

  #isSuitable(candidate: Candidate, demand: PlacementDemand['demand'], text: string): boolean {
    const known = this.#suitable.get(candidate.summary) ?? new Map<string, boolean>();
    const isSuitable = known.get(text) ?? explainPermanently(demand, candidate) === null;
    this.#suitable.set(candidate.summary, known.set(text, isSuitable));
    return isSuitable;
  }
}

/** Creates missing instances, and stops those whose place does not need them. */
export function matchPlaces(plan: ServicePlan): void {
  const places = plan.context.placesOf(plan.spec);
  const covered = new Set<string>();
  for (const instance of plan.byUsefulness()) {
    const old = plan.find(instance.replaces ?? '');
    // It counts when the instance that it replaces does not any more.
    const isSuccessor = old !== undefined && plan.isHere(old);
    if (isSuccessor || plan.stopped.has(instance.id)) continue;
    const place = plan.placeOf(instance) ?? OWN_NODES;
    const isReplaced =
      place === OWN_NODES && plan.lost.has(instance.id) && plan.isReplaceable(instance);
    if (isReplaced && places.has(place)) continue; // another own node takes over
    if (!places.has(place) || covered.has(place)) {
      plan.withdraw(instance, 'scaling');
      plan.dropSuccessorOf(instance);
    } else covered.add(place);
  }
  if (isRecreating(plan)) return;
  let free = countFreeCopies(plan.context.state, plan.service);
  const waiting: string[] = [];
  for (const [place, need] of places) {
    if (!plan.mayPlaceMore) return;
    if (need !== 'open' || covered.has(place)) continue;
    const lost = place === OWN_NODES ? plan.lostWithoutSuccessor() : null;
    const isNew = lost === null && !isReserved(plan.service, place);
    if (isNew && free === 0) waiting.push(place);
    else plan.create(lost, { place });
    if (isNew && free > 0) free -= 1;
  }
  plan.context.waitForQuota(waiting);
  adjustAllowedCopies(plan, free);
}

/** Why a service has no place at all. */
export function explainNoPlace(spec: ServiceSpec): string {
  const runtime = spec.runtime ?? spec.variants.map(nameOfVariant).join(' or ');
  const devices = Object.entries(spec.resources.devices ?? {});
  const needs = [
    ...devices.map(([kind, count]) => `${count} device ${kind}`),
    `runtime ${runtime}`,
  ];
  return reportedReason(`no node has ${needs.join(' and ')}, and matches its placement`);
}
