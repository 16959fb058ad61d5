/** Turns the specs of services into demands for placement, once for all instances of a service. */

import { requirementOf } from '../../../core/capacity/vectors.ts';
import type {
  PlacementPolicyName,
  Position,
  ServiceSpec,
} from '../../../core/model/spec/service.ts';
import type { Addition, MigrationTarget } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { ownNamespaceOf } from '../../../core/placement/dedication.ts';
import {
  type Candidate,
  type Demand,
  demandOf,
  type Requirement,
} from '../../../core/placement/requirement.ts';
import { needsConfirmedLabels } from './confidential.ts';

export interface PlacementDemand {
  readonly policy: PlacementPolicyName;
  /**
   * Whether the service or the instance requires this policy, as opposed to it being the default.
   */
  readonly isOwnPolicy: boolean;
  /** Identical for all services with equal demands. */
  readonly text: string;
  readonly demand: Demand;
}

/** The key of a service, and the constraints that apply to only one of its instances. */
interface PlaceOfInstance {
  readonly service: string;
  readonly target?: MigrationTarget | null;
  readonly addition?: Addition | undefined;
}

export class DemandCache {
  readonly #state: OrchestratorState;
  readonly #defaultPolicy: PlacementPolicyName;
  readonly #known = new WeakMap<ServiceSpec, { service: string; demanded: PlacementDemand }>();

  /** `policy` is the default for services that name none. */
  constructor(state: OrchestratorState, policy: PlacementPolicyName) {
    this.#state = state;
    this.#defaultPolicy = policy;
  }

  /**
   * Returns the placement demand for a spec. It is cached per spec, unless the spec names a node,
   * because nodes come and go.
   */
  of(spec: ServiceSpec, place: PlaceOfInstance): PlacementDemand {
    const near = place.addition?.near ?? null;
    const isLasting = !place.target && near === null && spec.placement.node === undefined;
    const known = isLasting ? this.#known.get(spec) : undefined;
    if (known?.service === place.service) return known.demanded;
    const ownPolicy = near ? 'nearest' : spec.placement.policy;
    const policy = ownPolicy ?? this.#defaultPolicy;
    const demand = demandOf(this.requirementOf(spec, place));
    const { constraints, engine, exclude, guards, isConfidential, namespace, ...compared } = demand;
    // placer/deterministic-choice
    const tieBreaker = `${policy} ${JSON.stringify(compared)}`;
    const needs = [engine, guards, isConfidential];
    const text = `${namespace ?? ''} ${tieBreaker}${needs.some(Boolean) ? JSON.stringify(needs) : ''}`;
    const isOwnPolicy = ownPolicy !== undefined;
    const demanded = { policy, isOwnPolicy, text, demand: { ...demand, tieBreaker } };
    if (isLasting) this.#known.set(spec, { service: place.service, demanded });
    return demanded;
  }

  requirementOf(spec: ServiceSpec, { addition, service, target }: PlaceOfInstance): Requirement {
    const placement = {
      ...spec.placement,
      ...(target?.cluster ? { cluster: target.cluster } : {}),
      ...(target?.node ? { node: target.node } : {}),
      ...(addition?.near ? nearPlacement(spec, addition.near, addition.withinKm) : {}),
    };
    const isNodeHere = this.#state.children.get(placement.node ?? '')?.record.kind === 'node';
    return {
      spec: { ...spec, placement },
      service,
      namespace: ownNamespaceOf(service),
      tieBreaker: '',
      inside: [this.#state.name],
      isNodeHere,
      isConfidential: needsConfirmedLabels(this.#state, spec, this.#state.services.get(service)),
    };
  }
}

/**
 * Builds a placement that prefers nodes close to `near`, within `radiusKm` if given. An area from
 * the spec takes precedence over the radius.
 */
function nearPlacement(
  { placement }: ServiceSpec,
  near: Position,
  radiusKm: number | null,
): Pick<ServiceSpec['placement'], 'near' | 'area'> {
  const area = placement.area ?? (radiusKm === null ? undefined : { ...near, radiusKm });
  return { near, area };
}

/**
 * A service that has worked returns to its only place even if less space is free than it
 * reserves, because its own data may be using that space. Reservations still have to fit.
 */
export function waiveDisk(
  state: OrchestratorState,
  demanded: PlacementDemand,
  service: string,
  [only, ...others]: readonly Candidate[],
): PlacementDemand {
  const { need } = demanded.demand;
  if (!only || others.length > 0 || need.diskBytes <= only.summary.free.diskBytes) return demanded;
  const { versions } = state.services.get(service) ?? {};
  if (!versions?.some(({ outcome }) => outcome === 'worked')) return demanded;
  const reservedBytes = state
    .instancesOn(only.name)
    .reduce((sum, one) => sum + requirementOf(state.specOf(one)).diskBytes, need.diskBytes);
  if (reservedBytes > only.summary.total.diskBytes) return demanded;
  return { ...demanded, demand: { ...demanded.demand, need: { ...need, diskBytes: 0 } } };
}
