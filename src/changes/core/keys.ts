/** Turns a change of single keys into the whole manifest, which is then applied like any other. */
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { Declaration, Resource, ResourceKind } from '../../core/kinds/kind.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { basisOf } from './apply-change.ts';
import type { KeyPatch } from './schema.ts';

export interface CurrentDeclaration {
  readonly name: string;
  /** Null if the resource does not exist. */
  readonly declared: Omit<Declaration, 'name'> | null;
  /** Identifies the revision that was read, or the absence of the resource. */
  readonly basis: string;
}

export function readDeclaration(
  state: OrchestratorState,
  kind: ResourceKind,
  name: string,
  cipher: () => SecretCipher,
): CurrentDeclaration {
  const basis = basisOf(state, [kind.applyRequest({ name, labels: {}, spec: {} })]);
  const record = state.resource(kind.kind, name);
  if (!record) return { name, declared: null, basis };
  const spec = kind.unseal ? kind.unseal(record.spec, cipher()) : record.spec;
  return { name, declared: { labels: record.labels, spec }, basis };
}

/** The result has not been validated. Its warning names the keys that were not there to remove. */
export function withKeys(
  { keysField: field = 'data', kind, singular }: ResourceKind,
  { declared, name }: CurrentDeclaration,
  { create, keys }: KeyPatch,
): Result<Resource, RequestRefusal> {
  if (!declared && !create)
    return refused({ code: 'not_found', what: `${singular} ${name}`, details: [] });
  // The cast is safe: the spec was parsed when it was applied.
  const spec = (declared?.spec ?? { ...create, [field]: {} }) as Record<string, object | undefined>;
  // A value that was meant for one site must not reach the sites of a resource with the same name.
  const other = Object.keys(create ?? {}).find((one) => !Object.is(spec[one], create?.[one]));
  if (other !== undefined) {
    const what = `${singular} ${name} already exists, with a different spec.${other}`;
    return refused({ code: 'conflict', what, details: [] });
  }
  const before = spec[field];
  const after = Object.entries({ ...before, ...keys }).filter(([, value]) => value !== null);
  const absent = Object.keys(keys).filter(
    (key) => keys[key] === null && !Object.hasOwn(before ?? {}, key),
  );
  return ok({
    apiVersion: API_VERSION,
    kind,
    metadata: { name, labels: declared?.labels ?? {} },
    spec: before || after.length > 0 ? { ...spec, [field]: Object.fromEntries(after) } : spec,
    warning: absent.length > 0 ? `there is no key ${absent.join(', ')} to remove` : undefined,
  });
}
