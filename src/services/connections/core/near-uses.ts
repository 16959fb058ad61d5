/** Which services have to be near which others, and which children are near enough. */

import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { Nearness } from '../../../core/model/spec/nearness.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { nameWithOwner } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';

/** A `near` dependency on another service. `service` has the format of `nameWithOwner`. */
export interface NearUse {
  readonly service: string;
  readonly near: Nearness;
}

/** Strips the owner prefix from a `nameWithOwner` name, for use in messages. */
export function nameOf(service: string): string {
  return service.slice(service.indexOf('/') + 1);
}

/** Children that are too far away, with the reason. */
export type DistantChildren = ReadonlyMap<string, string>;

export class NearUses {
  readonly #state: OrchestratorState;
  readonly #observed: Observations;

  constructor(state: OrchestratorState, observed: Observations) {
    this.#state = state;
    this.#observed = observed;
  }

  /**
   * Lists the `near` dependencies of the service's current version. A dependency on itself is
   * omitted, because it is always satisfied.
   */
  of({ generation, owner, service: name, specs }: ServiceRecord): readonly NearUse[] {
    return (specs.get(generation)?.uses ?? []).flatMap(({ near, service }) => {
      if (near === undefined || service === name) return [];
      const isOwn = owner === 'user' && this.#state.services.has(service);
      return { service: `${isOwn ? 'user' : 'parent'}/${service}`, near };
    });
  }

  /** The candidates that are too far away from one of the used services. */
  distantFrom(
    uses: readonly NearUse[],
    candidates: Iterable<Candidate>,
  ): Result<DistantChildren, readonly RefusalView[]> {
    const distant = new Map<string, string>();
    const names = uses.length > 0 ? Array.from(candidates, ({ name }) => name) : [];
    for (const { near, service } of uses) {
      const used = nameOf(service);
      const children = this.childrenWith(service);
      if (children.size === 0) {
        const isThere = this.#state.servicesAlike(service).length > 0;
        const detail = isThere ? 'is not running anywhere yet' : 'does not exist';
        return refused([{ child: `service ${used}`, kind: 'near', detail }]);
      }
      // Only two nodes can be near each other, so sites are not compared in pairs.
      const nodes = near === 'node' ? [] : [...children].filter((child) => this.#isNode(child));
      const isNearNode = (name: string) =>
        this.#isNode(name) && nodes.some((node) => this.isNear(name, node, near));
      for (const name of names)
        if (!children.has(name) && !isNearNode(name))
          distant.set(name, this.#whyDistant(name, used, near));
    }
    return ok(distant);
  }

  /**
   * Whether two children are close enough to satisfy `near`. A child is always near itself, because
   * a cluster enforces `near` among its own nodes.
   */
  isNear(child: string, other: string, near: Nearness): boolean {
    if (child === other) return true;
    if (near === 'node' || !this.#isNode(child) || !this.#isNode(other)) return false;
    return near === 'cluster' || this.#roundTripMs(child) + this.#roundTripMs(other) <= near;
  }

  /** Returns the children that run an instance of the service that is allowed to stay there. */
  childrenWith(
    service: string,
    doesCount: (instance: InstanceRecord) => boolean = () => true,
  ): ReadonlySet<string> {
    const children = new Set<string>();
    for (const { key } of this.#state.servicesAlike(service))
      for (const instance of this.#state.instancesOf(key)) {
        const { child, leaving, lost } = instance;
        const member = this.#state.children.get(child ?? '');
        if (member && leaving === null && !lost && mayHaveWork(member) && doesCount(instance))
          children.add(member.record.name);
      }
    return children;
  }

  /**
   * The candidates that are too far from those users of the service that have no instance near
   * them. Empty if every user has one. `children` are where the service runs, and `users` are the
   * services that use it with `near`.
   */
  distantFromUsers(
    service: string,
    children: ReadonlySet<string>,
    users: Iterable<ServiceRecord>,
    candidates: Iterable<Candidate>,
  ): DistantChildren {
    const lacking: { readonly child: string; readonly near: Nearness }[] = [];
    const seen = new Set<string>();
    for (const user of users) {
      const name = nameWithOwner(user);
      if (seen.has(name)) continue;
      seen.add(name);
      for (const { near, service: used } of this.of(user))
        for (const child of used === service ? this.childrenWith(name) : [])
          if (![...children].some((one) => this.isNear(one, child, near)))
            lacking.push({ child, near });
    }
    const distant = new Map<string, string>();
    for (const { name } of lacking.length > 0 ? candidates : [])
      if (!lacking.some(({ child, near }) => this.isNear(name, child, near)))
        distant.set(name, 'is not near the instances that use it');
    return distant;
  }

  #whyDistant(child: string, used: string, near: Nearness): string {
    if (near === 'node' || !this.#isNode(child)) return `has no instance of ${used}`;
    if (near === 'cluster') return `is not at the site of ${used}`;
    const isKnown = !Number.isNaN(this.#roundTripMs(child));
    return isKnown ? `is not within ${near} ms of ${used}` : 'has not measured its round trip yet';
  }

  #isNode(child: string): boolean {
    return this.#state.children.get(child)?.record.kind === 'node';
  }

  /**
   * The round trip between the child and this orchestrator. NaN if unknown, so that the child is
   * near to nothing.
   */
  #roundTripMs(child: string): number {
    return this.#observed.children.get(child)?.summary?.roundTripMs ?? Number.NaN;
  }
}
