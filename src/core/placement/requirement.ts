/**
 * The input of placement: a requirement as the user wrote it, the demand that is derived from it
 * for the filter, and the candidates.
 */

import { isEqual } from '../base/equal.ts';
import { splitServiceKey } from '../base/parent-key.ts';
import { canonicalArchitecture } from '../capacity/architecture.ts';
import type { Point } from '../capacity/geo.ts';
import { type GuardNeed, guardNeedsOf, hashOfService } from '../capacity/guards.ts';
import { fits, requirementOf } from '../capacity/vectors.ts';
import { type EngineNeed, engineNeedOf } from '../model/engine-need.ts';
import type { LabelClaims } from '../model/messages/label-claims.ts';
import type { ResourceVector, Summary } from '../model/messages/summary.ts';
import { sinceOfSpec } from '../model/protocol-version.ts';
import type { RuntimeName, ServiceSpec } from '../model/spec/service.ts';
import { isSamePlace } from '../model/spec/spec-change.ts';
import type { Variant } from '../model/spec/variant-schema.ts';
import { type GroupConstraint, groupConstraintsOf } from './constraints.ts';
import type { Dedication } from './dedication.ts';

export interface Requirement {
  readonly spec: ServiceSpec;
  /** The key of the service, which nodes may have exempted from a guard. */
  readonly service?: string | undefined;
  /** The service's namespace, unless it was declared further up. */
  readonly namespace?: string | null | undefined;
  /**
   * Settles ties between equally good candidates, by a hash. It is not a random number, so the same
   * facts lead to the same choice after a crash, on another replica and in a replay.
   */
  readonly tieBreaker: string;
  /** Children to avoid, with the reason that users see. */
  readonly exclude?: ReadonlyMap<string, string> | undefined;
  /**
   * The names of the placing cluster and of the clusters that contain it. Every child meets a
   * requirement for one of these. Empty at the root.
   */
  readonly inside?: readonly string[] | undefined;
  /**
   * Whether `placement.node` names a direct child of this orchestrator. If so, a node of the same
   * name inside a cluster does not match.
   */
  readonly isNodeHere?: boolean | undefined;
  /** Whether only confirmed labels count (labels/confirmed-for-secrets). */
  readonly isConfidential?: boolean | undefined;
}

export interface Candidate {
  readonly name: string;
  readonly kind: 'node' | 'cluster';
  /**
   * The child's summary, minus the resources of the instances assigned to it since its last report.
   */
  readonly summary: Summary;
  readonly connected: boolean;
  readonly cordoned: boolean;
  /** Set if the child runs only the work of one namespace. */
  readonly dedication?: Dedication | undefined;
  /** Undefined if all labels of the summary count as confirmed. */
  readonly confirmedLabels?: LabelClaims | undefined;
  /** How many instances of the same service the child has. */
  readonly instancesOfService: number;
  /** The child's protocol version. */
  readonly protocol: number;
  /** The host ports in use on a node, as `tcp/8080`. */
  readonly usedHostPorts?: ReadonlySet<string> | undefined;
}

/**
 * A requirement in preprocessed form, so that it is cheap to compare with thousands of candidates.
 */
export interface Demand {
  readonly need: ResourceVector;
  /** Null if the service was declared further up. */
  readonly namespace: string | null;
  /** The runtime, or the runtime and the architecture of each variant. */
  readonly runtime: RuntimeName | readonly Variant[];
  readonly engine: EngineNeed | null;
  /** Null if the spec needs no guard. `service` is the hash of the service's name. */
  readonly guards: { readonly needs: readonly GuardNeed[]; readonly service: number } | null;
  /** The acceptable architectures, by their canonical names. Empty if any architecture will do. */
  readonly architectures: readonly string[];
  readonly labels: readonly (readonly [key: string, value: string])[];
  readonly isConfidential?: true | undefined;
  readonly area: { readonly center: Point; readonly radiusKm: number } | null;
  /** The position from which the policy `nearest` measures distances. */
  readonly near: Point | null;
  /** The required location in lower case. Null if there is none, or if all children meet it. */
  readonly location: string | null;
  /** The required cluster. Null if there is none, or if all children are in it. */
  readonly cluster: string | null;
  readonly node: string | null;
  readonly isNodeHere: boolean;
  /** The required host ports, such as `tcp/8080`. */
  readonly hostPorts: readonly string[];
  /** The minimum protocol version that the child must support. */
  readonly since: number;
  readonly exclude: ReadonlyMap<string, string>;
  readonly tieBreaker: string;
  /** What the nodes of a group have to meet, besides free resources. */
  readonly constraints: readonly GroupConstraint[];
}

export function demandOf(requirement: Requirement): Demand {
  const { spec, inside = [] } = requirement;
  const { placement } = spec;
  const area = placement.area ?? null;
  const center = area && { latitude: area.latitude, longitude: area.longitude };
  const location = placement.location?.toLowerCase() ?? null;
  const cluster = placement.cluster ?? null;
  const needs = guardNeedsOf(spec);
  const { name } = splitServiceKey(requirement.service ?? '');
  const demand = {
    need: requirementOf(spec),
    namespace: requirement.namespace ?? null,
    runtime: runtimeOf(spec),
    engine: engineNeedOf(spec),
    guards: needs.length > 0 ? { needs, service: hashOfService(name) } : null,
    architectures: placement.architecture.map(canonicalArchitecture),
    labels: Object.entries(placement.labels),
    isConfidential: requirement.isConfidential || undefined,
    area: area && center && { center, radiusKm: area.radiusKm },
    near: placement.near ?? center,
    location:
      location !== null && inside.some((name) => name.toLowerCase() === location) ? null : location,
    cluster: cluster !== null && inside.includes(cluster) ? null : cluster,
    node: placement.node ?? null,
    isNodeHere: requirement.isNodeHere === true && cluster === null,
    hostPorts: hostPortsOf(spec),
    since: sinceOfSpec(spec),
    exclude: requirement.exclude ?? new Map(),
    tieBreaker: requirement.tieBreaker,
  };
  return { ...demand, constraints: groupConstraintsOf(demand) };
}

/** Whether an instance of `after` can run wherever an instance of `before` has just stopped. */
export function needsNoMore(after: ServiceSpec, before: ServiceSpec): boolean {
  const freed = hostPortsOf(before);
  return (
    isSamePlace(before, after) &&
    isEqual(runtimeOf(before), runtimeOf(after)) &&
    (engineNeedOf(after) === null || isEqual(engineNeedOf(before), engineNeedOf(after))) &&
    guardNeedsOf(after).every((need) => guardNeedsOf(before).some((one) => isEqual(one, need))) &&
    fits(requirementOf(after), requirementOf(before)) &&
    hostPortsOf(after).every((port) => freed.includes(port))
  );
}

/**
 * Returns the spec's runtime, or the runtime and architecture of each variant. The programs are
 * omitted, so that services with similar variants share one ranking.
 */
function runtimeOf(spec: ServiceSpec): Demand['runtime'] {
  if (spec.runtime !== undefined) return spec.runtime;
  return spec.variants.map(({ architecture, runtime }) => ({ architecture, runtime }));
}

export function hostPortsOf({ ports }: ServiceSpec): readonly string[] {
  return ports.flatMap(({ protocol, hostPort }) =>
    hostPort === undefined ? [] : [`${protocol}/${hostPort}`],
  );
}
