/**
 * What applying and deleting do to a Config, a Secret or an Artifact, and to the services that use
 * it.
 */

import { currentSpecOf } from '../../../services/applications/core/members.ts';
import {
  explainOversized,
  resourcesUsedBy,
  withContents,
} from '../../../services/reconcile/core/contents.ts';
import { changeService } from '../../../services/reconcile/core/services.ts';
import { refuseGrowth, sizeOfSpec } from '../../../services/scheduling/core/assignment-sizes.ts';
import { resourcesAfter } from '../../../services/values/core/resolver.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import { ok, refused } from '../../base/result.ts';
import type { RequestRefusal } from '../../model/requests.ts';
import { mayUse, type Shared } from '../../model/spec/sharing.ts';
import {
  type DeclaredProgram,
  declaredPrograms,
  type ResourceUser,
} from '../../orchestrator/state/queries.ts';
import type { ResourceRecord, ServiceRecord } from '../../orchestrator/state/records.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import {
  type StorageBudget,
  storedSizeOfResource,
  storedSizeOfVersion,
} from '../../quotas/storage-budget.ts';
import type { ResourceRules } from '../kind.ts';
import { CONTENT_KINDS, namespacedKinds } from '../references.ts';
import type { SealedSecretSpec } from '../secret/schema.ts';
import type { ConfigSpec } from './schema.ts';

type ForNodes = Pick<ConfigSpec, 'nodes'>;

export interface ContentsKind<Spec> {
  readonly kind: 'Config' | 'Secret' | 'Artifact';
  readonly singular: string;
  /** The maximum number of resources of this kind in one orchestrator. */
  readonly max: number;
  hasSameContents(before: Spec, after: Spec): boolean;
  /** False if the caller updates the services that use the resource. */
  readonly updatesServices?: boolean;
  /** The name whose users prevent the deletion, or null if none do. Defaults to its own name. */
  readonly neededAs?: (state: OrchestratorState, name: string) => string | null;
}

export const configRules = contentsRules<ConfigSpec>({
  kind: 'Config',
  singular: 'config',
  max: limits.configs,
  hasSameContents: isEqual,
});

export function contentsRules<Spec extends ForNodes>({
  kind,
  singular,
  max,
  hasSameContents,
  updatesServices = true,
  neededAs = (_, name) => name,
}: ContentsKind<Spec>): ResourceRules<Spec> {
  return {
    max,
    apply(state, { folderBytes, name, labels, spec }, atMs, changes) {
      const present = state.resource(kind, name);
      const isSame = present !== undefined && hasSameContents(present.spec as Spec, spec);
      if (isSame && isEqual(present.labels, labels)) return ok({ effect: 'unchanged', name });
      if (!present && state.resourcesOf(kind).length >= max)
        return refused({
          code: 'limit_reached',
          what: `an orchestrator can have at most ${max} ${singular}s`,
          details: [],
        });
      const isForNodes = spec.nodes !== undefined;
      const wasForNodes = (present?.spec as ForNodes | undefined)?.nodes !== undefined;
      if (isForNodes && !wasForNodes && countForNodes(state) >= limits.nodeConfigs)
        return refused({
          code: 'limit_reached',
          what: `an orchestrator can have at most ${limits.nodeConfigs} node configs and secrets`,
          details: [],
        });
      const record: ResourceRecord = {
        kind,
        name,
        labels,
        spec: isSame ? present.spec : spec,
        ...(folderBytes !== undefined && { folderBytes }),
        createdAtMs: present?.createdAtMs ?? atMs,
        updatedAtMs: atMs,
      };
      state.putResource(record);
      changes.changedResources.add(`${kind}/${name}`);
      changes.hasNewNodeContents ||= isForNodes || wasForNodes;
      changes.event(`${singular}/${name}`, present ? 'changed' : 'created');
      for (const service of updatesServices ? usersOf(state, `${kind}/${name}`) : [])
        if (service.declared) changeService(state, service, service.declared, atMs, changes);
      return ok({ effect: present ? 'changed' : 'created', name });
    },

    delete(state, name, _atMs, changes) {
      const present = state.resource(kind, name);
      if (!present) return refused({ code: 'not_found', what: `${singular} ${name}`, details: [] });
      const resource = `${kind}/${neededAs(state, name) ?? ''}`;
      // Only users that the resource is still shared with can block its deletion.
      const mayUseIt = (user: string) =>
        mayUse(namespaceOf(user), namespaceOf(name), present.spec as Shared);
      // Name only the namespace of a user in another namespace, so that the error does not reveal
      // another team's service names.
      const describe = (user: string, text: string) => {
        if (!mayUseIt(user)) return [];
        return namespaceOf(user) === namespaceOf(name) ? text : `namespace ${namespaceOf(user)}`;
      };
      const users = [
        ...usersOf(state, resource).flatMap(({ key }) => describe(key, key)),
        ...otherUsersOf(state, resource).flatMap((one) =>
          describe(one.name, `${one.singular} ${one.name}`),
        ),
      ];
      if (users.length > 0)
        return refused({
          code: 'conflict',
          what: `${singular} ${name} is used by ${[...new Set(users)].join(', ')}`,
          details: [],
        });
      state.removeResource(kind, name);
      changes.changedResources.add(`${kind}/${name}`);
      changes.hasNewNodeContents ||= (present.spec as ForNodes).nodes !== undefined;
      changes.event(`${singular}/${name}`, 'is gone');
      return ok({ effect: 'deleted', name });
    },
  };
}

