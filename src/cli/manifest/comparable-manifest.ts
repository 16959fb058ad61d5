/** Writes a resource so that two versions differ only where their meaning differs. */
import { formatYaml } from '../output/document.ts';
import { type ManifestService, writtenResource } from '../written-service.ts';

/** The fields of the spec get the order that they have in `other`, the version to compare with. */
export function comparableManifest(
  kind: string,
  name: string,
  declared: ManifestService,
  other?: ManifestService | null,
): string {
  const spec = inOrderOf(other?.spec, declared.spec);
  const text = formatYaml(writtenResource(kind, name, withSortedNames({ ...declared, spec })));
  // The API has null in place of a secret's value, which would read as a missing value.
  return kind === 'Secret' ? text.replace(/: null$/gm, ': (hidden)') : text;
}

/**
 * Maps whose keys the user chooses. Their order is meaningless and must not show up as a
 * difference.
 */
const NAMED_BY_USER = ['env', 'labels', 'data'];

function inOrderOf(model: unknown, value: unknown): unknown {
  if (!(model instanceof Object && value instanceof Object)) return value;
  const order = (key: string | number, inner: unknown) => inOrderOf(Reflect.get(model, key), inner);
  if (Array.isArray(value)) return value.map((inner, at) => order(at, inner));
  const entries = Object.entries({ ...model, ...value }).filter(([key]) =>
    Object.hasOwn(value, key),
  );
  return Object.fromEntries(entries.map(([key, inner]) => [key, order(key, inner)]));
}

function withSortedNames({ labels, spec }: ManifestService): ManifestService {
  return { labels: sorted(labels), spec: sortedWithin(spec) };
}

function sortedWithin(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(sortedWithin);
  const entries = Object.entries(value).map(([name, inner]) => [
    name,
    // In the spec of a custom kind, these names can have any value.
    NAMED_BY_USER.includes(name) && inner?.constructor === Object
      ? sorted(inner)
      : sortedWithin(inner),
  ]);
  return Object.fromEntries(entries);
}

function sorted<T>(record: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(record).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
