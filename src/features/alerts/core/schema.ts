/** An Alert: notifies people that nodes are busy, full or silent. */

import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../core/base/duration.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { USED_RESOURCES } from '../../../core/model/messages/node-use.ts';
import { parseSelector } from '../../../core/model/selector.ts';
import { percentSchema, quantity } from '../../../core/model/spec/fields.ts';
import { API_VERSION, nameSchema } from '../../../core/model/spec/service.ts';
import { alertLimits } from './limits.ts';
import { HIDDEN_PATH, isWebhookAddress } from './webhook.ts';

export const ALERT_METRICS = [...USED_RESOURCES, 'silent'] as const;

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
    metric: z.enum(ALERT_METRICS),
    /** The threshold in percent. */
    above: z.optional(percentSchema),
    for: z._default(windowSchema, 300_000),
    /** The webhook that receives each change as JSON. */
    webhook: z.optional(webhookSchema),
  })
  .check((context) => {
    const { above, metric, select } = context.value;
    const refuse = (field: string, message: string) =>
      context.issues.push({ code: 'custom', path: [field], message, input: context.value });
    const selector = parseSelector(select);
    if (!selector.ok) refuse('select', selector.error);
    if (metric === 'silent' && above !== undefined)
      refuse('above', 'applies only to cpu, memory and disk; remove it');
    if (metric !== 'silent' && above === undefined)
      refuse('above', 'is missing; expected a percentage such as 90%');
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
  /** The nodes and clusters for which the alert is firing. */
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
    for: z.string(),
    webhook: z.optional(z.string()),
  }),
});
export type AlertView = z.output<typeof alertViewSchema>;
