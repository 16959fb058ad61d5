/**
 * What a child claims about the labels of its nodes, as strings that an administrator can confirm:
 *  - `zone=hq`: a node has this label.
 *  - `zone-`: a node lacks the label, which draws the selector `!zone`.
 *  - `zone`: a merged summary has dropped the values, so a node may have any of them.
 *  - `*`: the same for all keys.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { isTrustedLabel, type LabelChanges } from '../labels.ts';
import { type SummaryGroup, UNCLEAR } from './summary.ts';

export const labelClaimsSchema = z
  .array(boundedString(129 + limits.labelValueLength))
  .check(maxItems(limits.confirmedLabels));
export type LabelClaims = readonly string[];

export function keyOfClaim(claim: string): string {
  const at = claim.indexOf('=');
  return at >= 0 ? claim.slice(0, at) : claim.endsWith('-') ? claim.slice(0, -1) : claim;
}

export function absenceOf(key: string): string {
  return `${key}-`;
}

export function claimsOfChanges(labels: LabelChanges): string[] {
  return Object.entries(labels).map(([key, value]) =>
    value === null ? absenceOf(key) : `${key}=${value}`,
  );
}

/** The sorted claims of the groups, which may also lack `otherKeys`. No child claims trust. */
export function claimsOf(
  groups: readonly Pick<SummaryGroup, 'labels' | 'unclearLabels'>[],
  otherKeys: readonly string[] = [],
): LabelClaims {
  const keys = new Set([...otherKeys, ...groups.flatMap(({ labels }) => Object.keys(labels))]);
  const claims = new Set<string>();
  for (const { labels, unclearLabels } of groups) {
    for (const claim of [...claimsOfChanges(labels), ...unclearLabels]) claims.add(claim);
    if (unclearLabels.includes(UNCLEAR)) continue;
    for (const key of keys)
      if (!Object.hasOwn(labels, key) && !unclearLabels.includes(key) && key !== UNCLEAR)
        claims.add(absenceOf(key));
  }
  return [...claims].filter((claim) => !isTrustedLabel(claim)).sort();
}

/** What the confirmed labels allow for one key. */
interface ConfirmedValues {
  readonly values: readonly string[];
  readonly mayBeAbsent: boolean;
  readonly mayBeAny: boolean;
}

const NO_VALUES: ConfirmedValues = { values: [], mayBeAbsent: true, mayBeAny: false };
const ANY_VALUE: ConfirmedValues = { values: [], mayBeAbsent: true, mayBeAny: true };
const indexes = new WeakMap<LabelClaims, ReadonlyMap<string, ConfirmedValues>>();

/** Only a request can set a trusted label, so it needs no confirmation. */
export function confirmedValuesOf(confirmed: LabelClaims, key: string): ConfirmedValues {
  const index = indexes.getOrInsertComputed(confirmed, indexByKey);
  if (isTrustedLabel(key) || index.get(UNCLEAR)?.mayBeAny) return ANY_VALUE;
  return index.get(key) ?? NO_VALUES;
}

function indexByKey(confirmed: LabelClaims): ReadonlyMap<string, ConfirmedValues> {
  const index = new Map<string, ConfirmedValues>();
  for (const [key, claims] of Map.groupBy(confirmed, keyOfClaim))
    index.set(key, {
      values: claims.filter((one) => one.includes('=')).map((one) => one.slice(key.length + 1)),
      mayBeAbsent: claims.includes(absenceOf(key)),
      mayBeAny: claims.includes(key),
    });
  return index;
}

export function isConfirmed(confirmed: LabelClaims, claim: string): boolean {
  const key = keyOfClaim(claim);
  const { mayBeAbsent, mayBeAny, values } = confirmedValuesOf(confirmed, key);
  if (mayBeAny || claim === key) return mayBeAny;
  return claim === absenceOf(key) ? mayBeAbsent : values.includes(claim.slice(key.length + 1));
}

/** Completes a sentence that begins with the name of the child. */
export function describePending(
  claims: LabelClaims,
  { kind, name }: { readonly kind: 'node' | 'cluster'; readonly name: string },
): string {
  const command = `tendril ${kind === 'node' ? 'node' : 'site'} label ${name} --confirm`;
  return `has the pending label ${claims.join(', ')}; confirm it with ${command}`;
}
