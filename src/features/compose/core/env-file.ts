/**
 * Reads a file of variables, `.env` or that of `env_file`, as Docker Compose does: `NAME=value` in
 * each line, with or without quotes. The file is UTF-8, but comments may contain any bytes.
 */
import { INVALID_BYTE } from '../../../core/model/file-tree.ts';
import { ComposeField } from './field.ts';
import { InterpolationError, interpolate } from './interpolate.ts';
import { isText, type ProjectFile } from './project-files.ts';
import type { VariableLookUp, VariableValue } from './variables.ts';

const BLANK = String.raw`[ \t\v\f\r\x85\xa0]`;
const NAME = String.raw`[\p{L}\p{N}_.[\]-]`;
/** Text in single quotes, in double quotes, or the rest of the line. */
const VALUE = String.raw`'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)"|(?!['"])([^\n]*)`;
/** The lookahead keeps a blank from becoming the start of a value whose quote is not closed. */
const ENTRY = new RegExp(
  `(?:export${BLANK}+)?(${NAME}+|(?=[=:]))${BLANK}*` +
    String.raw`(?:[=:]${BLANK}*(?!${BLANK})(?:${VALUE})|(?=[\n#]|$))`,
  'suy',
);
const RAW_ENTRY = /([^=\s]+)(?:=([^\r\n]*))?/y;
const SPACE_OR_COMMENT = /[\s\x85]+|#[^\n]*/y;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
};
const NOT_UTF8 = 'is not UTF-8 text';
const SAVE_AS_UTF8 = 'save the file as UTF-8';

export interface EnvFileOptions {
  /** Takes precedence over earlier lines when a value refers to a variable. */
  readonly lookUp: VariableLookUp;
  /** Values are taken as they are, with their quotes and dollar signs. */
  readonly isRaw?: boolean;
}

/**
 * Adds the variables of a file to `variables`. `user` is the field that names the file. Stops the
 * conversion at the first invalid line.
 */
export function readEnvFile(
  { path, text }: ProjectFile,
  user: ComposeField,
  variables: Map<string, VariableValue>,
  { isRaw, lookUp }: EnvFileOptions,
): void {
  const { document } = user.origin;
  const known: VariableLookUp = (name) => lookUp(name) ?? variables.get(name);
  for (let at = 0, line = 1; at < text.length;) {
    const origin = { document: { ...document, file: path }, path: [], line, column: 1 };
    const place = new ComposeField(null, origin);
    const skipped = matchAt(SPACE_OR_COMMENT, text, at);
    const entry =
      skipped ??
      matchAt(isRaw ? RAW_ENTRY : ENTRY, text, at) ??
      place.stop(describeInvalidLine(text.slice(at)));
    const name = entry[1];
    if (name && !isText(name)) place.stop(describeInvalidLine(name));
    try {
      const value = name ? valueOfEntry(entry, known, place) : undefined;
      if (name && value) {
        user.count(value.text);
        variables.set(name, value);
      }
    } catch (error) {
      if (!(error instanceof InterpolationError)) throw error;
      place.stop(error.message);
    }
    at += entry[0].length;
    line += entry[0].split('\n').length - 1;
  }
}

function describeInvalidLine(rest: string): string {
  return isText(rest.split(/[=\n]/, 1)[0] ?? '')
    ? 'expected NAME=value, with matching quotes'
    : `${NOT_UTF8}: ${SAVE_AS_UTF8}`;
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

function valueOfEntry(
  entry: RegExpExecArray,
  lookUp: VariableLookUp,
  place: ComposeField,
): VariableValue | undefined {
  const [, name = '', literal, double, plain] = entry;
  const isRaw = entry.length === 3;
  const written =
    (isRaw ? literal : literal?.replace(/\\'/g, "'")) ??
    double?.replace(/\\(0\d{0,3}|.)/gs, readEscape) ??
    plain?.split(' #', 1)[0]?.replace(/(?<!\p{White_Space})\p{White_Space}+$/u, '');
  if (written === undefined) return lookUp(name);
  // No variable can contain a NUL, and one could forge the placeholder of a secret.
  if (written.includes('\0')) place.stop(`the value of ${name} contains a NUL character`);
  const valid = written.replace(new RegExp(INVALID_BYTE, 'gu'), '\ufffd');
  if (valid !== written)
    place.note(
      `the value of ${name} ${NOT_UTF8}, so it has U+FFFD for each invalid byte, as in Docker Compose: ${SAVE_AS_UTF8}`,
    );
  if (literal !== undefined) return { text: valid, isSecret: false };
  const { secret, text } = interpolate(valid, lookUp, place.origin.document.findings.standIn);
  return { text, isSecret: secret !== undefined };
}

/** `\0101` is a character in octal. Docker Compose drops the zero of an invalid number. */
function readEscape(whole: string, escaped: string): string {
  if (!escaped.startsWith('0')) return ESCAPES[escaped] ?? whole;
  const isValid = /^0[0-3][0-7]{2}$/.test(escaped);
  return isValid ? String.fromCharCode(Number.parseInt(escaped, 8)) : `\\${escaped.slice(1)}`;
}
