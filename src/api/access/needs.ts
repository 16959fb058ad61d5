/** The permissions that each change requires, and the refusal if one is missing (ADR 0041). */
import type { Permission } from '../../core/access/permissions.ts';
import { isAllowed, type Principal, type Scope } from '../../core/access/principal.ts';
import {
  scopeOfInstance,
  scopeOfName,
  scopeOfObject,
  scopeOfRun,
  scopeOfVolume,
} from '../../core/access/scopes.ts';
import { must } from '../../core/base/assert.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { namespaceKind } from '../../core/kinds/namespace/kind.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest } from '../../core/model/requests.ts';

/** Without a scope, the permission is required for all namespaces. */
export type Need = readonly [permission: Permission, scope?: Scope | undefined];

/** Throws `forbidden`. The text depends only on the request, never on what exists. */
export function checkPermission(principal: Principal, ...[permission, scope]: Need): void {
  if (isAllowed(principal, permission, scope)) return;
  const hasSome = principal.grants.some(({ permissions }) => permissions.includes(permission));
  const everywhere = hasSome ? ' for all namespaces' : '';
  const place = scope
    ? ` in namespace ${scope.namespace}${' of the parent'.repeat(scope.level)}`
    : everywhere;
  throw new CodedError('forbidden', `${principal.name} lacks the permission ${permission}${place}`);
}

/** Undefined: the resource belongs to the whole orchestrator. */
export function scopeOfResource(kind: ResourceKind, name: string): Scope | undefined {
  if (kind.kind === namespaceKind.kind) return { namespace: name, level: 0 };
  return kind.isNamespaced ? scopeOfName(name) : undefined;
}

export function needsOf(request: ClientRequest): readonly Need[] {
  // The compiler cannot see that the row of a type gets a request of this type.
  return (NEEDS[request.type] as (request: ClientRequest) => readonly Need[])(request);
}

type Named = { readonly name: string };

const onService = ({ name }: Named): Need[] => [['services.write', scopeOfName(name)]];
const onTopology = ({ name }: Named): Need[] => [['topologies.write', scopeOfName(name)]];
const onNodes = (): Need[] => [['nodes.write']];
const onSystem = (): Need[] => [['system.write']];
const onVolume = ({ owner }: { readonly owner: string }): Need[] => [
  ['services.write', scopeOfVolume(owner)],
];
/** `Backend.refuseEscalation` decides, because the need depends on the rights of the token. */
const onToken = (): Need[] => [];

function onResource({ kind: written, name }: Named & { readonly kind: string }): Need[] {
  const kind = must(kindNamed(written), `a kind ${written}`);
  return [[kind.permissions.write, kind.isNamespaced ? scopeOfName(name) : undefined]];
}

const NEEDS: {
  readonly [Type in ClientRequest['type']]: (
    request: Extract<ClientRequest, { type: Type }>,
  ) => readonly Need[];
} = {
  applyService: onService,
  deleteService: onService,
  scaleService: onService,
  wakeService: onService,
  rollbackService: onService,
  restartService: onService,
  promoteService: onService,
  migrateInstance: ({ instance }) => [['services.write', scopeOfInstance(instance)]],
  beginVolumeDeletion: onVolume,
  deleteVolume: onVolume,
  acceptVolumeLoss: onVolume,
  applyResource: onResource,
  deleteResource: onResource,
  applyTopologies: ({ items }) => items.flatMap(onTopology),
  promoteTopology: onTopology,
  revertTopology: onTopology,
  dissolveTopology: onTopology,
  orphanTopology: onTopology,
  submitRuns: ({ runs }) => runs.map(({ id }) => ['tasks.write', scopeOfRun(id)]),
  cancelRun: ({ id }) => [['tasks.write', scopeOfRun(id)]],
  setObjects: ({ objects }) => objects.map(({ key }) => ['objects.write', scopeOfObject(key)]),
  deleteObjects: ({ pattern }) => [['objects.write', scopeOfObject(pattern)]],
  cordonChild: onNodes,
  drainChild: onNodes,
  labelNode: onNodes,
  removeChild: onNodes,
  createToken: onToken,
  revokeToken: onToken,
  setReplicaRole: onSystem,
  // No route for users sends the following.
  moveReplica: onSystem,
  registerChild: onSystem,
  registerReplica: onSystem,
  foundCluster: onSystem,
  reportFormationProblem: onSystem,
  recordAction: onSystem,
};
