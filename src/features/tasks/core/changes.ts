/**
 * The task changes caused by one log entry, from which the messages to children and clients are
 * built.
 */
import type { PartOfRun, TaskRun } from './records.ts';

/** The orders to send to one child. */
export interface OrdersForChild {
  readonly start: PartOfRun[];
  readonly stop: string[];
  readonly recorded: string[];
}

export class TaskChanges {
  /** The orders to send, keyed by child. */
  readonly orders = new Map<string, OrdersForChild>();
  /** Runs whose views have changed. */
  readonly runs = new Set<string>();
  /** Attempts with a recorded report that the child may still replace. */
  readonly revised: string[] = [];
  /** Declared tasks with a run that has succeeded. */
  readonly succeeded: string[] = [];
  /** Traced runs that have been added or have ended. */
  readonly traced: { readonly run: TaskRun; readonly hasEnded: boolean }[] = [];

  ordersFor(child: string): OrdersForChild {
    const known = this.orders.get(child);
    if (known) return known;
    const orders = { start: [], stop: [], recorded: [] };
    this.orders.set(child, orders);
    return orders;
  }
}
