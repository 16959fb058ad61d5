/**
 * Adds up the traffic that this replica has counted, and stores it for links that have a budget.
 *
 *  - links/few-traffic-writes: A link without a budget causes no log entry. A link with a budget
 *    causes one for each twentieth of its budget, or of its traffic once that is larger.
 */

import {
  addTraffic,
  type LinkTraffic,
  type TrafficPurpose,
  totalBytes,
  trafficOfMonth,
} from '../../../core/model/views/link-traffic.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { Decider } from '../../../core/orchestrator/rounds.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { linkSettingsOf } from './declared-links.ts';

const STORED_SHARE = 1 / 20;
/** Links in one log entry; the others follow in the next one. */
const LINKS_PER_ENTRY = 500;

export interface TrafficCount {
  readonly child: string;
  readonly purpose: TrafficPurpose;
  readonly bytes: number;
}

export interface StoreTraffic {
  readonly type: 'storeTraffic';
  /** What each child's link has carried since its last entry. */
  readonly links: readonly (readonly [child: string, LinkTraffic])[];
}

export function applyTraffic(
  state: OrchestratorState,
  { links }: StoreTraffic,
  _atMs: number,
  changes: Changes,
): void {
  for (const [child, traffic] of links) {
    const member = state.children.get(child);
    if (!member) continue;
    member.traffic = addTraffic(member.traffic, traffic);
    changes.changedChildren.add(child);
  }
}

export class TrafficLedger implements Decider {
  readonly #context: OrchestratorContext;
  readonly #unstored = new Map<string, LinkTraffic>();
  readonly #due = new Set<string>();
  #proposed: StoreTraffic['links'] = [];

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** The child's traffic in the month of `nowMs`, or undefined if none was counted. */
  trafficOf(child: string, nowMs: number): LinkTraffic | undefined {
    const stored = trafficOfMonth(this.#context.state.children.get(child)?.traffic, nowMs);
    const unstored = trafficOfMonth(this.#unstored.get(child), nowMs);
    return unstored ? addTraffic(stored, unstored) : stored;
  }

  count({ bytes, child, purpose }: TrafficCount): void {
    const more = { sinceMs: this.#context.nowMs, bytes: { [purpose]: bytes } };
    this.#unstored.set(child, addTraffic(this.#unstored.get(child), more));
    this.check(child);
  }

  /** Called when the child's traffic, its budget or its membership may have changed. */
  check(child: string): void {
    const { nowMs, state } = this.#context;
    const member = state.children.get(child);
    if (!member) this.#unstored.delete(child);
    const { monthlyBudget = Number.POSITIVE_INFINITY } = linkSettingsOf(state, child);
    const stored = totalBytes(trafficOfMonth(member?.traffic, nowMs));
    const unstored = totalBytes(trafficOfMonth(this.#unstored.get(child), nowMs));
    if (unstored >= STORED_SHARE * Math.max(monthlyBudget, stored)) this.#due.add(child);
    else this.#due.delete(child);
  }

  get isAnyDue(): boolean {
    return this.#due.size > 0;
  }

  decide(): StoreTraffic | null {
    this.#proposed = [...this.#due].slice(0, LINKS_PER_ENTRY).flatMap((child) => {
      const traffic = trafficOfMonth(this.#unstored.get(child), this.#context.nowMs);
      if (!traffic) this.#due.delete(child);
      return traffic ? [[child, traffic] as const] : [];
    });
    return this.#proposed.length > 0 ? { type: 'storeTraffic', links: this.#proposed } : null;
  }

  roundCommitted(): void {
    for (const [child, traffic] of this.#proposed) {
      const unstored = trafficOfMonth(this.#unstored.get(child), traffic.sinceMs);
      if (unstored) this.#unstored.set(child, addTraffic(unstored, traffic, -1));
      this.check(child);
    }
    this.#proposed = [];
  }

  roundDropped(): void {
    this.#proposed = [];
  }
}