/**
 * Refuses a resource that exceeds the budget, or that would make one of its services too large. The
 * members of `application` are skipped, because the caller replaces and checks them. `present` is
 * the record that the request replaces, which the caller may already have overwritten in `state`.
 */
export function refuseOversizedUsers(
  state: OrchestratorState,
  record: Pick<ResourceRecord, 'kind' | 'labels' | 'name' | 'spec'>,
  budget: StorageBudget,
  { application, present }: { application?: string; present: ResourceRecord | undefined },
): RequestRefusal | null {
  const { kind, labels, name, spec } = record;
  if (!namespacedKinds(state).includes(kind)) return null;
  if (isEqual([labels, spec], [present?.labels, present?.spec])) return null;
  const replacedBytes = present && storedSizeOfResource(present);
  const overBudget = budget.reserve(storedSizeOfResource(record), replacedBytes);
  if (overBudget || !CONTENT_KINDS.includes(kind)) return overBudget;
  const after = resourcesAfter(state, { kind, name, record });
  const { provides = name, site, sites } = record.spec as Partial<SealedSecretSpec>;
  const isForSomeSites = kind === 'Secret' && (site ?? sites) !== undefined;
  const resource = `${kind}/${provides}`;
  const sizes = new Map<ServiceRecord, number>();
  for (const service of usersOf(state, resource)) {
    const { declared, key } = service;
    if (!declared || (application && service.application === application)) continue;
    const namespace = namespaceOf(service.service);
    const what = explainOversized(after, declared, { namespace, user: `service ${key}` });
    if (what) return { code: 'conflict', what, details: [] };
    const isRebuilt = kind === 'Config' || (isForSomeSites && claimFirstTable(budget, service));
    const next = isRebuilt ? withContents(after, declared, namespace) : currentSpecOf(service);
    const uses = resourcesUsedBy(declared).filter((one) => one === resource).length;
    const growth =
      kind === 'Secret' && !isRebuilt
        ? uses * (lengthOfSecret(record) - lengthOfSecret(present))
        : 0;
    sizes.set(service, sizeOfSpec(next) + growth);
    const refusal = budget.reserve(
      storedSizeOfVersion(next, declared) + growth,
      storedSizeOfVersion(currentSpecOf(service), declared),
    );
    if (refusal) return refusal;
  }
  return refuseGrowth(state, sizes);
}

/** The services whose first site table a request has already reserved. */
const reservedTables = new WeakMap<StorageBudget, Set<ServiceRecord>>();

/**
 * Whether the request still has to reserve the site table that a secret for some sites gives the
 * service (ADR 0021). Only the first such secret builds the table, because rebuilding it for each
 * site's secret would take quadratic time.
 */
function claimFirstTable(budget: StorageBudget, service: ServiceRecord): boolean {
  const reserved = reservedTables.get(budget) ?? new Set<ServiceRecord>();
  if (currentSpecOf(service).siteTable || reserved.has(service)) return false;
  reservedTables.set(budget, reserved.add(service));
  return true;
}

function lengthOfSecret(record: Pick<ResourceRecord, 'spec'> | undefined): number {
  return (record?.spec as SealedSecretSpec | undefined)?.text.length ?? 0;
}

function countForNodes(state: OrchestratorState): number {
  return ['Config', 'Secret']
    .flatMap((kind) => state.resourcesOf(kind))
    .filter(({ spec }) => (spec as ForNodes).nodes !== undefined).length;
}

/** Names the users of a resource for its view: services as `web`, and others as `task/backup`. */
export function listUsers(state: OrchestratorState, resource: string): string[] {
  return [
    ...usersOf(state, resource).map(({ key }) => key),
    ...otherUsersOf(state, resource).map(({ name, singular }) => `${singular}/${name}`),
  ];
}

/** Everything other than services that needs `resource`. */
export function otherUsersOf(state: OrchestratorState, resource: string): ResourceUser[] {
  const readers = state.queries.flatMap((feature) => feature.readersOf?.(state, resource) ?? []);
  return [...programsThatUse(state, resource), ...readers];
}

/** The declared programs, other than services, that will use `resource` when they next start. */
function programsThatUse(state: OrchestratorState, resource: string): DeclaredProgram[] {
  return declaredPrograms(state).filter(({ resources }) => resources.includes(resource));
}

/**
 * The services that use a resource such as `Config/web`. A service that is being deleted does not
 * count, because its instances already have the contents.
 */
export function usersOf(state: OrchestratorState, resource: string): ServiceRecord[] {
  return [...state.services.values()].filter(
    ({ declared, deleting }) =>
      !deleting && declared !== undefined && resourcesUsedBy(declared).includes(resource),
  );
}
