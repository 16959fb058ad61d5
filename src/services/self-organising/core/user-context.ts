/**
 * What one replica knows about the users of self-organising services, beside the reports of its
 * children: where users are, the instances at sibling clusters, and the users for whom no better
 * instance was found. None of it is written to the log.
 */
import { parentKey } from '../../../core/base/parent-key.ts';
import type { CapacityGrid, UsersOfNetwork } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';

export class UserContext {
  readonly positionOf: (network: string) => Position | null;
  /**
   * The unserved users of each service. Only services with slow users or overloaded machines have
   * an entry.
   */
  readonly #unserved = new Map<string, readonly UsersOfNetwork[]>();
  readonly #siblings = new Map<string, CapacityGrid>();

  constructor(positionOf: (network: string) => Position | null = () => null) {
    this.positionOf = positionOf;
  }

  /** Returns the grid of the service's instances that the parent has placed at other clusters. */
  siblingsOf(service: string): CapacityGrid | null {
    return this.#siblings.get(service) ?? null;
  }

  /**
   * Stores the sibling grids from the parent, keyed by assignment. They remain valid while the
   * parent is offline.
   */
  siblingsReceived(siblings: Readonly<Record<string, CapacityGrid>>): void {
    for (const [id, grid] of Object.entries(siblings)) this.#siblings.set(parentKey(id), grid);
  }

  /** The users for whom nothing better was found. A cluster reports them to its parent. */
  unservedOf(service: string): readonly UsersOfNetwork[] {
    return this.#unserved.get(service) ?? [];
  }

  /**
   * Records the service's unserved users, or null if neither users nor machines need anything. A
   * service with an entry is reconciled again as time passes, because its next step may be waiting
   * for a back-off.
   */
  noteUnserved(service: string, unserved: readonly UsersOfNetwork[] | null): void {
    if (unserved) this.#unserved.set(service, unserved);
    else this.#unserved.delete(service);
  }

  get servicesWithNeeds(): Iterable<string> {
    return this.#unserved.keys();
  }

  forgetService(service: string): void {
    this.#unserved.delete(service);
    this.#siblings.delete(service);
  }
}
