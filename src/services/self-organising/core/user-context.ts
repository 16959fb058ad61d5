import { isEqual } from '../../../core/base/equal.ts';
import { type HandoverOrder, NO_HANDOVER } from '../../../core/model/messages/handover.ts';
import type { CapacityGrid, UsersOfNetwork } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import type { ChangeFeed } from '../../../core/orchestrator/state/change-feed.ts';

/** The users for whom nothing better was found, with at most `max` instances. */
interface UnservedUsers {
  readonly users: readonly UsersOfNetwork[];
  readonly max: number;
}

export class UserContext {
  readonly positionOf: (network: string) => Position | null;
  readonly #feed: Pick<ChangeFeed, 'assignmentChanged'>;
  /**
   * The unserved users by service, and then by assignment. Only services with slow users or
   * overloaded machines have an entry.
   */
  readonly #unserved = new Map<string, Map<string | undefined, UnservedUsers>>();
  readonly #siblings = new Map<string, CapacityGrid>();
  readonly #handovers = new Map<string, HandoverOrder>();

  constructor(
    feed: Pick<ChangeFeed, 'assignmentChanged'>,
    positionOf: (network: string) => Position | null = () => null,
  ) {
    this.#feed = feed;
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

  /**
   * The users that a cluster reports to its parent. The parent takes them as the response to a
   * larger share, so there are none until a round has tried to use that share.
   */
  unservedOf(service: string, assignment: string, share: number): readonly UsersOfNetwork[] {
    const { max = 0, users = [] } = this.#unserved.get(service)?.get(assignment) ?? {};
    return max < share ? [] : users;
  }

  /**
   * Records the service's unserved users, or null if neither users nor machines need anything. A
   * service with an entry is reconciled again as time passes, because its next step may be waiting
   * for a back-off.
   */
  noteUnserved(service: string, unserved: UnservedUsers | null, assignment?: string): void {
    const known = this.#unserved.get(service);
    if (isEqual(known?.get(assignment) ?? null, unserved)) return;
    if (unserved) this.#unserved.set(service, (known ?? new Map()).set(assignment, unserved));
    else if (known?.delete(assignment) && known.size === 0) this.#unserved.delete(service);
    if (assignment !== undefined) this.#feed.assignmentChanged(assignment);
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
