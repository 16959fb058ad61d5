/** The labels of nodes, services and other resources. */
import * as z from 'zod/mini';
import { boundedString } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';

const labelKey = z
  .string()
  .check(
    z.regex(
      /^[A-Za-z0-9]([A-Za-z0-9._/-]{0,126}[A-Za-z0-9])?$/,
      'a label key may contain only letters, digits and ". _ / -"',
    ),
  );
const labelValue = boundedString(limits.labelValueLength);
const isWithinLimit = z.refine<Readonly<Record<string, unknown>>>(
  (labels) => Object.keys(labels).length <= limits.labels,
  `expected at most ${limits.labels} labels`,
);
export const labelsSchema = z.record(labelKey, labelValue).check(isWithinLimit);
export type Labels = Readonly<z.output<typeof labelsSchema>>;

/** Overrides of the labels that a node announces. A null value removes the label. */
export const labelChangesSchema = z.record(labelKey, z.nullable(labelValue)).check(isWithinLimit);
export type LabelChanges = z.output<typeof labelChangesSchema>;

/**
 * Applies an operator's changes to the labels that a node announces. The result is cut off at
 * `limits.labels`, so the changed labels come first.
 */
export function withChanges(announced: Labels, changes: LabelChanges): Record<string, string> {
  const changed = Object.entries(changes).filter(
    (entry): entry is [string, string] => entry[1] !== null,
  );
  const kept = Object.entries(announced).filter(([key]) => !Object.hasOwn(changes, key));
  return Object.fromEntries([...changed, ...kept].slice(0, limits.labels));
}

/**
 * Labels with this prefix can be set only by a request to the orchestrator. No node or cluster can
 * claim one for itself.
 */
export const TRUSTED_PREFIX = 'trusted/';

export function isTrustedLabel(key: string): boolean {
  return key.startsWith(TRUSTED_PREFIX);
}
