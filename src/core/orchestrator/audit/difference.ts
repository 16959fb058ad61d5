/**
 * The fields in which two values differ, for an audit record. People put passwords into environment
 * variables, arguments, files and configs, so a record says that these have changed, but not how
 * (audit/no-secrets).
 */
import { limits } from '../../base/limits/limits.ts';
import { type AuditRecord, type FieldChange, HIDDEN_VALUE } from '../../model/views/audit.ts';

/** The values in these fields are hidden, at any depth. */
const HIDDEN_FIELD =
  /^(?:env|containerLabels|parameters|data|templates|text|script|args|command|commandLine|entrypoint|webhook)$|hash|digest/i;
/** These fields are treated as a single value, although they have parts. */
const WHOLE_FIELD = /^(?:args|command|entrypoint|webhook)$/;

type Shortener = (text: string, other: string) => string;

interface Place {
  readonly path: string;
  readonly hidden: RegExp;
  readonly shorten: Shortener;
  readonly isHidden: boolean;
  readonly isWhole: boolean;
}

/** `hidden` matches the names of the fields whose values are not shown. */
export function differenceOf(
  before: unknown,
  after: unknown,
  hidden = HIDDEN_FIELD,
  shorten: Shortener = shortened,
): Pick<AuditRecord, 'changes' | 'unlisted'> {
  const changes: FieldChange[] = [];
  compare(before, after, { path: '', hidden, shorten, isHidden: false, isWhole: false }, changes);
  const unlisted = changes.splice(limits.auditFields).length;
  return { changes, unlisted };
}

export function shortened(text: string): string {
  const most = limits.auditTextLength;
  return text.length > most ? `${text.slice(0, most - 3)}...` : text;
}

/** The characters that an excerpt keeps on each side of a difference, within its line. */
const CONTEXT_LENGTH = 40;

/** Shortens a text to the part in which it differs from `other`, if either of them is too long. */
export function excerptOfDifference(text: string, other: string): string {
  if (Math.max(text.length, other.length) <= limits.auditTextLength) return text;
  const common = Math.min(text.length, other.length);
  let [head, tail] = [0, 0];
  while (head < common && text[head] === other[head]) head += 1;
  while (tail < common - head && text.at(-1 - tail) === other.at(-1 - tail)) tail += 1;
  const start = Math.max(text.slice(0, head).lastIndexOf('\n') + 1, head - CONTEXT_LENGTH);
  const lineEnd = `${text}\n`.indexOf('\n', text.length - tail);
  const end = Math.min(lineEnd, text.length - tail + CONTEXT_LENGTH);
  const excerpt = `${start > 0 ? '...' : ''}${text.slice(start, end)}`;
  return shortened(end < text.length ? `${excerpt}...` : excerpt);
}

function compare(before: unknown, after: unknown, place: Place, changes: FieldChange[]): void {
  if (before === after) return;
  const [old, present] = [fieldsOf(before), fieldsOf(after)];
  if (!place.isWhole && old && present) {
    // Sorted, because a replica that has read a snapshot may have the keys in a different order
    // (audit/same-on-replicas).
    for (const key of [...new Set([...old.keys(), ...present.keys()])].sort())
      compare(old.get(key), present.get(key), placeOf(key, place), changes);
    return;
  }
  const [from, to] = [textOf(before), textOf(after)];
  if (from === to) return;
  const shown = (text: string | null, other: string | null) =>
    text === null ? null : place.isHidden ? HIDDEN_VALUE : place.shorten(text, other ?? '');
  changes.push({ field: shortened(place.path), before: shown(from, to), after: shown(to, from) });
}

function placeOf(key: string, { hidden, isHidden, path, shorten }: Place): Place {
  const step = /^\d+$/.test(key) ? `[${key}]` : `.${key}`;
  return {
    path: path === '' ? key : path + step,
    hidden,
    shorten,
    isHidden: isHidden || hidden.test(key),
    isWhole: WHOLE_FIELD.test(key),
  };
}

/**
 * Returns the fields of a value, or null if it is compared as a whole, as a number or a list of
 * strings is.
 */
function fieldsOf(value: unknown): ReadonlyMap<string, unknown> | null {
  if (value === undefined || value === null) return new Map();
  if (typeof value !== 'object') return null;
  const isWords = Array.isArray(value) && value.some((item) => typeof item !== 'object');
  return isWords ? null : new Map(Object.entries(value));
}

function textOf(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  if (typeof value !== 'object') return String(value);
  const texts = Object.values(value).map(textOf);
  return texts.length === 0 ? null : texts.join(' ');
}
