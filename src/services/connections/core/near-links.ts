/**
 * Which services are linked by `near`, and which of them start together (ADR 0012). The links are
 * kept between rounds. A group is found by following them from the service in question.
 *
 * Invariant:
 *  - connections/bounded-group: The search for a group ends after `limits.groupSize` services, and
 *    never visits a service that is not linked to it.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { nameWithOwner, type ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { joinGroups } from './near-groups.ts';
import { type NearUses, nameOf } from './near-uses.ts';

/** The names of services that start together, in the format of `nameWithOwner`. */
type StartingGroup = ReadonlySet<string> | 'too-large';

export class NearLinks {
  readonly #state: OrchestratorState;
  readonly #uses: NearUses;
  /** The services that declare `near`, by key. `order` says which of them did so first. */
  readonly #users = new Map<string, { readonly order: number; readonly used: string[] }>();
  /** The keys of the users of each name. It has no owner, which depends on what else exists. */
  readonly #usersByName = new Map<string, Set<string>>();
  /** These two hold for one round. */
  readonly #groups = new Map<string, StartingGroup | null>();
  readonly #starting = new Map<string, boolean>();
  #nextOrder = 0;

  constructor(state: OrchestratorState, uses: NearUses) {
    this.#state = state;
    this.#uses = uses;
  }

  get isEmpty(): boolean {
    return this.#users.size === 0;
  }

  isUser(key: string): boolean {
    return this.#users.has(key);
  }

  /** Records the links of a service. `service` is undefined if it was removed. */
  update(key: string, service: ServiceRecord | undefined): void {
    const known = this.#users.get(key);
    for (const name of known?.used ?? []) {
      this.#usersByName.get(name)?.delete(key);
      if (this.#usersByName.get(name)?.size === 0) this.#usersByName.delete(name);
    }
    const used = service ? this.#uses.of(service).map((use) => nameOf(use.service)) : [];
    if (used.length === 0) this.#users.delete(key);
    else this.#users.set(key, { order: known?.order ?? this.#nextOrder++, used });
    for (const name of used)
      this.#usersByName.set(name, (this.#usersByName.get(name) ?? new Set<string>()).add(key));
  }

  reset(): void {
    this.#users.clear();
    this.#usersByName.clear();
  }

  beginRound(): void {
    this.#groups.clear();
    this.#starting.clear();
  }

  /** The services that use this one with `near`. */
  usersOf(name: string): readonly ServiceRecord[] {
    return [...this.#possibleUsersOf(name)].filter((user) => this.#doesUse(user, name));
  }

  /**
   * The group that starts together with the service. Null if there is none, or if it is too large,
   * in which case each service starts after those that it uses.
   */
  groupOf(name: string): ReadonlySet<string> | null {
    const group = this.#findGroup(name);
    return group === 'too-large' ? null : group;
  }

  #findGroup(name: string): StartingGroup | null {
    const known = this.#groups.get(name);
    if (known !== undefined) return known;
    const isUser = this.#state.servicesAlike(name).some(({ key }) => this.#users.has(key));
    if (!(isUser || this.#usersByName.has(nameOf(name))) || !this.#isStarting(name)) return null;
    const names = new Set([name]);
    const group = this.#collect(names) ? this.#sort(names) : 'too-large';
    for (const one of names) this.#groups.set(one, group);
    return group;
  }

  /** Adds the starting services that are linked to `names`. False if there are too many. */
  #collect(names: Set<string>): boolean {
    for (const name of names) {
      for (const service of this.#state.servicesAlike(name))
        for (const { service: used } of this.#uses.of(service)) {
          if (this.#groups.get(used) === 'too-large') return false;
          if (this.#isStarting(used)) names.add(used);
        }
      for (const user of this.#possibleUsersOf(name)) {
        const other = nameWithOwner(user);
        if (names.has(other) || !this.#isStarting(other) || !this.#doesUse(user, name)) continue;
        names.add(other);
        if (names.size > limits.groupSize || this.#groups.get(other) === 'too-large') return false;
      }
      if (names.size > limits.groupSize) return false;
    }
    return true;
  }

  /** Gives the group an order that does not depend on which member was asked about first. */
  #sort(names: ReadonlySet<string>): ReadonlySet<string> | null {
    const orderOf = ({ key }: ServiceRecord) => this.#users.get(key)?.order ?? 0;
    const services = [...names].flatMap((name) => this.#state.servicesAlike(name));
    const links: [string, string][] = [];
    for (const service of services.sort((a, b) => orderOf(a) - orderOf(b)))
      for (const { service: used } of this.#uses.of(service))
        if (names.has(used)) links.push([nameWithOwner(service), used]);
    const [group] = joinGroups(links);
    return group ? new Set(group) : null;
  }

  *#possibleUsersOf(name: string): Iterable<ServiceRecord> {
    for (const key of this.#usersByName.get(nameOf(name)) ?? []) {
      const user = this.#state.services.get(key);
      if (user) yield user;
    }
  }

  #doesUse(user: ServiceRecord, name: string): boolean {
    return this.#uses.of(user).some(({ service }) => service === name);
  }

  /** Whether the service wants instances, and none is running where it may stay. */
  #isStarting(name: string): boolean {
    const known = this.#starting.get(name);
    if (known !== undefined) return known;
    const isStarting =
      this.#state.servicesAlike(name).some(({ deleting, replicas }) => replicas > 0 && !deleting) &&
      this.#uses.childrenWith(name).size === 0;
    this.#starting.set(name, isStarting);
    return isStarting;
  }
}
