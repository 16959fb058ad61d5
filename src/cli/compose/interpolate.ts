/**
 * Replaces variables in the values of a Compose file, following the chapter "Interpolation" of the
 * Compose Specification: `$VAR`, `${VAR}`, and the operators `:-`, `-`, `:?`, `?`, `:+` and `+`,
 * followed by a string that can itself contain variables. `$$` stands for `$`.
 */
import { limits } from '../../core/base/limits/limits.ts';
import type { Place } from './place.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

const NAME = '[A-Za-z_][A-Za-z0-9_]*';
/** `$$`, `$NAME`, or the beginning of `${NAME}` with its operator. */
const REFERENCE = new RegExp(`\\$(?:(\\$)|(${NAME})|\\{(${NAME})?(:?[-?+])?)`);
/** How deeply variable references may be nested. In practice people use two levels. */
const DEPTH_MAX = 10;
const TOO_LONG = 'is too long after variable substitution';

export class InterpolationError extends Error {}

/**
 * Replaces the variables in a string, and calls `unset` for each one that has no value. Throws an
 * `InterpolationError`.
 */
export function interpolate(
  text: string,
  variables: Variables,
  unset: (name: string) => void,
  depth = 0,
): string {
  if (depth > DEPTH_MAX) throw new InterpolationError('has too many nested variables');
  const references = new RegExp(REFERENCE, 'g');
  let result = '';
  let end = 0;
  for (let found = references.exec(text); found; found = references.exec(text)) {
    const [whole, dollar, plain, braced, operator] = found;
    result += text.slice(end, found.index);
    end = found.index + whole.length;
    if (dollar !== undefined) result += '$';
    else if (plain !== undefined) result += readVariable(plain, variables, unset);
    else {
      const close = closingBrace(text, end);
      const rest = text.slice(end, close);
      if (close < 0 || braced === undefined || (operator === undefined && rest !== ''))
        throw new InterpolationError(
          `"${text.slice(found.index, found.index + 40)}" is not a variable such as \${NAME} or \${NAME:-default}; write $$ for a dollar sign`,
        );
      const expand = () => interpolate(rest, variables, unset, depth + 1);
      result += withOperator(braced, operator, { variables, unset, expand });
      end = close + 1;
    }
    if (result.length > limits.manifestBytes) throw new InterpolationError(TOO_LONG);
    references.lastIndex = end;
  }
  return result + text.slice(end);
}

/** The position of the brace that closes the expression at `start`, or -1 if there is none. */
function closingBrace(text: string, start: number): number {
  let open = 1;
  for (let at = start; at < text.length; at += 1) {
    if (text.startsWith('${', at)) open += 1;
    else if (text[at] === '}') open -= 1;
    if (open === 0) return at;
  }
  return -1;
}

interface Expansion {
  readonly variables: Variables;
  readonly unset: (name: string) => void;
  /** Expands the string after the operator. */
  readonly expand: () => string;
}

function withOperator(
  name: string,
  operator: string | undefined,
  { expand, unset, variables }: Expansion,
): string {
  if (operator === undefined) return readVariable(name, variables, unset);
  const value = variables[name];
  const isSet = value !== undefined && !(operator.startsWith(':') && value === '');
  if (operator.endsWith('+')) return isSet ? expand() : '';
  if (isSet) return value;
  if (operator.endsWith('-')) return expand();
  throw new InterpolationError(`needs the variable ${name}: ${expand() || 'it is not set'}`);
}

function readVariable(name: string, variables: Variables, unset: (name: string) => void): string {
  const value = variables[name];
  if (value === undefined) unset(name);
  return value ?? '';
}

/** The same document with all variables replaced in its values. Keys stay as they are. */
export function interpolateAll(value: unknown, variables: Variables, place: Place): unknown {
  const unset = new Map<string, Place>();
  let length = 0;
  const expand = (text: string, at: Place): string => {
    if (length > limits.manifestBytes) return '';
    try {
      const expanded = interpolate(text, variables, (name) =>
        unset.set(name, unset.get(name) ?? at),
      );
      length += expanded.length;
      if (length > limits.manifestBytes) at.refuse(TOO_LONG);
      return expanded;
    } catch (error) {
      if (!(error instanceof InterpolationError)) throw error;
      at.refuse(error.message);
      return '';
    }
  };
  const visit = (part: unknown, at: Place): unknown => {
    if (typeof part === 'string') return expand(part, at);
    if (Array.isArray(part)) return part.map((item, index) => visit(item, at.at(index)));
    if (typeof part !== 'object' || part === null) return part;
    return Object.fromEntries(
      Object.entries(part).map(([key, item]) => [key, visit(item, at.at(key))]),
    );
  };
  const result = visit(value, place);
  for (const [name, at] of unset) at.note(`the variable ${name} is not set, so its value is empty`);
  return result;
}
