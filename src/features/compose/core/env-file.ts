/**
 * Reads a file of variables, `.env` or that of `env_file`, as the Compose Specification describes
 * it: `NAME=value` in each line, with or without quotes.
 */
import { ComposeField } from './field.ts';
import { InterpolationError, interpolate } from './interpolate.ts';
import type { ProjectFile } from './project-files.ts';
import type { VariableLookUp, VariableValue } from './variables.ts';

/** A name, then text in single quotes, in double quotes, or the rest of the line. */
const ENTRY =
  /(?:export[ \t]+)?([\w.[\]-]+)[ \t]*(?:[=:][ \t]*(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)"|(?!['"])([^\r\n]*))|(?=[\r\n#]|$))/sy;
const RAW_ENTRY = /([^=\s]+)(?:=([^\r\n]*))?/y;
const SPACE_OR_COMMENT = /\s+|#[^\n]*/y;
const ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  $: '$$',
  '"': '"',
  '\\': '\\',
};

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
  const stop = (offset: number, message: string): never => {
    const line = text.slice(0, offset).split('\n').length;
    const origin = { document: { ...document, file: path }, path: [], line, column: 1 };
    return new ComposeField(null, origin).stop(message);
  };
  const known: VariableLookUp = (name) => lookUp(name) ?? variables.get(name);
  for (let at = 0; at < text.length; ) {
    const skipped = matchAt(SPACE_OR_COMMENT, text, at);
    const entry =
      skipped ??
      matchAt(isRaw ? RAW_ENTRY : ENTRY, text, at) ??
      stop(at, 'expected NAME=value, with matching quotes');
    try {
      const value = skipped ? undefined : valueOfEntry(entry, known, document.findings.standIn);
      if (value) {
        user.count(value.text);
        variables.set(entry[1] ?? '', value);
      }
    } catch (error) {
      if (!(error instanceof InterpolationError)) throw error;
      stop(at, error.message);
    }
    at += entry[0].length;
  }
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

function valueOfEntry(
  entry: RegExpExecArray,
  lookUp: VariableLookUp,
  standIn: string | undefined,
): VariableValue | undefined {
  const [, name = '', literal, double, plain] = entry;
  const isRaw = entry.length === 3;
  if (literal !== undefined)
    return { text: isRaw ? literal : literal.replace(/\\'/g, "'"), isSecret: false };
  const written =
    double?.replace(/\\(.)/gs, (all, escaped: string) => ESCAPES[escaped] ?? all) ??
    plain?.split(' #', 1)[0]?.trim();
  if (written === undefined) return lookUp(name);
  const { secret, text } = interpolate(written, lookUp, standIn);
  return { text, isSecret: secret !== undefined };
}
