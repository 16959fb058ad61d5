/** What an operator declares about the link between a site or a node and its parent. */

import * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { roundBytes } from '../../base/quantity.ts';
import { memorySchema } from '../spec/fields.ts';

export const LINK_TYPES = ['standard', 'metered'] as const;

function bytesFrom(minimum: number, written: string) {
  return memorySchema.check(z.refine((bytes) => bytes >= minimum, `expected at least ${written}`));
}

/** The fields of a Site's spec, and of the request that configures a node's link. */
export const linkFields = {
  /** `metered` saves traffic, at the cost of noticing a failure minutes later. */
  link: z.optional(z.enum(LINK_TYPES)),
  /** The bytes per second that all downloads from the parent may take together. */
  downloadRate: z.optional(bytesFrom(limits.downloadRateMin, '8Ki')),
  /** The bytes per calendar month, in both directions, that an alert warns of. */
  monthlyBudget: z.optional(bytesFrom(limits.monthlyBudgetMin, '1Mi')),
};

/** The same fields in responses, where amounts are always numbers. */
export const linkViewFields = {
  link: linkFields.link,
  downloadRate: z.optional(z.number()),
  monthlyBudget: z.optional(z.number()),
};

export const linkSettingsSchema = z.strictObject(linkFields);
export type LinkSettings = z.output<typeof linkSettingsSchema>;

/** Returns the link's fields that `declared` sets, or undefined if it sets none. */
export function pickLinkSettings(declared: LinkSettings): LinkSettings | undefined {
  const { downloadRate, link, monthlyBudget } = declared;
  if ((link ?? downloadRate ?? monthlyBudget) === undefined) return undefined;
  return {
    ...(link && { link }),
    ...(downloadRate && { downloadRate }),
    ...(monthlyBudget && { monthlyBudget }),
  };
}

/** Returns a phrase such as `metered, downloads at 200Ki/s, budget 1Gi a month`. */
export function describeLink({ downloadRate, link, monthlyBudget }: LinkSettings): string {
  return [
    link ?? 'standard',
    ...(downloadRate ? [`downloads at ${roundBytes(downloadRate)}/s`] : []),
    ...(monthlyBudget ? [`budget ${roundBytes(monthlyBudget)} a month`] : []),
  ].join(', ');
}
