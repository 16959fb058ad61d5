/** The requests that apply and delete resources of every kind except Service. */

import { scopeOfName } from '../../access/scopes.ts';
import { must } from '../../base/assert.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import { refuseOversizedUsers } from '../../kinds/config/rules.ts';
import { customRules, writeStatus } from '../../kinds/custom/rules.ts';
import { isCustomKind, kindNamed } from '../../kinds/registry.ts';
import { RULES } from '../../kinds/rules.ts';
import type { SealedSecretSpec } from '../../kinds/secret/schema.ts';
import { scopeOfSecret } from '../../kinds/secret/seal.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { StorageBudget } from '../../quotas/storage-budget.ts';
import type { OrchestratorState } from '../state/state.ts';
import type { AuditedAction, RequestDefinitions, RequiredPermission } from './definition.ts';
import { auditAs } from './definition.ts';
import { refuseRequest } from './request-handler.ts';

export const RESOURCE_REQUESTS = {
  applyResource: {
    since: ({ kind, spec }) => sinceOfResource(kind, spec),
    needs,
    refuseSender: (state, sender, { kind, name, spec }) =>
      rulesOf(kind)?.refuseSender?.(state, sender, name, spec) ?? null,
    audit: ({ kind, name }) => auditResource(kind, name),
    refuse: (state, request) =>
      refuseOversizedUsers(state, request, new StorageBudget(state, request.name), {
        present: state.resource(request.kind, request.name),
      }),
    quota: (state, request) => rulesOf(request.kind)?.quota?.(state, request) ?? null,
    createsIn: ({ kind, name }) => (kindNamed(kind)?.isNamespaced ? [namespaceOf(name)] : []),
    apply: (state, request, changes, atMs) =>
      rulesOf(request.kind)?.apply(state, request, atMs, changes) ??
      refuseRequest('unknown_kind', request.kind),
  },
  deleteResource: {
    since: ({ kind }) => kindOf(kind).since,
    needs,
    refuseSender: (state, sender, { kind, name }) =>
      rulesOf(kind)?.refuseSender?.(state, sender, name, undefined) ?? null,
    audit: (request) => auditAs(subjectWordOf(request.kind), 'delete')(request),
    quota: null,
    createsIn: null,
    apply: (state, { kind, name }, changes, atMs) =>
      rulesOf(kind)?.delete(state, name, atMs, changes) ?? refuseRequest('unknown_kind', kind),
  },
  writeStatus,
} satisfies Partial<RequestDefinitions<ClientRequest>>;

function rulesOf(kind: string) {
  return isCustomKind(kind) ? customRules(kind) : RULES.get(kind);
}

function subjectWordOf(kind: string): string {
  return isCustomKind(kind) ? kind : kind.toLowerCase();
}

function needs(request: { readonly kind: string; readonly name: string }): RequiredPermission[] {
  const { isNamespaced, permissions } = kindOf(request.kind);
  return [[permissions.write, isNamespaced ? scopeOfName(request.name) : undefined]];
}

/**
 * Returns the protocol version that a resource with this kind and spec requires. Throws if the kind
 * is not registered.
 */
export function sinceOfResource(name: string, spec: unknown): number {
  const kind = kindOf(name);
  return Math.max(kind.since, kind.sinceOfSpec?.(spec) ?? kind.since);
}

function kindOf(name: string) {
  return must(kindNamed(name), `kind ${name}`);
}

export function auditResource(kind: string, name: string): AuditedAction {
  const read = (state: OrchestratorState) => {
    const { labels, spec } = state.resource(kind, name) ?? {};
    if (kind !== 'Secret' || spec === undefined) return { labels, spec };
    // Use the digests to show which values have changed, because the ciphertext changes every time.
    const secret = spec as SealedSecretSpec;
    return { labels, spec: { ...scopeOfSecret(secret), data: secret.digests } };
  };
  return { subject: `${subjectWordOf(kind)}/${name}`, read };
}
