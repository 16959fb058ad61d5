/**
 * Configs and secrets that nodes get as files (docs/how-to/settings.md). The parent sends them to
 * its children, and each child reports which nodes have them.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';

/** The name of a value, which is also its file name. */
export const valueNameSchema = boundedString(253).check(
  z.regex(
    /^\.*[A-Za-z0-9_-][A-Za-z0-9._-]*$/,
    'a name may contain only letters, digits and ". _ -"',
  ),
);

const id = z.string().check(z.regex(/^(?:Config|Secret)\/[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/));
const digest = boundedString(128).check(z.minLength(1));

export const nodeContentsSchema = z.strictObject({
  /** The kind and name of the config or secret, such as `Config/motd`. */
  id,
  /** A label selector for the nodes that receive the files. */
  select: boundedString(limits.selectorLength),
  /** A digest that changes only when the values or `select` change. */
  digest,
  /** The values of a config. */
  data: z._default(z.record(valueNameSchema, z.string()), {}),
  /** The values of a secret, sealed to the key of the receiver (`UsedSecrets.texts`). */
  sealed: z.optional(z.array(z.string())),
});
export type NodeContents = z.output<typeof nodeContentsSchema>;

/**
 * The configs and secrets to add or remove, which a parent sends to its child in a `desired`
 * message.
 */
export const contentsOrdersSchema = z.strictObject({
  set: z.array(nodeContentsSchema),
  unset: z.array(id),
});
export type ContentsOrders = z.output<typeof contentsOrdersSchema>;

const lackingNodeSchema = z.strictObject({
  /** The path to the node: empty for the node itself, `n2` for a node of a cluster. */
  node: boundedString(limits.nodePathLength),
  /** A human-readable reason why the node lacks the contents. May be empty. */
  reason: boundedString(limits.reasonLength),
});

/** The progress of distributing these contents to nodes. */
export const contentsProgressSchema = z.strictObject({
  /** The number of nodes that have the current contents. */
  ready: z.int().check(z.minimum(0)),
  /** The number of matching nodes that lack the current contents. */
  lacking: z.int().check(z.minimum(0)),
  /** The first few nodes that lack the contents. */
  examples: z.array(lackingNodeSchema).check(maxItems(limits.lackingNodes)),
});
export type ContentsProgress = z.output<typeof contentsProgressSchema>;

/**
 * A child's progress in distributing one config or secret, sent in `hello` and `report` messages.
 */
export const contentsReportSchema = z.extend(contentsProgressSchema, { id, digest });
export type ContentsReport = z.output<typeof contentsReportSchema>;
