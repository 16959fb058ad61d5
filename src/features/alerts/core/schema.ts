/** An Alert: sends the default alerts to a webhook, or watches for busy, full or silent nodes. */

import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../core/base/duration.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseUrl } from '../../../core/base/urls.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { USED_RESOURCES } from '../../../core/model/messages/node-use.ts';
import { parseSelector } from '../../../core/model/selector.ts';
import { percentSchema, quantity } from '../../../core/model/spec/fields.ts';
import { API_VERSION, nameSchema } from '../../../core/model/spec/service.ts';
import { alertLimits } from './limits.ts';
import { HIDDEN_PATH, isLocalHost, isWebhookAddress, LOCAL_PROBLEM } from './webhook.ts';

export const ALERT_METRICS = [...USED_RESOURCES, 'silent', 'health'] as const;
const formatSchema = z.enum(['json', 'alertmanager', 'teams', 'discord', 'google-chat']);

const windowSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration such as 5m, at most 1d',
  0,
  alertLimits.alertWindowMs,
);

const webhookSchema = boundedString(limits.addressLength).check(
  z.refine(isWebhookAddress, 'expected an address such as https://example.org/alerts'),
  z.refine(
    (address) => !address.endsWith(HIDDEN_PATH),
    "is incomplete, because tendril never shows a webhook's path; enter the full URL",
  ),
);

export const alertSpecSchema = z
  .strictObject({
    /** A label selector for the nodes to watch. Defaults to all nodes. */
    select: z._default(boundedString(limits.selectorLength), ''),
    /** `health` stands for all default alerts. */
    metric: z.enum(ALERT_METRICS),
    /** The threshold in percent. */
    above: z.optional(percentSchema),
    /** Defaults to five minutes. */
    for: z.optional(windowSchema),
    /** The webhook that receives each change as JSON. */
    webhook: z.optional(webhookSchema),
    /** The format that the webhook expects. The default, `json`, adapts to known chat services. */
    format: z.optional(formatSchema),
    /** Lets the webhook reach loopback and link-local addresses. Needs `system.write`. */
    allowLocal: z.optional(z.boolean()),
  })
  .check((context) => {
    const { above, allowLocal, for: windowMs, format, metric, select, webhook } = context.value;
    const isUsage = metric !== 'silent' && metric !== 'health';
    const refuse = (field: string, message: string) =>
      context.issues.push({ code: 'custom', path: [field], message, input: context.value });
    const selector = parseSelector(select);
    if (!selector.ok) refuse('select', selector.error);
    if (!isUsage && above !== undefined)
      refuse('above', 'applies only to cpu, memory and disk; remove it');
    if (isUsage && above === undefined)
      refuse('above', 'is missing; expected a percentage such as 90%');
    if (webhook === undefined && (metric === 'health' || format !== undefined || allowLocal))
      refuse('webhook', 'is missing; expected the URL that receives the alerts');
    if (!allowLocal && isLocalHost(parseUrl(webhook ?? '')?.hostname ?? ''))
      refuse('webhook', LOCAL_PROBLEM);
    if (metric === 'health' && select !== '')
      refuse('select', 'does not apply to health; remove it');
    if (metric === 'health' && windowMs !== undefined)
      refuse('for', 'does not apply to health; remove it');
  });
export type AlertSpec = z.output<typeof alertSpecSchema>;

export const alertSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Alert'),
  metadata: z.strictObject({ name: nameSchema, labels: z._default(labelsSchema, {}) }),
  spec: alertSpecSchema,
});

/** An address that only the replicas of the orchestrator can read. */
export interface SealedWebhook {
  /** The beginning of the address, which users may see. */
  readonly shown: string;
  /** A keyed digest of the whole address. */
  readonly digest: string;
  readonly text: string;
}

/** An alert in the log and in the state. */
export type StoredAlertSpec = Omit<AlertSpec, 'webhook'> & {
  readonly webhook?: SealedWebhook | undefined;
};

export const alertViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The nodes and clusters for which the alert is firing or, for `health`, the types of alerts. */
  firing: z.array(
    z.strictObject({
      name: z.string(),
      sinceMs: z.number(),
      /** The value in percent when the alert began to fire. Null if the node is silent. */
      value: z.nullable(z.number()),
    }),
  ),
  /** The number of changes that the webhook has not accepted yet. */
  undelivered: z.int(),
  /** As in a manifest, but without the path of the webhook. */
  spec: z.strictObject({
    select: z.optional(z.string()),
    metric: z.enum(ALERT_METRICS),
    above: z.optional(z.string()),
    for: z.optional(z.string()),
    webhook: z.optional(z.string()),
    format: z.optional(formatSchema),
    allowLocal: z.optional(z.literal(true)),
  }),
});
export type AlertView = z.output<typeof alertViewSchema>;
