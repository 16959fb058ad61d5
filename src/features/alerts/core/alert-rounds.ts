/**
 * The leader's decisions about alerts. As for services (I1), one round is in flight at a time. The
 * conditions are checked every few seconds.
 */
import type { PeerReport } from '../../../core/model/messages/peer-report.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ProposalTracker } from '../../../core/orchestrator/leadership/proposal-tracker.ts';
import type { Rounds } from '../../../core/orchestrator/rounds.ts';
import { AlertWebhooks } from './alert-webhooks.ts';
import type { AlertStep } from './alerts.ts';
import { alertsByUse, decideAlerts } from './decide-alerts.ts';

const CHECK_MS = 5_000;

export class AlertRounds implements Rounds {
  readonly webhooks: AlertWebhooks;
  readonly #context: OrchestratorContext;
  readonly #proposals: ProposalTracker;
  #inFlight: number | null = null;
  /** What the last check has found. */
  #changes: readonly AlertStep[] = [];
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(context: OrchestratorContext, proposals: ProposalTracker) {
    this.#context = context;
    this.#proposals = proposals;
    this.webhooks = new AlertWebhooks(context);
  }

  /** An alert has changed. */
  touch(): void {
    this.#changes = [];
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    this.#context.uses.forgetAlertsAtPeers();
  }

  get isAnyDue(): boolean {
    return this.#changes.length > 0 || this.webhooks.isAnyDue;
  }

  decide(): void {
    this.webhooks.callWhenDue();
    const steps = [...this.#changes, ...this.webhooks.deliveries()];
    if (this.#inFlight !== null || steps.length === 0) return;
    this.#changes = [];
    this.#inFlight = this.#proposals.propose({ type: 'alert', steps });
  }

  committed(proposal: number): void {
    if (proposal === this.#inFlight) this.#inFlight = null;
  }

  /** The next check finds the same changes again. */
  dropped(proposal: number): void {
    this.committed(proposal);
  }

  /** Called every half second. */
  resume(): void {
    const { nowMs, state } = this.#context;
    if (state.alerts.size === 0 || Math.abs(nowMs - this.#checkedMs) < CHECK_MS) return;
    this.#checkedMs = nowMs;
    this.#changes = decideAlerts(this.#context);
    // On demand, the leader may not know the readings from which they follow.
    if (this.#changes.length > 0) this.#context.emit({ type: 'reportToLeader' });
  }

  /** On demand: adds what the other replicas need to know of the nodes of this one. */
  complete(report: PeerReport): PeerReport {
    const { nowMs, readings, uses } = this.#context;
    const alertsOf = alertsByUse(this.#context);
    const children = report.children.map((child) => ({
      ...child,
      use: uses.of(child.name)?.latest(nowMs) ?? undefined,
      readings: readings.reportOf(child.name, nowMs),
      alerts: alertsOf(child.name),
    }));
    return { ...report, children };
  }
}
