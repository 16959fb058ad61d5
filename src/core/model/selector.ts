/**
 * Selects nodes and resources by their labels, as kubectl does: `app=web,zone in (a,b),!old`.
 * Labels match if they meet all conditions.
 *
 * In addition, amounts are compared numerically: `memory>=2GB`. `KEY:VALUE` is the syntax of edgeIO
 * and c12s, in which an amount is a minimum and a string has to be equal.
 */

import { must } from '../base/assert.ts';
import { formatBytes, parseBytes, roundBytes } from '../base/quantity.ts';
import { ok, type Result, refused } from '../base/result.ts';
import type { Labels } from './labels.ts';
import type { Summary } from './messages/summary.ts';

interface LabelValue {
  readonly text: string;
  /** Null if the value is not an amount. */
  readonly amount: number | null;
  readonly hasUnit: boolean;
}

export type ParsedLabels = ReadonlyMap<string, LabelValue>;

interface Condition {
  /** The condition as the user wrote it. */
  readonly text: string;
  readonly key: string;
  readonly isMetBy: (value: LabelValue) => boolean;
  /** Whether the condition is met if the label is absent. */
  readonly isMetWithout: boolean;
}

export type Selector = readonly Condition[];

const PRESENCE = /^(!?)\s*([^\s=!<>:,()]+)$/;
const COMPARISON = /^([^\s=!<>:,()]+)\s*(==?|!=|<=?|>=?|:)([^=!<>,()]*)$/;
const SET = /^([^\s=!<>:,()]+)\s+(in|notin)\s*\(([^()]*)\)$/;

/**
 * Parses a label selector. An error says where the selector is invalid, and what was expected
 * there.
 */
