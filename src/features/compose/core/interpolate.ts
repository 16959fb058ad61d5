/**
 * Replaces variables in the values of a Compose file, following the chapter "Interpolation" of the
 * Compose Specification: `$VAR`, `${VAR}`, and the operators `:-`, `-`, `:?`, `?`, `:+` and `+`,
 * followed by a string that can itself contain variables. `$$` stands for `$`.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import type { VariableLookUp } from './variables.ts';

const NAME = '[A-Za-z_][A-Za-z0-9_]*';
/** `$$`, `$NAME`, or the beginning of `${NAME}` with its operator. */
const REFERENCE = new RegExp(`\\$(?:(\\$)|(${NAME})|\\{(${NAME})?(:?[-?+])?)`);
/** How deeply variable references may be nested. In practice people use two levels. */
const DEPTH_MAX = 10;

export class InterpolationError extends Error {}

export interface Interpolation {
  readonly text: string;
  /** The first secret variable that was read, if any. */
  readonly secret: string | undefined;
  /** The variables that had neither a value nor a default. */
  readonly unset: readonly string[];
}

/**
 * Replaces the variables in a string. `standIn` is the value of those that have neither a value nor
 * a default. Throws an `InterpolationError`, which quotes no value.
 */
export function interpolate(text: string, lookUp: VariableLookUp, standIn?: string): Interpolation {
  const unset: string[] = [];
  let secret: string | undefined;
  const read = (name: string) => {
    const value = lookUp(name);
    if (value?.isSecret) secret ??= name;
    return value?.text;
  };
  const expanded = expand(text, { read, standIn, unset }, 0);
  return { text: expanded, secret, unset };
}

interface Expansion {
  readonly read: (name: string) => string | undefined;
  readonly standIn: string | undefined;
  readonly unset: string[];
}

function expand(text: string, expansion: Expansion, depth: number): string {
  if (depth > DEPTH_MAX) throw new InterpolationError('has too many nested variables');
  const references = new RegExp(REFERENCE, 'g');
  let result = '';
  let end = 0;
  for (let found = references.exec(text); found; found = references.exec(text)) {
    const [whole, dollar, plain, braced, operator] = found;
    result += text.slice(end, found.index);
    end = found.index + whole.length;
    if (dollar !== undefined) result += '$';
    else if (plain !== undefined) result += readVariable(plain, expansion);
    else {
      const close = findClosingBrace(text, end);
      const rest = text.slice(end, close);
      if (close < 0 || braced === undefined || (operator === undefined && rest !== ''))
        throw new InterpolationError(
          `"${text.slice(found.index, found.index + 40)}" is not a variable such as \${NAME} or \${NAME:-default}; write $$ for a dollar sign`,
        );
      const value = operator === undefined ? readVariable(braced, expansion) : null;
      const chosen = value ?? applyOperator(braced, operator ?? '', rest, expansion);
      // A site's value may select the other branch, so its variables have to be looked up too.
      if (chosen !== null && expansion.standIn !== undefined && !operator?.endsWith('?'))
        expand(rest, expansion, depth + 1);
      result += chosen ?? expand(rest, expansion, depth + 1);
      end = close + 1;
    }
    if (result.length > limits.manifestBytes)
      throw new InterpolationError('is too long after variable substitution');
    references.lastIndex = end;
  }
  return result + text.slice(end);
}

/** The position of the brace that closes the expression at `start`, or -1 if there is none. */
function findClosingBrace(text: string, start: number): number {
  let open = 1;
  for (let at = start; at < text.length; at += 1) {
    if (text[at] === '{') open += 1;
    else if (text[at] === '}') open -= 1;
    if (open === 0) return at;
  }
  const last = text.lastIndexOf('}');
  return last < start ? -1 : last;
}

/** Returns the result of an operator, or null if it is the string after the operator. */
function applyOperator(
  name: string,
  operator: string,
  rest: string,
  { read, standIn }: Expansion,
): string | null {
  const value = read(name);
  const isSet = value !== undefined && !(operator.startsWith(':') && value === '');
  if (operator.endsWith('+')) return isSet ? null : '';
  if (isSet) return value;
  if (operator.endsWith('-')) return null;
  if (standIn !== undefined) return standIn;
  throw new InterpolationError(`needs the variable ${name}: ${rest || 'it is not set'}`);
}

function readVariable(name: string, { read, standIn, unset }: Expansion): string {
  const value = read(name) ?? standIn;
  if (value === undefined) unset.push(name);
  return value ?? '';
}
