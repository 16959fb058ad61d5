/**
 * Parses YAML and JSON into plain values, and finds the position of each field in the file.
 *
 * The number of documents, aliases (see "billion laughs") and levels is limited, so that a
 * malicious file cannot use much time or memory. This module finds duplicate keys itself, because
 * the library compares each key of a map with all others. It also refuses keys that are maps or
 * lists, because the library needs minutes to turn a few hundred nested ones into a string.
 */
import {
  Composer,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  visit,
} from 'yaml';
import { limits } from '../core/base/limits/limits.ts';
import { parseWithinDepth } from '../core/base/limits/yaml-depth.ts';
import { ok, type Result, refused } from '../core/base/result.ts';
import type { ErrorDetail } from '../core/model/errors.ts';

export type DocumentPath = readonly (string | number)[];

export interface TextPosition {
  readonly line: number;
  readonly column: number;
}

export interface YamlDocument {
  readonly value: unknown;
  readonly start: TextPosition;
  /**
   * The position of the field's value, or of its key with `ofKey`. If the field is missing, returns
   * the position of its nearest parent.
   */
  placeOf(path: DocumentPath, ofKey: boolean): TextPosition;
}

/** The limit per document. Real documents use only a few aliases. */
const ALIASES_MAX = 100;

/** Returns all non-empty documents, or the errors. */
export function parseYamlDocuments(
  file: string,
  text: string,
  aliasesMax = ALIASES_MAX,
): Result<YamlDocument[], readonly ErrorDetail[]> {
  const whole = (message: string) => refused([{ file, field: '', message }]);
  // `---` at the start of a line always separates documents (YAML 1.2, section 9.1.2).
  const separators = text.match(/^---(?=\s|$)/gm)?.length ?? 0;
  if (separators > limits.manifestDocuments)
    return whole(`has too many documents; the maximum is ${limits.manifestDocuments}`);
  const lineCounter = new LineCounter();
  lineCounter.addNewLine(0);
  const tokens = parseWithinDepth(new Parser(lineCounter.addNewLine), new Lexer().lex(text));
  if (!tokens) return whole('is nested too deeply');

  const placeAt = (offset: number): TextPosition => {
    const { line, col } = lineCounter.linePos(offset);
    return { line, column: col };
  };
  const problem = (offset: number, message: string): ErrorDetail => ({
    file,
    ...placeAt(offset),
    field: '',
    message,
  });
  try {
    const documents = [...new Composer({ uniqueKeys: false, merge: true }).compose(tokens)];
    const [error] = documents.flatMap((document) => document.errors);
    // Report only the first error, because it usually causes the others.
    if (error) return refused([problem(error.pos[0], error.message)]);
    const problems = documents.flatMap((document) =>
      findBadKeys(document, placeAt).map(({ message, offset }) => problem(offset, message)),
    );
    if (problems.length > 0) return refused(problems.slice(0, limits.errorDetails));
    return ok(
      documents
        .filter((document) => !isEmptyScalar(document.contents))
        .map((document) => readable(document, placeAt, aliasesMax)),
    );
  } catch (error) {
    if (error instanceof RangeError) return whole('is nested too deeply');
    if (error instanceof ReferenceError)
      return whole(`uses too many aliases; the maximum is ${aliasesMax}`);
    // The library throws plain errors for other mistakes, such as `<<: 1`.
    return whole(error instanceof Error ? error.message : 'is not valid YAML');
  }
}

function readable(
  document: Document.Parsed,
  placeAt: (offset: number) => TextPosition,
  maxAliasCount: number,
): YamlDocument {
  const startOf = (node: unknown, otherwise: number) =>
    isNode(node) && node.range ? node.range[0] : otherwise;
  const start = startOf(document.contents, document.range[0]);
  return {
    value: document.toJS({ maxAliasCount }) as unknown,
    start: placeAt(start),
    placeOf(path, ofKey) {
      let offset = start;
      let node: unknown = document.contents;
      for (const [index, part] of path.entries()) {
        const container = isAlias(node) ? node.resolve(document) : node;
        if (isMap(container)) {
          const pair = container.items.find(
            (item) => isScalar(item.key) && String(item.key.value) === String(part),
          );
          if (!pair) break;
          const keyOffset = startOf(pair.key, offset);
          const wantsKey = ofKey || index < path.length - 1;
          offset =
            wantsKey || isEmptyScalar(pair.value) ? keyOffset : startOf(pair.value, keyOffset);
          node = pair.value;
        } else if (isSeq(container)) {
          node = container.items[Number(part)];
          if (node === undefined) break;
          offset = startOf(node, offset);
        } else break;
      }
      return placeAt(offset);
    },
  };
}

function isEmptyScalar(node: unknown): boolean {
  return node === null || (isScalar(node) && node.value === null && (node.source ?? '') === '');
}

function findBadKeys(
  document: Document.Parsed,
  placeAt: (offset: number) => TextPosition,
): { offset: number; message: string }[] {
  const found: { offset: number; message: string }[] = [];
  visit(document, {
    Pair(_, { key }) {
      if (!isCollection(key)) return undefined;
      found.push({ offset: key.range?.[0] ?? 0, message: 'a key must not be a map or a list' });
      return visit.SKIP;
    },
    Map(_, map) {
      const seen = new Map<string, number>();
      for (const { key } of map.items as { key: Node | null }[]) {
        if (!isScalar(key) || !key.range || key.value === '<<') continue;
        const name = String(key.value);
        const [offset, first] = [key.range[0], seen.get(name)];
        if (first === undefined) seen.set(name, offset);
        else
          found.push({
            offset,
            message: `duplicate key "${name}", first in line ${placeAt(first).line}`,
          });
      }
    },
  });
  return found;
}
