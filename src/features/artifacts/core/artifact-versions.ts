/** Finds the other versions of an artifact, which are the bases for its deltas (ADR 0034). */
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { BlobReference, InstanceBlob } from '../../../core/model/spec/artifact.ts';

/**
 * Returns the artifacts with the same name, and then those at the same path, because some teams
 * give each release a new name. Within each group, the last of `used` comes first.
 */
export function otherVersionsOf(
  hash: string,
  used: Iterable<BlobReference | InstanceBlob>,
): readonly BlobReference[] {
  const named = [...used].filter((blob): blob is InstanceBlob => 'name' in blob).reverse();
  const withSame = (keyOf: (blob: InstanceBlob) => string) => {
    const keys = new Set(named.filter(({ sha256 }) => sha256 === hash).map(keyOf));
    return named.filter((blob) => blob.sha256 !== hash && keys.has(keyOf(blob)));
  };
  return [
    ...withSame(({ name }) => name),
    ...withSame(({ name, path }) => `${namespaceOf(name)} ${path}`),
  ];
}
