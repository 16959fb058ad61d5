import { type HandoverOrder, NO_HANDOVER } from '../../../core/model/messages/handover.ts';
import type { CapacityGrid, UsersOfNetwork } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';

export class UserContext {
  readonly positionOf: (network: string) => Position | null;
  /**
   * The unserved users by service, and then by assignment. Only services with slow users or
   * overloaded machines have an entry.
   */
  readonly #unserved = new Map<string, Map<string | undefined, readonly UsersOfNetwork[]>>();
  readonly #siblings = new Map<string, CapacityGrid>();
  readonly #handovers = new Map<string, HandoverOrder>();

  constructor(positionOf: (network: string) => Position | null = () => null) {
    this.positionOf = positionOf;
  }

  /** Returns the grid of the parent's other instances of the assignment's service. */
  siblingsOf(assignment: string | undefined): CapacityGrid | null {
    return this.#siblings.get(assignment ?? '') ?? null;
  }

  /**
   * Stores the sibling grids from the parent, keyed by assignment. They remain valid while the
   * parent is offline.
   */
  siblingsReceived(siblings: Readonly<Record<string, CapacityGrid>>): void {
    for (const [id, grid] of Object.entries(siblings)) this.#siblings.set(id, grid);
  }

  /** The parent's moves from and to the assignment. They remain valid while it is offline. */
  handoverOf(assignment: string | undefined): HandoverOrder {
    return this.#handovers.get(assignment ?? '') ?? NO_HANDOVER;
  }

  handoverReceived(assignment: string, order: HandoverOrder): void {
    this.#handovers.set(assignment, order);
  }

  /** The users for whom nothing better was found. A cluster reports them to its parent. */
  unservedOf(service: string, assignment: string): readonly UsersOfNetwork[] {
    return this.#unserved.get(service)?.get(assignment) ?? [];
  }

  /**
   * Records the service's unserved users, or null if neither users nor machines need anything. A
   * service with an entry is reconciled again as time passes, because its next step may be waiting
   * for a back-off.
   */
  noteUnserved(
    service: string,
    unserved: readonly UsersOfNetwork[] | null,
    assignment?: string,
  ): void {
    const known = this.#unserved.get(service);
    if (unserved) this.#unserved.set(service, (known ?? new Map()).set(assignment, unserved));
    else if (known?.delete(assignment) && known.size === 0) this.#unserved.delete(service);
  }

  get servicesWithNeeds(): Iterable<string> {
    return this.#unserved.keys();
  }

  forgetService(service: string): void {
    this.#unserved.delete(service);
  }

  forgetAssignment(id: string): void {
    this.#siblings.delete(id);
    this.#handovers.delete(id);
    for (const service of this.#unserved.keys()) this.noteUnserved(service, null, id);
  }
}
