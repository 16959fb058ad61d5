/** Checks the conditions of alerts every few seconds, and proposes what has changed. */
import * as z from 'zod/mini';
import { takeWithinBytes } from '../../../core/model/messages/json-size.ts';
import type { Report } from '../../../core/model/messages/messages.ts';
import type { PeerReport } from '../../../core/model/messages/peer-report.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ControllerInput } from '../../../core/orchestrator/contract.ts';
import type { FeatureController } from '../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../core/orchestrator/state/changes.ts';
import type { Command } from '../../../core/orchestrator/state/commands.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { AlertWebhooks } from './alert-webhooks.ts';
import type { AlertStep } from './alerts.ts';
import { type AlertContext, alertsByUse, decideAlerts, type NodeAlerts } from './decide-alerts.ts';
import { alertLimits } from './limits.ts';
import { ProblemTracker } from './problem-tracker.ts';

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
  readonly #problems: ProblemTracker;
  #hasProblemSteps = false;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(context: OrchestratorContext, views: () => ViewContext) {
    this.#context = context;
    this.#webhooks = new AlertWebhooks(context);
    this.#problems = new ProblemTracker(context, views);
    context.feed.subscribe({
      observationsReset: () => {
        this.#atPeers.clear();
        this.#hasProblemSteps = false;
      },
      childChanged: (name) => {
        if (!context.state.children.has(name)) this.#atPeers.delete(name);
      },
    });
  }

  get isAnyDue(): boolean {
    return this.#changes.length > 0 || this.#hasProblemSteps || this.#webhooks.isAnyDue;
  }

  decide(): Command | null {
    this.#webhooks.callWhenDue();
    // Check again, because with leadership on demand the votes have brought newer observations.
    const ofProblems = this.#hasProblemSteps ? this.#problems.check() : [];
    this.#hasProblemSteps = false;
    // The next check finds the rest again.
    const steps = takeWithinBytes(
      [...this.#webhooks.deliveries(), ...this.#changes, ...ofProblems],
      alertLimits.alertEntryBytes,
    );
    this.#problems.proposed(steps);
    if (steps.length === 0) return null;
    this.#changes = [];
    return { type: 'alert', steps };
  }

  recheck(): void {
    const { init, leadership, nowMs, observingSinceMs } = this.#context;
    if (Math.abs(nowMs - this.#checkedMs) < CHECK_MS) return;
    this.#checkedMs = nowMs;
    this.#webhooks.repeatWhenDue();
    const isObserving =
      observingSinceMs !== 0 && (leadership.leads || init.leading === 'on-demand');
    this.#hasProblemSteps =
      isObserving && this.#context.state.cache.during(() => this.#problems.check()).length > 0;
    this.#changes = decideAlerts(this.#alertContext);
    // With leadership on demand, the leader may not have the readings that caused these changes.
    if (this.#changes.length > 0) this.#context.emit({ type: 'reportToLeader' });
  }

  reportReceived(child: string, { sites }: Report): void {
    if (sites) this.#problems.finder.childChanged(child);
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
      const { data } = parseBounded(nodeAlertsSchema, features?.alerts);
      if (data && this.#context.state.children.has(name)) this.#atPeers.set(name, data);
    }
  }

  get #alertContext(): AlertContext {
    const { nowMs, observations, state, uses } = this.#context;
    return { atPeers: this.#atPeers, nowMs, observations, state, uses };
  }
}
