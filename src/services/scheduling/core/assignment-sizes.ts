/**
 * Limits the size of the assignments that one namespace has at one child. Each assignment carries
 * a complete spec, so a large config is multiplied by the number of instances (ADR 0021).
 *
 * Invariant:
 *  - placer/bounded-assignments: A child that has reached `limits.childAssignmentBytes` for a
 *    namespace gets no additional instance of that namespace, and a request may not make the
 *    instances that the child has grow beyond the limit. Other namespaces are not affected.
 *    A node that has reached `limits.nodeInstances` gets no additional instance either.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import { rollbackSpecOf } from '../../rollouts/core/rollback-capacity.ts';
import { estimateValueBytes } from '../../values/core/value-sizes.ts';

const LIMIT = `${limits.childAssignmentBytes / 2 ** 20} MiB of specs and configs`;

const knownSizes = new WeakMap<ServiceSpec, number>();

/** An upper bound of the bytes that a child is sent for one instance of a complete spec. */
export function sizeOfSpec(spec: ServiceSpec): number {
  const bytes =
    knownSizes.get(spec) ??
    jsonSizeOf(spec.siteTable ? { ...spec, siteTable: null } : spec) + estimateValueBytes(spec);
  knownSizes.set(spec, bytes);
  return bytes;
}

/** An update and its automatic rollback need no further request, so both count in advance. */
function sizeOfService(service: ServiceRecord): number {
  const fallback = rollbackSpecOf(service);
  return Math.max(sizeOfSpec(currentSpecOf(service)), fallback ? sizeOfSpec(fallback) : 0);
}

interface Assigned {
  readonly bytes: number;
  readonly count: number;
}

function sumAtChild(
  state: OrchestratorState,
  { child, namespace }: { readonly child: string; readonly namespace: string },
  sizeOf = sizeOfService,
): Assigned {
  const sizes = new Map<string, number | null>();
  const total = { bytes: 0, count: 0 };
  for (const instance of state.instancesOn(child)) {
    let bytes = sizes.get(instance.service);
    if (bytes === undefined) {
      const service = state.services.get(instance.service);
      bytes = service && namespaceOf(service.service) === namespace ? sizeOf(service) : null;
      sizes.set(instance.service, bytes);
    }
    if (bytes === null || instance.leaving !== null) continue;
    total.bytes += Math.max(bytes, sizeOfSpec(state.specOf(instance)));
    total.count += 1;
  }
  return total;
}

/**
 * Refuses a request that makes the instances at some child too large. `next` has the `sizeOfSpec`
 * that the request gives each service. All of the services are in one namespace.
 */
export function refuseGrowth(
  state: OrchestratorState,
  next: ReadonlyMap<ServiceRecord, number>,
): RequestRefusal | null {
  const growing = [...next].filter(([service, bytes]) => bytes > sizeOfService(service));
  const checked = new Set<string>();
  for (const [{ key }] of growing)
    for (const { child } of state.instancesOf(key)) {
      if (child === null || checked.has(child)) continue;
      checked.add(child);
      const isCluster = state.children.get(child)?.record.kind === 'cluster';
      // A site multiplies one assignment of an autoscaled service without asking its parent.
      const copiesOf = (one: ServiceRecord) =>
        (isCluster && currentSpecOf(one).autoscale?.max) || 1;
      const sizeOf = (one: ServiceRecord) =>
        Math.max(sizeOfService(one), (next.get(one) ?? 0) * copiesOf(one));
      const namespace = namespaceOf(key);
      const { bytes } = sumAtChild(state, { child, namespace }, sizeOf);
      if (bytes <= limits.childAssignmentBytes) continue;
      const what = `service ${key} would give ${child} more than ${LIMIT} in the namespace ${namespace}; run fewer instances there, or put large files into an artifact`;
      return { code: 'conflict', what, details: [] };
    }
  return null;
}

/**
 * Keeps new instances away from full children. Only the children that a round chooses are measured,
 * so a new leader may add one instance to a full child before it notices.
 */
export class AssignmentSizes {
  readonly #state: OrchestratorState;
  /** The children that were full when they were last measured, by namespace. */
  readonly #full = new Map<string, Set<string>>();
  /** The totals with the placements of this round, by namespace and child. */
  readonly #totals = new Map<string, Assigned>();

  constructor(state: OrchestratorState) {
    this.#state = state;
  }

  beginRound(): void {
    this.#totals.clear();
  }

  /** Adds the full children to `excluded`, except the one whose instance is being replaced. */
  restrict(
    key: string,
    excluded: ReadonlyMap<string, string>,
    predecessorChild: string | null,
  ): ReadonlyMap<string, string> {
    const service = this.#full.size > 0 ? this.#state.services.get(key) : undefined;
    const namespace = namespaceOf(service?.service ?? '');
    const full = service && this.#full.get(namespace);
    if (!full) return excluded;
    // What the parent has admitted must fit here in any order, and together with successors.
    const allowed = limits.childAssignmentBytes * (service.owner === 'parent' ? 2 : 1);
    const all = new Map(excluded);
    for (const child of full) {
      const total = this.#measure(namespace, child);
      if (!this.#isFull(child, total)) full.delete(child);
      else if (child === predecessorChild) continue;
      else if (this.#isCrowded(child, total))
        all.set(child, `already has ${limits.nodeInstances} instances in this namespace`);
      else if (total.bytes >= allowed)
        all.set(child, `already has ${LIMIT} in this namespace; put large files into an artifact`);
    }
    if (full.size === 0) this.#full.delete(namespace);
    return all;
  }

  notePlace(key: string, child: string): void {
    const service = this.#state.services.get(key);
    if (!service) return;
    const namespace = namespaceOf(service.service);
    const { bytes, count } = this.#measure(namespace, child);
    const total = { bytes: bytes + sizeOfService(service), count: count + 1 };
    this.#totals.set(`${namespace}/${child}`, total);
    if (this.#isFull(child, total))
      this.#full.set(namespace, (this.#full.get(namespace) ?? new Set<string>()).add(child));
  }

  #measure(namespace: string, child: string): Assigned {
    const key = `${namespace}/${child}`;
    const total = this.#totals.get(key) ?? sumAtChild(this.#state, { child, namespace });
    this.#totals.set(key, total);
    return total;
  }

  #isFull(child: string, total: Assigned): boolean {
    return total.bytes >= limits.childAssignmentBytes || this.#isCrowded(child, total);
  }

  #isCrowded(child: string, { count }: Assigned): boolean {
    return count >= limits.nodeInstances && isNode(this.#state, child);
  }
}
