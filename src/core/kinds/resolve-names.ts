/** Turns the names in a manifest into full names. The API does this once (ADR 0017). */
import type * as z from 'zod/mini';
import { DEFAULT_NAMESPACE, namespaceOf } from '../base/namespaces.ts';
import { ok, type Result, refused } from '../base/result.ts';
import { fullNameOf } from '../model/names.ts';
import { type Finding, formatPath, validate } from '../model/validation.ts';
import type { Resource } from './kind.ts';
import { foreignReferences, withFullNames, withRelativeNames } from './references.ts';
import { isCustomKind, kindNamed } from './registry.ts';

type Resolved<T> = Result<T, readonly Finding[]>;

/**
 * Replaces the resource's name and the references in its spec with full names. `fallback` is the
 * namespace to use if the manifest specifies none. `isValidated` recognises the specs that their
 * schema has already accepted in exactly this form.
 */
export function resolveNames(
  resource: Resource,
  fallback: string,
  isValidated?: (one: Resource) => boolean,
): Resolved<Resource> {
  const kind = kindNamed(resource.kind);
  if (!kind?.isNamespaced) return ok(resource);
  const name = fullNameOf(resource.metadata, fallback);
  const named = { ...resource, metadata: { name, labels: resource.metadata.labels } };
  if (isCustomKind(kind.kind)) return ok(named); // its spec means nothing to the orchestrator
  const namespace = namespaceOf(name);
  return (
    kind.resolveMembers?.(named, (member) => resolveNames(member, namespace, isValidated)) ??
    resolveSpec(kind, named, namespace, isValidated)
  );
}

/**
 * Replaces the references in `holder.spec` with full names, and validates the result. `holder` is a
 * manifest or a run that `schema` has already accepted.
 */
export function resolveSpec<T extends { readonly spec?: unknown }>(
  { kind, schema }: { readonly kind: string; readonly schema: z.core.$ZodType },
  holder: T,
  namespace: string,
  isValidated?: (one: T) => boolean,
): Resolved<T> {
  const spec = withFullNames(kind, holder.spec, namespace);
  const findings = [...checkBorders(kind, spec, namespace), ...checkNodes(spec, namespace)];
  if (findings.length > 0) return refused(findings);
  // An application has renamed the references of its programs since they were validated.
  const isProgram = kind === 'Service' || kind === 'Task';
  if (spec === holder.spec && namespace === DEFAULT_NAMESPACE && !isProgram) return ok(holder);
  // Validate both the stored form and the displayed form again, because different names such as
  // `db` and `db.shop` may have resolved to the same one.
  for (const form of new Set([spec, withRelativeNames(kind, spec, namespace)])) {
    const manifest = { ...holder, spec: form };
    if (isValidated?.(manifest)) continue;
    const checked = validate(schema, manifest);
    if (!checked.ok) return checked;
  }
  return ok({ ...holder, spec });
}

const CAN_BE_SHARED: readonly string[] = ['service', 'artifact', 'object'];

/**
 * Checks that only services, artifacts and objects are referenced across namespaces
 * (namespaces/shareable-kinds).
 */
function checkBorders(kind: string, spec: unknown, namespace: string): Finding[] {
  return foreignReferences(kind, spec, namespace)
    .filter(({ named }) => !CAN_BE_SHARED.includes(named))
    .map(({ named, path }) =>
      findingAt(path, `refers to another namespace; the ${named} must be in ${namespace}`),
    );
}

/**
 * Rejects `nodes` outside the default namespace, because files on a node belong to the whole
 * machine, so all teams would share their names.
 */
function checkNodes(spec: unknown, namespace: string): Finding[] {
  const isForNodes = typeof spec === 'object' && spec !== null && 'nodes' in spec;
  if (!isForNodes || namespace === DEFAULT_NAMESPACE) return [];
  return [findingAt(['nodes'], 'only the default namespace can provide files to nodes')];
}

function findingAt(inSpec: Finding['path'], message: string): Finding {
  const path = ['spec', ...inSpec];
  return { path, field: formatPath(path), message };
}
