/** The bodies that webhooks receive: Tendril's own JSON, Alertmanager's, or a chat message. */

import type { ActiveAlert } from '../../../core/model/views/active-alert.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { type AlertChange, type AlertRecord, AlertTable } from './alerts.ts';
import { type ChatService, chatServiceOf } from './chat-services.ts';
import { describeCondition, describeNodes, writtenAlert } from './condition.ts';
import { alertLimits } from './limits.ts';
import { activeAlertOf, describeAlert } from './problems.ts';
import type { StoredAlertSpec } from './schema.ts';

/**
 * Alertmanager resolves an alert that is not repeated within this time. It is long enough for an
 * election, or for a restart of the orchestrator.
 */
const EXPIRY_MS = 15 * 60_000;

export interface MessageFacts {
  readonly alert: string;
  readonly spec: StoredAlertSpec;
  readonly record: AlertRecord;
  readonly changes: readonly AlertChange[];
  readonly state: OrchestratorState;
  readonly nowMs: number;
}

export interface WebhookMessage {
  readonly body: string;
  /** The first of the changes, as many as the receiver accepts in one message. */
  readonly changes: readonly AlertChange[];
  readonly parameters?: ChatService['parameters'];
}

export function webhookMessage(facts: MessageFacts): WebhookMessage {
  const { changes, spec } = facts;
  const service = chatServiceOf(spec);
  if (service) return chatMessage(facts, service);
  const message = spec.format === 'alertmanager' ? alertmanagerMessage(facts) : ownMessage(facts);
  return { body: JSON.stringify(message), changes };
}

function chatMessage(facts: MessageFacts, service: ChatService): WebhookMessage {
  const { changes, spec } = facts;
  const own = ownMessage(facts);
  // The same hosts also serve receivers that read Tendril's JSON, such as Azure Logic Apps.
  const hasOwnFields = (spec.format ?? 'json') === 'json' && !service.refusesUnknownFields;
  const bodyOf = (lines: readonly string[]) =>
    JSON.stringify({ ...(hasOwnFields && own), ...service.wrap(lines) });
  const fits = (lines: readonly string[]) =>
    utf8Bytes(JSON.stringify(service.wrap(lines))) <= service.maxBytes;
  let lines = own.text.split('\n');
  const isTooLarge = !fits(lines) || utf8Bytes(bodyOf(lines)) > alertLimits.chatMessageBytes;
  if (isTooLarge && changes.length > 1)
    return chatMessage({ ...facts, changes: changes.slice(0, changes.length >> 1) }, service);
  const characters = [...own.text];
  for (let length = characters.length; !fits(lines); length = Math.floor(length * 0.9))
    lines = `${characters.slice(0, length).join('')}...`.split('\n');
  return { body: bodyOf(lines), changes, parameters: service.parameters };
}

/** `JSON.stringify` escapes unpaired surrogates, which `encodeURIComponent` would refuse. */
function utf8Bytes(json: string): number {
  return encodeURIComponent(json).replace(/%../g, '.').length;
}

function ownMessage(facts: MessageFacts) {
  return facts.spec.metric === 'health' ? healthMessage(facts) : nodeMessage(facts);
}

function nodeMessage({ alert, changes, spec, state }: MessageFacts) {
  const firing = changes.filter(({ phase }) => phase === 'firing');
  const resolved = changes.filter(({ phase }) => phase === 'resolved');
  const parts = [
    ...(firing.length > 0 ? [`fires for ${describeNodes(firing)}`] : []),
    ...(resolved.length > 0 ? [`is resolved for ${describeNodes(resolved)}`] : []),
  ];
  return {
    text: `${alert} (${describeCondition(writtenAlert(spec))}) ${parts.join(', and ')}`,
    alert,
    orchestrator: state.name,
    changes: changes.map(({ atMs, name, phase, value }) => ({
      node: name,
      state: phase,
      atMs,
      value: value === null ? null : Math.round(value),
    })),
  };
}

function healthMessage({ alert, changes, state }: MessageFacts) {
  const items = changes.flatMap(({ atMs, phase, problem }) =>
    problem ? { state: phase, atMs, ...problem } : [],
  );
  const lines = items.map((item) =>
    item.state === 'resolved' ? `resolved: ${item.summary}` : describeAlert(item),
  );
  return { text: lines.join('\n'), alert, orchestrator: state.name, changes: items };
}

/** Alertmanager keeps no history, so each message has everything that is firing. */
function alertmanagerMessage(facts: MessageFacts) {
  const { changes, nowMs, record, spec, state } = facts;
  const firing =
    spec.metric === 'health'
      ? [...state.part(AlertTable).problems.values()].map(activeAlertOf).map(ofProblem)
      : record.firing.map((node) => ofNode(node, facts));
  const ids = new Set(firing.map(({ id }) => id));
  const resolved = changes
    .filter(({ name, phase }) => phase === 'resolved' && !ids.has(name))
    .map(({ atMs, name, problem, value }) => ({
      ...(problem ? ofProblem(problem) : ofNode({ name, value, sinceMs: atMs }, facts)),
      endsMs: atMs,
    }));
  return [...resolved, ...firing.map((one) => ({ ...one, endsMs: nowMs + EXPIRY_MS }))].map(
    ({ annotations, endsMs, labels, sinceMs }) => ({
      labels: { ...labels, orchestrator: state.name },
      annotations,
      // The clock may have been set back, and Alertmanager refuses an end before the start.
      startsAt: new Date(Math.min(sinceMs, endsMs)).toISOString(),
      endsAt: new Date(endsMs).toISOString(),
    }),
  );
}

/** The labels identify an alert in Alertmanager, so the sites are an annotation. */
function ofProblem(problem: ActiveAlert) {
  const { declaredAt, id, kind, name, namespace, reason, severity, sinceMs, sites } = problem;
  const labels = { alertname: problem.type, severity, [kind]: name, declared_at: declaredAt };
  return {
    id,
    sinceMs,
    labels: namespace === null ? labels : { ...labels, namespace },
    annotations: { summary: problem.summary, description: reason, sites: sites.join(', ') },
  };
}

function ofNode(node: AlertRecord['firing'][number], { alert, spec }: MessageFacts) {
  const summary = `${describeCondition(writtenAlert(spec))} on ${describeNodes([node])}`;
  return {
    id: node.name,
    sinceMs: node.sinceMs,
    labels: { alertname: alert, severity: 'warning', node: node.name },
    annotations: { summary },
  };
}
