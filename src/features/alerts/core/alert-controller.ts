/** Checks the conditions of alerts every few seconds, and proposes what has changed. */
import * as z from 'zod/mini';
import type { PeerReport } from '../../../core/model/messages/peer-report.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ControllerInput } from '../../../core/orchestrator/contract.ts';
import type { FeatureController } from '../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../core/orchestrator/state/changes.ts';
import type { Command } from '../../../core/orchestrator/state/commands.ts';
import { AlertWebhooks } from './alert-webhooks.ts';
import { type AlertStep, AlertTable } from './alerts.ts';
import { type AlertContext, alertsByUse, decideAlerts, type NodeAlerts } from './decide-alerts.ts';

const CHECK_MS = 5_000;

const nodeAlertsSchema = z.record(z.string(), z.nullable(z.number()));

export class AlertController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #webhooks: AlertWebhooks;
  /**
   * With leadership on demand: for each node, the alerts that should fire according to the replica
   * that serves it.
   */
  readonly #atPeers = new Map<string, NodeAlerts>();
  /**
   * The changes that the last check found. If the round is dropped, the next check finds them
   * again.
   */
  #changes: readonly AlertStep[] = [];
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#webhooks = new AlertWebhooks(context);
    context.feed.subscribe({
      observationsReset: () => this.#atPeers.clear(),
      childChanged: (name) => {
        if (!context.state.children.has(name)) this.#atPeers.delete(name);
      },
    });
  }

  get isAnyDue(): boolean {
    return this.#changes.length > 0 || this.#webhooks.isAnyDue;
  }

  decide(): Command | null {
    this.#webhooks.callWhenDue();
    const steps = [...this.#changes, ...this.#webhooks.deliveries()];
    if (steps.length === 0) return null;
    this.#changes = [];
    return { type: 'alert', steps };
  }

  recheck(): void {
    const { nowMs, state } = this.#context;
    if (state.part(AlertTable).records.size === 0 || Math.abs(nowMs - this.#checkedMs) < CHECK_MS)
      return;
    this.#checkedMs = nowMs;
    this.#changes = decideAlerts(this.#alertContext);
    // With leadership on demand, the leader may not have the readings that caused these changes.
    if (this.#changes.length > 0) this.#context.emit({ type: 'reportToLeader' });
  }

  inputReceived(input: ControllerInput): void {
    if (input.type === 'webhookAnswered') this.#webhooks.answered(input);
  }

  /**
   * Discards the pending results when a resource changes, because it may have been an alert. Peers
   * that disagree will report again.
   */
  entryApplied({ changedResources }: AppliedChanges): void {
    if (changedResources.size === 0) return;
    this.#changes = [];
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    this.#atPeers.clear();
  }

  completePeerReport(report: PeerReport): PeerReport {
    const alertsOf = alertsByUse(this.#alertContext);
    const children = report.children.map((child) => ({
      ...child,
      features: { ...child.features, alerts: alertsOf(child.name) },
    }));
    return { ...report, children };
  }

  peerReported({ children }: PeerReport): void {
    for (const { features, name } of children) {
      const { data } = nodeAlertsSchema.safeParse(features?.alerts);
      if (data && this.#context.state.children.has(name)) this.#atPeers.set(name, data);
    }
  }

  get #alertContext(): AlertContext {
    const { nowMs, observations, state, uses } = this.#context;
    return { atPeers: this.#atPeers, nowMs, observations, state, uses };
  }
}
