/**
 * Parses a Compose file into fields. Aliases are expanded here, one counted value at a time, so a
 * YAML bomb ends at a limit while a file with many ordinary aliases works.
 */
import {
  type Alias,
  Composer,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  type Scalar,
  visit,
  type YAMLMap,
} from 'yaml';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseWithinDepth } from '../../../core/base/limits/yaml-depth.ts';
import {
  ComposeField,
  type FieldMarks,
  type FieldOrigin,
  type SourceDocument,
  startOf,
} from './field.ts';
import { composeLimits } from './limits.ts';

const TAGS: Readonly<Record<string, FieldMarks['tag']>> = {
  '!reset': 'reset',
  '!override': 'override',
};

/** The syntax of a file, which depends on no variable. */
interface YamlSyntax {
  readonly tokens: number;
  readonly lines: LineCounter;
  readonly documents: readonly (readonly [Document.Parsed, AliasTargets])[];
}

type AliasTargets = ReadonlyMap<Alias, Node | undefined>;

/**
 * Files by their text. The conversions of one project for its sites share this map, because parsing
 * takes longer than all other steps together.
 */
export type ParsedFiles = Map<string, YamlSyntax>;

/** Returns the non-empty documents of a file. Stops the conversion if the YAML is invalid. */
export function parseComposeYaml(
  text: string,
  document: SourceDocument,
  parsedFiles: ParsedFiles,
): ComposeField[] {
  const known = parsedFiles.get(text);
  if (known) document.findings.countTokens(startOf(document), [known.tokens]);
  const syntax = known ?? parseSyntax(text, startOf(document));
  parsedFiles.set(text, syntax);
  const originAt: Locate = (offset, path) => {
    const { col, line } = syntax.lines.linePos(offset);
    return { document, path, line: Math.max(line, 1), column: Math.max(col, 1) };
  };
  return syntax.documents.flatMap(([parsed, targets]) => {
    const [error] = parsed.errors;
    if (error) new ComposeField(null, originAt(error.pos[0], [])).stop(error.message);
    const start = originAt(parsed.contents?.range[0] ?? 0, []);
    const root = new YamlReader(targets, originAt).read(parsed.contents, start, 0);
    return root.isSet ? root : [];
  });
}

function parseSyntax(text: string, file: ComposeField): YamlSyntax {
  if (text.length > limits.manifestBytes)
    file.stop(`has more than ${limits.manifestBytes} characters`);
  const tokens = file.origin.document.findings.countTokens(file, weighTokens(text));
  const lineCounter = new LineCounter();
  lineCounter.addNewLine(0);
  const syntax =
    parseWithinDepth(new Parser(lineCounter.addNewLine), new Lexer().lex(text)) ??
    file.stop('is nested too deeply');
  // The failsafe schema leaves scalars as strings. The library's check for duplicate keys is off,
  // because it takes quadratic time.
  const composer = new Composer({ schema: 'failsafe', uniqueKeys: false });
  const documents = [...composer.compose(syntax)].map(
    (parsed) => [parsed, findAliasTargets(parsed)] as const,
  );
  return { tokens, lines: lineCounter, documents };
}

/** Each line and each escape sequence of a string costs the parser as much as a token. */
function* weighTokens(text: string): Iterable<number> {
  for (const token of new Lexer().lex(text))
    yield token === '\n' ? 1 : token.split(/[\n\\]/, composeLimits.composePerSiteValues + 1).length;
}

