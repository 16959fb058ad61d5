/** YAML output. */
import { Document, visit } from 'yaml';
import { replaceUnprintable } from '../../core/model/messages/unprintable.ts';

/**
 * Writes multi-line strings as blocks, so that scripts stay readable. Unprintable characters become
 * escapes, so the output is safe in a terminal, and can be applied again.
 */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, scalar) {
      const text = scalar.value;
      if (typeof text === 'string' && withEscapes(text) !== text) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return withEscapes(document.toString({ lineWidth: 0 }));
}

function withEscapes(text: string): string {
  return replaceUnprintable(text, (character) => {
    const hex = (character.codePointAt(0) ?? 0).toString(16);
    return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
  });
}

/** Formats the values as a stream of YAML documents. */
export function formatYamlDocuments(values: readonly unknown[]): string {
  return values.map(formatYaml).join('---\n');
}
