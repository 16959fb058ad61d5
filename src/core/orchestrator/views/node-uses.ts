/**
 * The history of the nodes' CPU, memory and disk usage. It is kept in the memory of the replica to
 * which a node is connected, so a new leader starts without history.
 */

import { longestHeartbeatMs } from '../../../services/links/core/heartbeats.ts';
import { UseHistory } from '../../capacity/use-history.ts';
import type { NodeUsageView, NodeUse } from '../../model/messages/node-use.ts';
import { cleanupPolicyOf } from '../children/cleanup.ts';
import type { ChangeFeed } from '../state/change-feed.ts';
import { managedClusterOf } from '../state/queries.ts';
import type { OrchestratorState } from '../state/state.ts';

const RETENTION_MS = 86_400_000;

export class NodeUses {
  readonly #state: OrchestratorState;
  readonly #histories = new Map<string, UseHistory>();

  constructor(state: OrchestratorState, feed: ChangeFeed) {
    this.#state = state;
    feed.subscribe({
      observationsReset: () => this.#histories.clear(),
      childChanged: (name) => {
        if (!state.children.has(name)) this.#histories.delete(name);
      },
    });
  }

  reported(node: string, use: NodeUse, nowMs: number): void {
    const history = this.#histories.get(node) ?? new UseHistory();
    this.#histories.set(node, history);
    history.add(use, nowMs, this.retentionMs, longestHeartbeatMs(this.#state, node));
  }

  of(node: string): UseHistory | undefined {
    return this.#histories.get(node);
  }

  view(name: string, nowMs: number): NodeUsageView {
    const history = this.#histories.get(name) ?? new UseHistory();
    return { name, retentionMs: this.retentionMs, ...history.view(nowMs) };
  }

  get retentionMs(): number {
    const { metrics } = cleanupPolicyOf(this.#state);
    return metrics ?? managedClusterOf(this.#state)?.retention ?? RETENTION_MS;
  }
}
