/**
 * Reads a file of variables, `.env` or that of `env_file`, as the Compose Specification describes
 * it: `NAME=value` in each line, with or without quotes.
 */
import { interpolate, type Variables } from './interpolate.ts';

/** A name, then text in single quotes, in double quotes, or the rest of the line. */
const ENTRY =
  /^[ \t]*(?:export[ \t]+)?([A-Za-z_][\w.-]*)[ \t]*(?:=[ \t]*(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)"|([^\r\n]*)))?/gms;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', $: '$$' };

/**
 * Parses an env file. Values can refer to the variables in `known` and to those on earlier lines.
 */
export function parseEnvFile(text: string, known: Variables): Record<string, string> {
  const variables: Record<string, string> = {};
  const expand = (value: string) => interpolate(value, { ...variables, ...known }, () => undefined);
  for (const [, name = '', single, double, plain] of text.matchAll(ENTRY)) {
    if (single !== undefined) variables[name] = single.replace(/\\'/g, "'");
    else if (double !== undefined)
      variables[name] = expand(
        double.replace(/\\(.)/gs, (_, escaped: string) => ESCAPES[escaped] ?? escaped),
      );
    else if (plain !== undefined) variables[name] = expand(plain.replace(/(^|\s)#.*/, '').trim());
  }
  return variables;
}