export function parseSelector(text: string): Result<Selector, string> {
  const conditions: Condition[] = [];
  // Commas separate conditions, except within parentheses.
  for (const { 0: part, index } of text.matchAll(/(?:[^,(]|\([^)]*)+/g)) {
    const written = part.trim();
    if (written === '') continue;
    const condition = parseCondition(written);
    const position = index + part.indexOf(written) + 1;
    if (condition === null)
      return refused(`"${written}" at character ${position}: expected ${expectedFor(written)}`);
    conditions.push(condition);
  }
  return ok(conditions);
}

/** The labels that every match has, according to the selector's `KEY=VALUE` conditions. */
export function labelsRequiredBy(selector: string): Labels {
  const parsed = parseSelector(selector);
  const pairs = (parsed.ok ? parsed.value : []).flatMap(({ key, text }) => {
    const [, , sign, value = ''] = COMPARISON.exec(text) ?? [];
    return sign?.startsWith('=') ? [[key, value.trim()]] : [];
  });
  return Object.fromEntries(pairs);
}

function parseCondition(text: string): Condition | null {
  const [, not, name] = PRESENCE.exec(text) ?? [];
  if (name !== undefined) {
    const isPresent = not === '';
    return { text, key: name, isMetBy: () => isPresent, isMetWithout: !isPresent };
  }
  const [, key, sign = '', rest] = COMPARISON.exec(text) ?? [];
  const value = rest?.trimStart();
  if (key !== undefined && value !== undefined) {
    if (/^[=!]/.test(sign)) return isOneOf(text, key, [value], sign !== '!=');
    const compare = must(COMPARISONS[sign], sign);
    const than = readValue(value);
    return { text, key, isMetBy: (actual) => compare(actual, than), isMetWithout: false };
  }
  const [, setKey, membership, list] = SET.exec(text) ?? [];
  return setKey === undefined || list === undefined
    ? null
    : isOneOf(text, setKey, list.split(','), membership === 'in');
}

function expectedFor(text: string): string {
  if (/^[=<>:(]/.test(text)) return 'a label key before it';
  if (/\s(in|notin)\b/.test(text)) return 'a list, as in site in (a,b)';
  return 'one condition, such as app=web, memory>=2GB, gpu or !gpu';
}

/** The condition that the value is in `list` or, if `isIn` is false, that it is not. */
function isOneOf(text: string, key: string, list: readonly string[], isIn: boolean): Condition {
  const values = list.map(readValue);
  const isMetBy = (actual: LabelValue) => values.some((one) => isSame(actual, one)) === isIn;
  return { text, key, isMetBy, isMetWithout: !isIn };
}

/**
 * Whether two label values are equal. Numbers without a unit are compared as strings, because
 * version 1.10 is not version 1.1.
 */
function isSame(a: LabelValue, b: LabelValue): boolean {
  return (
    a.text === b.text || (a.amount !== null && a.amount === b.amount && (a.hasUnit || b.hasUnit))
  );
}

type Comparison = (actual: LabelValue, than: LabelValue) => boolean;

const COMPARISONS: Readonly<Record<string, Comparison>> = {
  '<': (actual, than) => order(actual, than) < 0,
  '<=': (actual, than) => order(actual, than) <= 0,
  '>': (actual, than) => order(actual, than) > 0,
  '>=': (actual, than) => order(actual, than) >= 0,
  ':': (actual, than) =>
    than.amount === null ? actual.text === than.text : order(actual, than) >= 0,
};

/**
 * Compares two label values. The result is negative if `a` comes first, and NaN for an amount and a
 * string, which cannot be ordered.
 */
function order(a: LabelValue, b: LabelValue): number {
  if (a.amount !== null && b.amount !== null) return a.amount - b.amount;
  if (a.amount !== null || b.amount !== null) return Number.NaN;
  return Number(a.text > b.text) - Number(a.text < b.text);
}

function readValue(written: string): LabelValue {
  const text = written.trim();
  // Allow a space before the unit, because Listing 5.2 of c12s writes `4 GB`.
  return { text, amount: parseBytes(text.replace(' ', '')), hasUnit: /[A-Za-z]$/.test(text) };
}

export function matches(selector: Selector, labels: Labels): boolean {
  return matchesParsed(selector, parseLabels(labels));
}

export function matchesParsed(selector: Selector, labels: ParsedLabels): boolean {
  for (const condition of selector) if (!isMet(condition, labels)) return false;
  return true;
}

export function countUnmet(selector: Selector, labels: ParsedLabels): number {
  let count = 0;
  for (const condition of selector) if (!isMet(condition, labels)) count += 1;
  return count;
}

function isMet({ isMetBy, isMetWithout, key }: Condition, labels: ParsedLabels): boolean {
  const actual = labels.get(key);
  return actual === undefined ? isMetWithout : isMetBy(actual);
}

/** The conditions that the labels do not meet, each with the actual value. */
export function lacksOf(selector: Selector, labels: Labels): readonly string[] {
  const parsed = parseLabels(labels);
  return selector
    .filter((condition) => !isMet(condition, parsed))
    .map(({ key, text }) => {
      const actual = parsed.get(key);
      return actual ? `${text} (has ${describeValue(actual)})` : text;
    });
}

/** Formats a label value for display, rounding long amounts such as `7966360Ki`. */
function describeValue({ amount, hasUnit, text }: LabelValue): string {
  const rounded = amount !== null && hasUnit ? roundBytes(amount) : text;
  return rounded.length < text.length ? rounded : text;
}

/**
 * Parses labels once for matching against many selectors, because parsing takes longer than
 * matching.
 */
export function parseLabels(labels: Labels): ParsedLabels {
  return new Map(Object.entries(labels).map(([key, text]) => [key, readValue(text)]));
}

/**
 * The labels of a node, plus its resources as labels. Summaries do not store amounts as labels,
 * because they differ between all nodes, so a cluster could not merge them.
 */
export function labelsOfNode({ groups, total }: Summary): Labels {
  return {
    arch: groups[0]?.architecture ?? '',
    cores: String(total.cpuMilli / 1000),
    memory: formatBytes(total.memoryBytes),
    disk: formatBytes(total.diskBytes),
    ...groups[0]?.labels,
  };
}
