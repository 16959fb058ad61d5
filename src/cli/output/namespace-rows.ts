/** Shows the entries of a list with short names, and with their namespace if there are several. */
import { DEFAULT_NAMESPACE } from '../../core/base/namespaces.ts';
import type { KindName } from '../kinds.ts';
import { namesOfKind } from '../namespaces.ts';
import { printable } from '../shell.ts';
import type { ViewEntry } from '../view-source.ts';

export interface NamespaceLayout {
  readonly kind: KindName;
  /** The namespace of the command. */
  readonly namespace: string;
  readonly hasColumn: boolean;
}

export function withNamespace(
  entry: ViewEntry,
  { hasColumn, kind, namespace }: NamespaceLayout,
): ViewEntry {
  const names = namesOfKind(kind);
  if (!names) return entry;
  const { label = entry.name } = entry;
  const name = hasColumn || entry.namespace === namespace ? names.short(label) : label;
  // Without an explicit namespace, `apply` would put the document into the command's namespace.
  const needsNamespace = entry.namespace === DEFAULT_NAMESPACE && namespace !== DEFAULT_NAMESPACE;
  return {
    ...entry,
    document: () => (needsNamespace ? inDefault(entry.document()) : entry.document()),
    grid(context) {
      const { head, rows } = entry.grid(context);
      const first = hasColumn ? [entry.namespace ?? '', name] : [name];
      return {
        head: hasColumn ? ['NAMESPACE', ...head] : head,
        rows: rows.map((row) => [...first.map(printable), ...row.slice(1)]),
      };
    },
  };
}

function inDefault(document: unknown): unknown {
  if (typeof document !== 'object' || document === null || !('metadata' in document))
    return document;
  return {
    ...document,
    metadata: Object.assign({}, document.metadata, { namespace: DEFAULT_NAMESPACE }),
  };
}
