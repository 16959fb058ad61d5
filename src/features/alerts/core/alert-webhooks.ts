/**
 * Notifies the webhook of each alert of its changes, at least once and in order. Each alert has one
 * call in flight at a time, and a failed call is retried with a growing back-off.
 */

import { backOffMs } from '../../../core/base/back-off.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import { type AlertChange, type AlertRecord, type AlertStep, AlertTable } from './alerts.ts';
import { describeCondition, describeNodes, writtenAlert } from './condition.ts';
import { alertLimits } from './limits.ts';
import type { StoredAlertSpec } from './schema.ts';

const PAUSE_MS = 5_000;
const PAUSE_MAX_MS = 600_000;
/**
 * With leadership on demand: how long the other replicas wait before they call the webhook, which
 * gives the replica that led at the time of the change the first chance.
 */
const OTHERS_WAIT_MS = 60_000;

export interface WebhookCall {
  readonly type: 'callWebhook';
  readonly alert: string;
  /** The number of the last change that the body contains. */
  readonly upTo: number;
  /** The sealed URL. */
  readonly to: string;
  readonly body: string;
}

export interface WebhookResult extends Pick<WebhookCall, 'alert' | 'upTo'> {
  readonly type: 'webhookAnswered';
  /** Why the call failed, or null if the receiver accepted the changes. */
  readonly problem: string | null;
}

/** The calls of this replica for one alert. */
interface CallState {
  isUnderWay: boolean;
  failures: number;
  failedAtMs: number;
  /** The numbers of the last change that was sent, and of the last one that was accepted. */
  sentUpTo: number;
  deliveredUpTo: number;
}

export class AlertWebhooks {
  readonly #context: OrchestratorContext;
  readonly #calls = new WeakMap<AlertRecord, CallState>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Whether a webhook call is due, or an accepted delivery still has to be recorded in the log. */
  get isAnyDue(): boolean {
    return this.deliveries().length > 0 || this.#dueAlerts().length > 0;
  }

  /** The deliveries that webhooks have accepted, but that the log has not recorded yet. */
  deliveries(): readonly AlertStep[] {
    return [...this.#context.state.part(AlertTable).records].flatMap(
      ([alert, record]): AlertStep[] => {
        const { deliveredUpTo: upTo } = this.#callsOf(record);
        const [oldest] = record.undelivered;
        return oldest && oldest.number <= upTo ? [{ do: 'deliver', alert, upTo }] : [];
      },
    );
  }

  callWhenDue(): void {
    const { state } = this.#context;
    for (const [name, alert] of this.#dueAlerts()) {
      const spec = state.resource('Alert', name)?.spec as StoredAlertSpec | undefined;
      const calls = this.#callsOf(alert);
      const changes = undeliveredBy(alert, calls).slice(0, alertLimits.webhookChanges);
      const upTo = changes.at(-1)?.number;
      if (!spec?.webhook || upTo === undefined) continue;
      calls.isUnderWay = true;
      calls.sentUpTo = upTo;
      const body = JSON.stringify(messageOf(name, spec, changes, state.name));
      this.#context.emitForFeature({
        type: 'callWebhook',
        alert: name,
        upTo,
        to: spec.webhook.text,
        body,
      });
    }
  }

  answered({ alert: name, problem, upTo }: WebhookResult): void {
    const { nowMs, state } = this.#context;
    const alert = state.part(AlertTable).records.get(name);
    if (!alert) return;
    const calls = this.#callsOf(alert);
    if (!calls.isUnderWay) return; // the alert was deleted and created again
    calls.isUnderWay = false;
    if (problem === null) {
      calls.failures = 0;
      calls.deliveredUpTo = upTo;
      return;
    }
    if (calls.failures === 0)
      this.#context.addEvent({
        level: 'warning',
        subject: `alert/${name}`,
        message: `webhook delivery failed and will be retried: ${problem}`,
      });
    calls.failures += 1;
    calls.failedAtMs = nowMs;
  }

  #dueAlerts(): (readonly [string, AlertRecord])[] {
    const { leadership, nowMs, state } = this.#context;
    return [...state.part(AlertTable).records].filter(([, alert]) => {
      const [oldest] = alert.undelivered;
      if (!oldest) return false;
      const calls = this.#callsOf(alert);
      const { failedAtMs, failures, isUnderWay, sentUpTo } = calls;
      const isOurs = leadership.leads || oldest.number <= sentUpTo;
      if (isUnderWay || !(isOurs || nowMs - oldest.atMs > OTHERS_WAIT_MS)) return false;
      const pauseMs = failures > 0 ? backOffMs(failures - 1, PAUSE_MS, PAUSE_MAX_MS) : 0;
      const isPaused = Math.abs(nowMs - failedAtMs) < pauseMs;
      return !isPaused && undeliveredBy(alert, calls).length > 0;
    });
  }

  #callsOf(alert: AlertRecord): CallState {
    const known = this.#calls.get(alert);
    if (known) return known;
    const none = { failures: 0, failedAtMs: 0, sentUpTo: 0, deliveredUpTo: 0 };
    const calls = { isUnderWay: false, ...none };
    this.#calls.set(alert, calls);
    return calls;
  }
}

function undeliveredBy(
  { undelivered }: AlertRecord,
  { deliveredUpTo }: CallState,
): readonly AlertChange[] {
  return undelivered.filter(({ number }) => number > deliveredUpTo);
}

function messageOf(
  alert: string,
  spec: StoredAlertSpec,
  changes: readonly AlertChange[],
  orchestrator: string,
) {
  const firing = changes.filter(({ phase }) => phase === 'firing');
  const resolved = changes.filter(({ phase }) => phase === 'resolved');
  const parts = [
    ...(firing.length > 0 ? [`fires for ${describeNodes(firing)}`] : []),
    ...(resolved.length > 0 ? [`is resolved for ${describeNodes(resolved)}`] : []),
  ];
  return {
    text: `${alert} (${describeCondition(writtenAlert(spec))}) ${parts.join(', and ')}`,
    alert,
    orchestrator,
    changes: changes.map(({ atMs, name, phase, value }) => ({
      node: name,
      state: phase,
      atMs,
      value: value === null ? null : Math.round(value),
    })),
  };
}
