/**
 * Registers custom kinds, and stores their resources and the status of those.
 *
 *  - kinds/replay-validates-nothing: Only the leader evaluates a JSON Schema. A log entry names
 *    what the leader checked it against, and is refused if that has changed since.
 *  - kinds/resources-match-schema: Every resource matches the current schema of its kind, and a
 *    kind that has resources cannot be deleted.
 *  - kinds/status-is-separate: Applying never changes a status, and writing a status changes
 *    nothing else.
 */
import { permissionsOfKind } from '../../access/kind-permissions.ts';
import { scopeOfName } from '../../access/scopes.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { listNames } from '../../base/list-names.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import { ok } from '../../base/result.ts';
import type { StatusRequest } from '../../model/requests.ts';
import type { RequestDefinition } from '../../orchestrator/requests/definition.ts';
import { refuseRequest } from '../../orchestrator/requests/request-handler.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import { quotaOf, resourcesIn } from '../../quotas/namespace-use.ts';
import type { ResourceRules } from '../kind.ts';
import { KindRecords } from '../records.ts';
import type { RoleSpec } from '../role/schema.ts';
import { DEFINITION_KIND, type DefinitionSpec, wordsOfKind } from './schema.ts';

const definitions = new KindRecords(DEFINITION_KIND, limits.customKinds);

export function schemaOfKind(state: OrchestratorState, kind: string) {
  // The cast is safe: the spec was parsed when it was applied.
  return (state.resource(DEFINITION_KIND, kind)?.spec as DefinitionSpec | undefined)?.schema;
}

/** Identifies the schema of a kind. A resource is checked against this. */
export function digestOfSchema(state: OrchestratorState, kind: string): string {
  return state.hash(JSON.stringify(schemaOfKind(state, kind) ?? null));
}

/** Identifies the schema and the specs of a kind. A new schema is checked against this. */
export function digestOfKind(state: OrchestratorState, kind: string): string {
  const revisions = state
    .resourcesOf(kind)
    .map(({ createdAtMs, generation, name }) => `${name} ${createdAtMs} ${generation}`);
  return state.hash([digestOfSchema(state, kind), ...revisions.sort()].join());
}

function refuseOutdated(kind: string) {
  return refuseRequest('conflict', `kind ${kind} has changed during the request; try again`);
}

export const definitionRules: ResourceRules<DefinitionSpec> = {
  apply(state, declaration, atMs, changes) {
    const { checkedAgainst, name, spec } = declaration;
    const early = definitions.check(state, declaration);
    if (early) return early;
    const words = wordsOfKind(name, spec);
    for (const other of state.resourcesOf(DEFINITION_KIND)) {
      const taken = wordsOfKind(other.name, other.spec as DefinitionSpec);
      const word = other.name !== name && words.find((one) => taken.includes(one));
      if (word) return refuseRequest('conflict', `kind ${other.name} already has the name ${word}`);
    }
    const isSameSchema = isEqual(schemaOfKind(state, name), spec.schema);
    if (!isSameSchema && checkedAgainst !== digestOfKind(state, name)) return refuseOutdated(name);
    return definitions.store(state, declaration, atMs, changes);
  },

  delete(state, name, _atMs, changes) {
    const count = state.countResources(name);
    if (count > 0)
      return refuseRequest(
        'conflict',
        `kind ${name} still has resources (${count}); delete those first. List them: tendril get ${name} --all-namespaces`,
      );
    // Otherwise a later kind of the same name would inherit these permissions.
    const own: readonly string[] = Object.values(permissionsOfKind(name));
    const roles = state
      .resourcesOf('Role')
      .filter(({ spec }) => (spec as RoleSpec).permissions.some((one) => own.includes(one)))
      .map((role) => role.name);
    if (roles.length === 0) return definitions.remove(state, name, changes);
    const what = `kind ${name} is used by role ${listNames(roles)}; change or delete that first`;
    return refuseRequest('conflict', what);
  },

  view: ({ kind: _, ...view }) => view,
};

export function customRules(kind: string): ResourceRules {
  return {
    quota(state, { name }) {
      const namespace = namespaceOf(name);
      const most = quotaOf(state, namespace)?.kinds?.[kind];
      if (most === undefined || state.resource(kind, name)) return null;
      const used = resourcesIn(state, kind, namespace).length;
      const what = `namespace ${namespace}, ${kind}: needs 1 more, ${used} of ${most} in use`;
      return used < most ? null : { code: 'quota_exceeded', what, details: [] };
    },

    apply(state, { checkedAgainst, labels, name, spec }, atMs, changes) {
      if (!schemaOfKind(state, kind)) return refuseRequest('unknown_kind', kind);
      if (checkedAgainst !== digestOfSchema(state, kind)) return refuseOutdated(kind);
      const present = state.resource(kind, name);
      const isSameSpec = isEqual(present?.spec, spec);
      if (isSameSpec && isEqual(present?.labels, labels)) return ok({ effect: 'unchanged', name });
      if (!present && countCustomResources(state) >= limits.customResources)
        return refuseRequest(
          'limit_reached',
          `an orchestrator can have at most ${limits.customResources} resources of custom kinds`,
        );
      const generation = (present?.generation ?? 0) + (isSameSpec ? 0 : 1);
      const base = present ?? { kind, name, createdAtMs: atMs };
      state.putResource({ ...base, labels, spec, generation, updatedAtMs: atMs });
      const effect = present ? 'changed' : 'created';
      changes.changedResources.add(`${kind}/${name}`);
      changes.event(`${kind}/${name}`, effect);
      return ok({ effect, name });
    },

    delete(state, name, _atMs, changes) {
      if (!state.resource(kind, name)) return refuseRequest('not_found', `${kind} ${name}`);
      state.removeResource(kind, name);
      changes.changedResources.add(`${kind}/${name}`);
      changes.event(`${kind}/${name}`, 'is gone');
      return ok({ effect: 'deleted', name });
    },
  };
}

function countCustomResources(state: OrchestratorState): number {
  const kinds = state.resourcesOf(DEFINITION_KIND);
  return kinds.reduce((sum, { name }) => sum + state.countResources(name), 0);
}

export const writeStatus: RequestDefinition<StatusRequest> = {
  since: 2,
  needs: ({ kind, name }) => [[permissionsOfKind(kind).status, scopeOfName(name)]],
  audit: ({ kind, name }) => ({
    action: 'status',
    subject: `${kind}/${name}`,
    read: (state) => state.resource(kind, name)?.observed,
  }),
  isFrequent: true,
  quota: null,
  createsIn: null,
  apply(state, { createdAtMs, kind, name, observedGeneration, status }, changes) {
    const present = state.resource(kind, name);
    if (!present?.generation || (createdAtMs ?? present.createdAtMs) !== present.createdAtMs)
      return refuseRequest('not_found', `${kind} ${name}`);
    const oldest = present.observed?.generation ?? 1;
    if (observedGeneration < oldest || observedGeneration > present.generation)
      return refuseRequest(
        'conflict',
        `${kind} ${name} accepts a status for generations ${oldest} to ${present.generation}, not ${observedGeneration}`,
      );
    const observed = { generation: observedGeneration, status };
    if (isEqual(present.observed, observed)) return ok({ effect: 'unchanged', name });
    state.putResource({ ...present, observed });
    changes.changedResources.add(`${kind}/${name}`);
    return ok({ effect: 'changed', name });
  },
};
