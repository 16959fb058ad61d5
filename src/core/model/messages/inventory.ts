/**
 * A child's list of its current assignments. A restored parent asks for it before it responds to
 * the hello, so that an operator can see what the response would change (ADR 0033).
 */
import * as z from 'zod/mini';
import { ID_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { fullNameSchema } from '../names.ts';
import type { ServiceSpec } from '../spec/service.ts';
import { withCiphertexts, writeSpec } from '../spec/stored-spec.ts';
import type { DesiredMessage, Report } from './messages.ts';

const inventoryItemSchema = z.strictObject({
  id: z.string().check(z.regex(ID_PATTERN)),
  service: fullNameSchema,
  /** The stored form of the spec. Secrets appear only as their digests. */
  spec: z.unknown(),
  /** See `SentAssignment.restart`. */
  restart: z.optional(z.int()),
  isStopped: z.boolean(),
  /** From a cluster: the paths of the pinned sites in `SentAssignment.orders`. */
  pins: z.optional(z.array(boundedString(limits.nodePathLength)).check(maxItems(limits.pins))),
});
export type InventoryItem = Omit<z.output<typeof inventoryItemSchema>, 'spec'> & {
  readonly spec: ServiceSpec;
};

export const inventoryPartSchema = z.strictObject({
  items: z.array(inventoryItemSchema).check(maxItems(limits.instances)),
  isLast: z.boolean(),
  /** In the last part: `KeptSettings`. */
  settings: z.optional(z.record(boundedString(64), z.unknown())),
});

/** The value that a child has for each field of its desired state. An absent field is unknown. */
export type KeptSettings = { -readonly [Field in keyof DesiredMessage]?: unknown };

/** Notes the settings that a child keeps only in memory. */
export function noteSettings(kept: KeptSettings, message: DesiredMessage): void {
  if (message.inventoryFrom !== undefined || message.nextPart) return;
  kept.isMetered = message.isMetered ?? false;
  if (message.imageRetentionMs !== undefined) kept.imageRetentionMs = message.imageRetentionMs;
}

/**
 * The response to `inventoryFrom`. It does not count in the sequence of the session's reports: its
 * `sequence` is the position of its first item, counted from 1.
 */
export function reportInventory(
  { inventoryFrom = 0, session }: DesiredMessage,
  all: readonly InventoryItem[],
  settings: KeptSettings = {},
): Report {
  const items = [];
  let length = 0;
  for (const item of all.slice(inventoryFrom)) {
    const stored = { ...item, spec: writeSpec(withCiphertexts(item.spec, [])) };
    length += JSON.stringify(stored).length;
    if (items.length > 0 && length > limits.reportPartBytes) break;
    items.push(stored);
  }
  const isLast = inventoryFrom + items.length >= all.length;
  const inventory = { items, isLast, ...(isLast && { settings: { ...settings } }) };
  const sequence = inventoryFrom + 1;
  return { type: 'report', session, sequence, version: 0, changed: [], gone: [], inventory };
}
