/** Turns the names in a manifest into full names. The API does this once (ADR 0041). */
import { namespaceOf } from '../base/namespaces.ts';
import { ok, type Result, refused } from '../base/result.ts';
import { fullNameOf } from '../model/names.ts';
import type { Finding } from '../model/validation.ts';
import type { Resource } from './kind.ts';
import { checkReferences, REFERENCE_FIELDS, withFullNames } from './references.ts';

/** `fallback`: the namespace if the manifest names none. */
export function resolveNames(
  resource: Resource,
  fallback: string,
): Result<Resource, readonly Finding[]> {
  const { kind, metadata } = resource;
  if (!(kind in REFERENCE_FIELDS)) return ok(resource);
  const name = fullNameOf(metadata, fallback);
  const spec = withFullNames(kind, resource.spec, namespaceOf(name));
  const findings = checkReferences(kind, spec, namespaceOf(name));
  if (findings.length > 0) return refused(findings);
  return ok({ ...resource, metadata: { name, labels: metadata.labels }, spec });
}
