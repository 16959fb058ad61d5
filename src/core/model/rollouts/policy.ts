/** The `rollout` field of an application or a per-site service (ADR 0026). */
import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../base/ids.ts';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { selectorSchema } from '../selector-schema.ts';
import { durationSchema, percentBetween } from '../spec/fields.ts';

/** The name of the wave that takes the sites which no declared wave selects. */
export const REMAINING_WAVE = 'remaining';

const waveSchema = z.strictObject({
  name: z.string().check(
    z.regex(NAME_PATTERN, NAME_HINT),
    z.refine((name) => name !== REMAINING_WAVE, 'is reserved for the sites that are in no wave'),
  ),
  /** A selector for the labels of declared Sites. By default, all sites. */
  sites: z.optional(selectorSchema),
  /** Limits the wave to this share of the selected sites, rounded up. */
  share: z.optional(percentBetween(1, 100)),
  /** How long the wave must have succeeded before the next one is released. */
  soak: z._default(durationSchema, 0),
  /** The share of the wave's sites that may fail, rounded down. */
  maxFailed: z._default(percentBetween(0, 100), 0),
  /** How many sites must run the version before the wave stops waiting for offline ones. */
  minSuccessful: z._default(z.int().check(z.minimum(0)), 1),
  /** With `manual`, the wave is not released until `tendril rollout promote`. */
  approval: z._default(z.enum(['automatic', 'manual']), 'automatic'),
});
export type Wave = z.output<typeof waveSchema>;

export function lengthOfSelectors(waves: readonly Wave[]): number {
  return waves.reduce((sum, { sites = '' }) => sum + sites.length, 0);
}

export const rolloutPolicySchema = z.strictObject({
  waves: z.array(waveSchema).check(
    z.minLength(1),
    maxItems(limits.waves),
    z.refine(
      (waves) => new Set(waves.map(({ name }) => name)).size === waves.length,
      'contains a name twice',
    ),
    z.refine(
      (waves) => lengthOfSelectors(waves) <= limits.waveSelectorsLength,
      `has more than ${limits.waveSelectorsLength} characters of selectors in total; give the sites a label instead of listing them`,
    ),
  ),
  /** After too many failures: whether the sites that run the version keep it or roll back. */
  onFailure: z._default(z.enum(['halt', 'rollback']), 'halt'),
});
export type RolloutPolicy = z.output<typeof rolloutPolicySchema>;

/** Why a service with these fields cannot have a `rollout`, or null if it can. */
export function explainUnfitForWaves(spec: {
  readonly replicas: number | string;
  readonly update: { readonly strategy: string };
}): string | null {
  if (typeof spec.replicas === 'number' && spec.replicas > 0)
    return 'waves consist of sites; set replicas to per-site or per-node, or remove rollout';
  if (spec.update.strategy !== 'canary') return null;
  return 'waves replace the canary strategy; remove it, and give a wave approval: manual';
}
