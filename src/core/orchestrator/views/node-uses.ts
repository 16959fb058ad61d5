/**
 * The use of CPU, memory and disk of the nodes over time. It is in the memory of the replica with
 * which a node is connected. So a new leader begins anew.
 */
import { UseHistory } from '../../capacity/use-history.ts';
import type { NodeUsageView, NodeUse } from '../../model/messages/node-use.ts';
import type { PeerReport } from '../../model/messages/peer-report.ts';
import { cleanupPolicyOf } from '../children/cleanup.ts';
import type { ChangeFeed } from '../state/change-feed.ts';
import type { OrchestratorState } from '../state/state.ts';

const RETENTION_MS = 86_400_000;

type AlertsOfNode = NonNullable<PeerReport['children'][number]['alerts']>;

export class NodeUses {
  readonly #state: OrchestratorState;
  readonly #histories = new Map<string, UseHistory>();
  /** On demand: by node, the alerts that should fire for it, as another replica has reported. */
  readonly #alertsAtPeers = new Map<string, AlertsOfNode>();

  constructor(state: OrchestratorState, feed: ChangeFeed) {
    this.#state = state;
    feed.subscribe({
      observationsReset: () => {
        this.#histories.clear();
        this.#alertsAtPeers.clear();
      },
      childChanged: (name) => {
        if (state.children.has(name)) return;
        this.#histories.delete(name);
        this.#alertsAtPeers.delete(name);
      },
    });
  }

  reported(node: string, use: NodeUse, nowMs: number): void {
    const history = this.#histories.get(node) ?? new UseHistory();
    this.#histories.set(node, history);
    history.add(use, nowMs, this.retentionMs);
  }

  /** On demand: with each report, the alerts for the nodes of another replica. */
  peerReported({ children }: PeerReport): void {
    for (const { alerts, name } of children)
      if (alerts && this.#state.children.has(name)) this.#alertsAtPeers.set(name, alerts);
  }

  /** An alert has changed, so the reports are outdated. Replicas that disagree report again. */
  forgetAlertsAtPeers(): void {
    this.#alertsAtPeers.clear();
  }

  alertsAtPeer(node: string): AlertsOfNode | null {
    return this.#alertsAtPeers.get(node) ?? null;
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
    return metrics ?? this.#state.formations.own?.retention ?? RETENTION_MS;
  }
}
