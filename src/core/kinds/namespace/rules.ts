/**
 * Applies and deletes namespaces.
 *
 *  - namespaces/must-exist: The namespace of everything that is declared here exists. `default`
 *    always exists.
 */

import { warnOfKeptPriorities } from '../../../services/preemption/core/admission.ts';
import type { Scope } from '../../access/principal.ts';
import { scopeOfName, scopeOfObject, scopeOfVolume } from '../../access/scopes.ts';
import { limits } from '../../base/limits/limits.ts';
import { DEFAULT_NAMESPACE, shortKey, shortName } from '../../base/namespaces.ts';
import { SITES } from '../../model/spec/sharing.ts';
import { refuseRequest } from '../../orchestrator/requests/request-handler.ts';
import { storedObjects } from '../../orchestrator/state/queries.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import { explainExcess, servicesIn } from '../../quotas/namespace-use.ts';
import { DEFINITION_KIND } from '../custom/schema.ts';
import type { ResourceRules } from '../kind.ts';
import { KindRecords } from '../records.ts';
import { namespacedKinds } from '../references.ts';
import { refuseBound } from '../role/rules.ts';
import { bindingsOfNamespace } from '../role-binding/rules.ts';
import { warnOfKeptAccess } from './kept-access.ts';
import { DEFAULT_NAMESPACE_SPEC, type NamespaceSpec } from './schema.ts';

const KIND = 'Namespace';
const records = new KindRecords(KIND, limits.namespaces);
/** A refused deletion lists at most this many resources of the namespace. */
const NAMED = 5;

export const namespaceRules: ResourceRules<NamespaceSpec> = {
  apply(state, declaration, atMs, changes) {
    const { name, spec } = declaration;
    if (name === SITES)
      return refuseRequest(
        'conflict',
        `the name ${SITES} is reserved for sharedWith; choose another`,
      );
    const present = findNamespace(state, name);
    const early = records.check(state, declaration, present);
    if (early) return early;
    const limited = (present?.spec as NamespaceSpec | undefined)?.quota?.kinds ?? {};
    const unknown = Object.keys(spec.quota?.kinds ?? {}).find(
      (kind) => !(kind in limited) && !state.resource(DEFINITION_KIND, kind),
    );
    if (unknown) return refuseRequest('unknown_kind', unknown);
    warnOfKeptAccess(state, name, spec, changes);
    warnOfKeptPriorities(state, name, spec, changes);
    const answer = records.store(state, declaration, atMs, changes, present);
    state.access.changed();
    const excess = explainExcess(state, name, spec.quota);
    if (excess !== null) changes.event(`namespace/${name}`, excess, 'warning');
    // Reconcile the namespace's services, because the quota affects both their limits and their
    // reasons for waiting.
    for (const { key } of servicesIn(state, name)) changes.changedServices.add(key);
    return answer;
  },

  delete(state, name, _atMs, changes) {
    if (name === DEFAULT_NAMESPACE)
      return refuseRequest('conflict', 'the default namespace cannot be deleted');
    if (!state.resource(KIND, name)) return refuseRequest('not_found', `namespace ${name}`);
    const members = membersOf(state, name);
    if (members.length > 0) {
      const more = members.length > NAMED ? [`${members.length - NAMED} more`] : [];
      const listed = [...members.slice(0, NAMED), ...more].join(', ');
      return refuseRequest('namespace_not_empty', `${name} has ${listed}`);
    }
    const bound = refuseBound(`namespace ${name}`, bindingsOfNamespace(state, name));
    if (bound) return bound;
    state.access.changed();
    for (const part of state.parts) part.removeNamespace?.(name);
    return records.remove(state, name, changes);
  },
};

export function findNamespace(state: OrchestratorState, name: string): ResourceRecord | undefined {
  const declared = state.resource(KIND, name);
  if (declared || name !== DEFAULT_NAMESPACE) return declared;
  const { createdAtMs } = state;
  const spec = DEFAULT_NAMESPACE_SPEC;
  return { kind: KIND, name, labels: {}, spec, createdAtMs, updatedAtMs: createdAtMs };
}

export function rateLimitOf(state: OrchestratorState, name: string): NamespaceSpec['rateLimit'] {
  return (state.resource(KIND, name)?.spec as NamespaceSpec | undefined)?.rateLimit;
}

/** Lists the contents of the namespace, as strings such as `service web`. */
function membersOf(state: OrchestratorState, namespace: string): string[] {
  const isInside = (scope: Scope) => scope.level === 0 && scope.namespace === namespace;
  const resources = namespacedKinds(state).flatMap((kind) => state.resourcesOf(kind));
  return [
    ...servicesIn(state, namespace).map(({ key }) => `service ${shortName(key)}`),
    ...resources
      .filter(({ name }) => isInside(scopeOfName(name)))
      .map(({ kind, name }) => `${kind.toLowerCase()} ${shortName(name)}`),
    ...state.queries.flatMap((feature) => feature.workIn?.(state, namespace) ?? []),
    ...new Set(
      state.volumes
        .all()
        .filter(({ owner }) => isInside(scopeOfVolume(owner)))
        .map(({ name, owner }) => `volume ${shortName(owner)}${name.slice(owner.length)}`),
    ),
    ...storedObjects(state)
      .filter(({ key }) => isInside(scopeOfObject(key)))
      .map(({ key }) => `object ${shortKey(key)}`),
  ];
}
