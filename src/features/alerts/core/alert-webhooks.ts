/**
 * Notifies the webhook of each alert of its changes, at least once and in order. Each alert has one
 * call in flight at a time, and a failed call is retried with a growing back-off.
 */

import { backOffMs } from '../../../core/base/back-off.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import {
  type AlertChange,
  type AlertRecord,
  type AlertStep,
  AlertTable,
  isHealthAlert,
} from './alerts.ts';
import { alertLimits } from './limits.ts';
import { type WebhookMessage, webhookMessage } from './messages.ts';
import type { StoredAlertSpec } from './schema.ts';
import { allowsLocal } from './webhook.ts';

const PAUSE_MS = 5_000;
const PAUSE_MAX_MS = 600_000;
/** How often Alertmanager gets the firing alerts again. It is also the longest back-off there. */
const REPEAT_MS = 60_000;
/**
 * With leadership on demand: how long the other replicas wait before they call the webhook, which
 * gives the replica that led at the time of the change the first chance.
 */
const OTHERS_WAIT_MS = 60_000;

export interface WebhookCall extends Omit<WebhookMessage, 'changes'> {
  readonly type: 'callWebhook';
  readonly alert: string;
  /** The number of the last change that the body contains. */
  readonly upTo: number;
  /** The sealed URL. */
  readonly to: string;
  /** Whether the call may reach a loopback or link-local address. */
  readonly allowsLocal: boolean;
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
  calledAtMs: number;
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
    for (const [name, record] of this.#dueAlerts()) {
      const changes = undeliveredBy(record, this.#callsOf(record));
      this.#call(name, record, changes.slice(0, alertLimits.webhookChanges));
    }
  }

  /**
   * Repeats the firing alerts to Alertmanager, which would otherwise resolve them. This writes
   * nothing to the log, so with leadership on demand the last leader does it without an election.
   */
  repeatWhenDue(): void {
    const { init, leadership, nowMs, self, state } = this.#context;
    const { leader, leads, quiescedLeader } = leadership;
    const wasLeader = init.leading === 'on-demand' && !leader && (quiescedLeader ?? self) === self;
    if (!leads && !wasLeader) return;
    const { problems, records } = state.part(AlertTable);
    for (const [name, record] of records) {
      if (this.#specOf(name)?.format !== 'alertmanager' || record.undelivered.length > 0) continue;
      const { calledAtMs, isUnderWay } = this.#callsOf(record);
      const firing = isHealthAlert(state, name) ? problems.size : record.firing.length;
      if (firing > 0 && !isUnderWay && Math.abs(nowMs - calledAtMs) >= REPEAT_MS)
        this.#call(name, record, []);
    }
  }

  #call(alert: string, record: AlertRecord, due: readonly AlertChange[]): void {
    const { nowMs, state } = this.#context;
    const spec = this.#specOf(alert);
    if (!spec?.webhook) return;
    const calls = this.#callsOf(record);
    const facts = { alert, spec, record, changes: due, state, nowMs };
    const { changes, ...message } = webhookMessage(facts);
    const upTo = changes.at(-1)?.number ?? calls.deliveredUpTo;
    calls.isUnderWay = true;
    calls.calledAtMs = nowMs;
    calls.sentUpTo = upTo;
    const target = { to: spec.webhook.text, allowsLocal: allowsLocal(spec) };
    this.#context.emitForFeature({ type: 'callWebhook', alert, upTo, ...target, ...message });
  }

  #specOf(alert: string): StoredAlertSpec | undefined {
    return this.#context.state.resource('Alert', alert)?.spec as StoredAlertSpec | undefined;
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
    const { clock, leadership, nowMs, state } = this.#context;
    return [...state.part(AlertTable).records].filter(([name, alert]) => {
      const [oldest] = alert.undelivered;
      if (!oldest) return false;
      const calls = this.#callsOf(alert);
      const { failedAtMs, failures, isUnderWay, sentUpTo } = calls;
      const isOurs = leadership.leads || oldest.number <= sentUpTo;
      if (isUnderWay || !(isOurs || clock.ageOf(oldest.atMs) > OTHERS_WAIT_MS)) return false;
      const maxMs = this.#specOf(name)?.format === 'alertmanager' ? REPEAT_MS : PAUSE_MAX_MS;
      const pauseMs = failures > 0 ? backOffMs(failures - 1, PAUSE_MS, maxMs) : 0;
      const isPaused = Math.abs(nowMs - failedAtMs) < pauseMs;
      return !isPaused && undeliveredBy(alert, calls).length > 0;
    });
  }

  #callsOf(alert: AlertRecord): CallState {
    const known = this.#calls.get(alert);
    if (known) return known;
    const none = {
      failures: 0,
      failedAtMs: 0,
      calledAtMs: -Infinity,
      sentUpTo: 0,
      deliveredUpTo: 0,
    };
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
