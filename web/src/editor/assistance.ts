/** Completions and hover text for a position in YAML text, which may be incomplete. */
import type { CompletionResult } from '@codemirror/autocomplete';
import { yamlLanguage } from '@codemirror/lang-yaml';
import {
  describeField,
  type FieldStep,
  type ManifestReference,
  missingFields,
  valuesAt,
} from './schema.ts';

type YamlNode = ReturnType<typeof yamlLanguage.parser.parse>['topNode'];

export function completeAt(
  reference: ManifestReference,
  text: string,
  position: number,
): CompletionResult | null {
  const [before, after] = [text.slice(0, position), text.slice(position)];
  const line = before.slice(before.lastIndexOf('\n') + 1);
  const hasColon = /^\w*:/.test(after);
  // The parser sees a key only before a colon, and a value only if it has a character.
  const filler = /^[ -]*\w*$/.test(line) && !hasColon ? 'x: ' : 'x';
  const filled = before + filler + after;
  const node = yamlLanguage.parser.parse(filled).resolveInner(position, 1);
  const path = pathTo(node, filled);
  const last = path.at(-1);
  if (node.name !== 'Literal' || !last) return null;
  const values = (at: FieldStep[]) => valuesAt(reference.schema, at).map((label) => ({ label }));
  if (node.parent?.name !== 'Key') return { from: node.from, options: values(path) };

  const parent = path.slice(0, -1);
  const { siblings } = last;
  const fields = missingFields(reference.schema, parent, siblings).map(({ key, isRequired }) => ({
    label: key,
    apply: hasColon ? key : `${key}: `,
    info: describeField(reference, [...parent, { key, siblings }]),
    ...(isRequired && { detail: 'required', boost: 1 }),
  }));
  // A word after a dash may also be a plain item.
  return { from: node.from, options: [...fields, ...(siblings.size === 0 ? values(parent) : [])] };
}

export function explainAt(reference: ManifestReference, text: string, position: number) {
  const node = yamlLanguage.parser.parse(text).resolveInner(position, 1);
  const explanation = node.parent?.name === 'Key' && describeField(reference, pathTo(node, text));
  return explanation ? { from: node.from, to: node.to, explanation } : null;
}

/** Empty in a Compose file, which the schema does not describe. */
function pathTo(leaf: YamlNode, text: string): FieldStep[] {
  const read = (node: YamlNode | null) =>
    node ? text.slice(node.from, node.to).replace(/^["']|["']$/g, '') : '';
  const path: FieldStep[] = [];
  for (let node = leaf; node.parent; node = node.parent) {
    if (node.name === 'Item') path.unshift({ key: null, siblings: new Map() });
    if (node.name !== 'Pair') continue;
    const others = node.parent.getChildren('Pair').filter(({ from }) => from !== node.from);
    const siblings = new Map(others.map((one) => [read(one.firstChild), read(one.lastChild)]));
    path.unshift({ key: read(node.firstChild), siblings });
  }
  return path[0]?.siblings.has('services') ? [] : path;
}
