/** YAML output. */
import { stringify } from 'yaml';

/** Writes multi-line strings as blocks, so that scripts stay readable. */
export function formatYaml(value: unknown): string {
  return stringify(value, { lineWidth: 0, aliasDuplicateObjects: false });
}

/** Formats the values as a stream of YAML documents. */
export function formatYamlDocuments(values: readonly unknown[]): string {
  return values.map(formatYaml).join('---\n');
}