function findAliasTargets(parsed: Document.Parsed): AliasTargets {
  const targets = new Map<Alias, Node | undefined>();
  const anchors = new Map<string, Node>();
  visit(parsed, {
    Node: (_, node) => {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

type Locate = (offset: number, path: FieldOrigin['path']) => FieldOrigin;

class YamlReader {
  readonly #targets: AliasTargets;
  readonly #locate: Locate;

  constructor(targets: AliasTargets, locate: Locate) {
    this.#targets = targets;
    this.#locate = locate;
  }

  read(written: unknown, origin: FieldOrigin, depth: number): ComposeField {
    const empty = new ComposeField(null, origin);
    if (depth > composeLimits.composeDepth)
      new ComposeField(null, { ...origin, path: origin.path.slice(0, 3) }).stop(
        'is nested too deeply, or contains an alias of itself',
      );
    const node = isAlias(written)
      ? (this.#targets.get(written) ?? empty.stop(`there is no anchor &${written.source}`))
      : written;
    const tag = isNode(node) ? TAGS[node.tag ?? ''] : undefined;
    const value = tag === 'reset' ? null : node;
    let field = empty.with(null, { tag });
    if (isMap(value)) field = field.with(this.#readMap(value, origin, depth));
    else if (isScalar(value)) field = readScalar(value, field);
    else if (isSeq(value))
      field = field.with(
        value.items.map((item, at) => this.read(item, this.#child(origin, item, at), depth + 1)),
      );
    field.count();
    return field;
  }

  #readMap(map: YAMLMap, origin: FieldOrigin, depth: number): Map<string, ComposeField> {
    const fields = new Map<string, ComposeField>();
    const own = new Map<string, number>();
    for (const { key, value } of map.items) {
      const keyNode = isAlias(key) ? this.#targets.get(key) : key;
      if (!isScalar(keyNode))
        return new ComposeField(null, origin).stop('expected strings as keys');
      const name = String(keyNode.value);
      const { composeKeyLength } = composeLimits;
      if (name.length > composeKeyLength)
        new ComposeField(null, origin).stop(
          `has a key of more than ${composeKeyLength} characters`,
        );
      const child = this.#child(origin, key, name);
      if (name === '<<' && keyNode.type === 'PLAIN') {
        const at = { ...child, path: origin.path };
        for (const source of isSeq(value) ? value.items : [value])
          for (const [inherited, field] of this.#readMerged(source, at, depth))
            if (!fields.has(inherited)) fields.set(inherited, field);
        continue;
      }
      if (own.has(name))
        new ComposeField(null, child).stop(
          `duplicate key "${name}", first in line ${own.get(name)}`,
        );
      own.set(name, child.line);
      fields.set(name, this.read(value, child, depth + 1));
    }
    return fields;
  }

  #readMerged(source: unknown, origin: FieldOrigin, depth: number): Map<string, ComposeField> {
    const field = this.read(source, origin, depth + 1);
    return field.value instanceof Map ? field.value : field.stop('<< expects a mapping');
  }

  #child(parent: FieldOrigin, node: unknown, key: string | number): FieldOrigin {
    const path = [...parent.path, key];
    return isNode(node) && node.range ? this.#locate(node.range[0], path) : { ...parent, path };
  }
}

function readScalar(node: Scalar, field: ComposeField): ComposeField {
  const text = String(node.value ?? '');
  const { tag } = field.marks;
  if (node.type !== 'PLAIN' || node.tag?.endsWith(':str')) return field.with(text);
  if (/^(|~|null|Null|NULL)$/.test(text)) return field;
  if (/^(True|TRUE|False|FALSE)$/.test(text))
    return field.with(text.toLowerCase(), { tag, isPlain: true });
  const number = normalizeNumber(text);
  return field.with(number, { tag, isPlain: true, spelling: number === text ? undefined : text });
}

/**
 * Rewrites an unquoted number as Docker Compose passes it on: `022` is octal, and `1.10` is `1.1`.
 * It works on the digits, so that no number is rounded.
 */
function normalizeNumber(text: string): string {
  if (text.length > 64 || !/^[-+]?\d/.test(text)) return text;
  const sign = text.startsWith('-') ? '-' : '';
  const digits = text.replace(/^[-+]|_/g, '');
  if (/^0[0-7]+$/.test(digits)) return `${sign}${BigInt(`0o${digits}`)}`;
  if (/^(\d+|0x[\da-f]{1,16}|0o[0-7]+|0b[01]+)$/i.test(digits)) return `${sign}${BigInt(digits)}`;
  const [, whole, fraction = ''] = /^(\d+)\.(\d*[1-9])?0*$/.exec(digits) ?? [];
  return whole === undefined ? text : `${sign}${BigInt(whole)}${fraction && `.${fraction}`}`;
}
