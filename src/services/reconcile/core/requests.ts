/** The requests that create, change and delete services. */

import { scopeOfInstance, scopeOfName } from '../../../core/access/scopes.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { addUse, NO_USE } from '../../../core/capacity/quota-use.ts';
import type { QuotaUse } from '../../../core/model/quota.ts';
import type {
  ClientRequest,
  RequestRefusal,
  ServiceRequest,
} from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { changeOf } from '../../../core/model/spec/spec-change.ts';
import { writeSpec } from '../../../core/model/spec/stored-spec.ts';
import type {
  AuditedAction,
  RequestDefinitions,
  RequiredPermission,
} from '../../../core/orchestrator/requests/definition.ts';
import { auditAs, notAudited } from '../../../core/orchestrator/requests/definition.ts';
import { sinceOfResource } from '../../../core/orchestrator/requests/resources.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { checkGrowth } from '../../../core/quotas/check-growth.ts';
import {
  countCopies,
  specsThatMayRun,
  useOfService,
  useOfSpecs,
} from '../../../core/quotas/namespace-use.ts';
import { refuseIfOverBudget, StorageBudget } from '../../../core/quotas/storage-budget.ts';
import type { ServiceReturn } from '../../../releases/core/rollbacks.ts';
import { findServiceReturns, rollbackService } from '../../../releases/core/rollbacks.ts';
import { refusePriority } from '../../preemption/core/admission.ts';
import { restartService } from '../../rollouts/core/release-requests.ts';
import { startService, stopService } from '../../rollouts/core/stop-requests.ts';
import { replicasAfterRollback } from '../../rollouts/core/versions.ts';
import { refuseGrowth, sizeOfSpec } from '../../scheduling/core/assignment-sizes.ts';
import { withoutPatches } from '../../values/core/site-patches.ts';
import { refuseEndOfPins } from '../../waves/core/pin-admission.ts';
import { withContents } from './contents.ts';
import {
  applyService,
  deleteService,
  migrateInstance,
  refuseOversized,
  replicasAfter,
  scaleService,
  wakeService,
} from './service-requests.ts';
import { findOwnService } from './services.ts';

const needs = ({ name }: { readonly name: string }): RequiredPermission[] => [
  ['services.write', scopeOfName(name)],
];

export const SERVICE_REQUESTS = {
  applyService: {
    since: ({ spec }) => sinceOfResource('Service', spec),
    needs,
    audit: ofService,
    refuse: (state, request) =>
      refusePriority(state, request.name, request.spec) ??
      refuseEndOfPins(state, request.name, request.spec.replicas) ??
      refuseOversized(state, [request], new StorageBudget(state, request.name)),
    quota: (state, request) =>
      checkGrowth(state, namespaceOf(request.name), () => growthOfApply(state, request)),
    createsIn: ({ name }) => [namespaceOf(name)],
    withSpecs: (request, convert) => ({ ...request, spec: convert(request.spec) }),
    apply: applyService,
  },
  deleteService: {
    since: 1,
    needs,
    audit: auditAs('service', 'delete'),
    quota: null,
    createsIn: null,
    apply: deleteService,
  },
  scaleService: {
    since: 1,
    needs,
    audit: (request) => ({ ...ofService(request), action: 'scale' }),
    refuse: (state, { name, replicas }) => refuseEndOfPins(state, name, replicas),
    quota: (state, { name, replicas }) =>
      checkGrowth(state, namespaceOf(name), () => growthOfService(state, name, replicas)),
    createsIn: null,
    apply: scaleService,
  },
  wakeService: {
    since: 1,
    needs,
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: wakeService,
  },
  rollbackService: {
    since: 1,
    needs,
    audit: (request) => ({ ...ofService(request), action: 'rollback' }),
    // A site keeps the priority and the count that its parent has admitted (`returnTo`).
    refuse(state, { name, to }) {
      const own = findOwnService(state, name) && findServiceReturns(state, `service/${name}`, to);
      return own?.[0] ? refuseReturn(state, own[0]) : null;
    },
    quota: null,
    createsIn: null,
    apply: rollbackService,
  },
  restartService: {
    since: 1,
    needs,
    audit: auditAs('service', 'restart'),
    refuse: refuseIfOverBudget,
    quota: null,
    createsIn: null,
    apply: restartService,
  },
  stopService: {
    since: 1,
    needs,
    audit: auditAs('service', 'stop'),
    quota: null,
    createsIn: null,
    apply: stopService,
  },
  // A stopped service keeps its share of the quota, so a start needs none.
  startService: {
    since: 1,
    needs,
    audit: auditAs('service', 'start'),
    quota: null,
    createsIn: null,
    apply: startService,
  },
  migrateInstance: {
    since: 1,
    needs: ({ instance }) => [['services.write', scopeOfInstance(instance)]],
    audit: ({ cluster, instance, live, node }) => ({
      action: 'migrate',
      subject: `instance/${instance}`,
      details: { cluster, node, live },
    }),
    quota: null,
    createsIn: null,
    apply: migrateInstance,
  },
} satisfies Partial<RequestDefinitions<ClientRequest>>;

function ofService({ name }: { readonly name: string }): AuditedAction {
  const read = (state: OrchestratorState) => {
    const service = findOwnService(state, name);
    const spec = service?.declared ?? service?.specs.get(service.generation);
    if (!service || !spec) return undefined;
    const replicas = typeof spec.replicas === 'string' ? spec.replicas : service.replicas;
    const stored = writeSpec(withoutPatches(spec)) as object;
    return { labels: service.labels, spec: { ...stored, replicas } };
  };
  return { subject: `service/${name}`, read };
}

/**
 * Returns how much additional quota a change to the service needs. `next` is the new spec, and is
 * omitted if only the instance count changes.
 */
function growthOfService(
  state: OrchestratorState,
  name: string,
  replicas: number,
  next?: ServiceSpec,
): QuotaUse {
  const service = findOwnService(state, name);
  // A new service with one instance per place needs quota for its first instance.
  if (!service) return next ? useOfSpecs([next], replicas, () => 1) : NO_USE;
  const [present, ...earlier] = specsThatMayRun(state, service);
  const isPresentKept = present && (!next || changeOf(present, next) === 'instances');
  const specs = [...(next ? [next] : []), ...(isPresentKept ? [present] : []), ...earlier];
  const after = useOfSpecs(specs, replicas, () => countCopies(state, service));
  return addUse(after, useOfService(state, service), -1);
}

/** Returns how much additional quota applying the service needs. */
export function growthOfApply(state: OrchestratorState, { name, spec }: ServiceRequest): QuotaUse {
  const replicas = replicasAfter(findOwnService(state, name), spec);
  return growthOfService(state, name, replicas, withContents(state, spec, namespaceOf(name)));
}

/** Checks the spec that a rollback or a pin would start, including its quota. */
export function refuseReturn(
  state: OrchestratorState,
  { name, spec }: ServiceReturn,
): RequestRefusal | null {
  const service = findOwnService(state, name);
  if (!service) return null;
  const replicas = replicasAfterRollback(service, spec);
  return (
    refusePriority(state, name, spec) ??
    refuseEndOfPins(state, name, spec.replicas) ??
    refuseGrowth(state, new Map([[service, sizeOfSpec(spec)]])) ??
    refuseIfOverBudget(state, { name }) ??
    checkGrowth(state, namespaceOf(name), () => growthOfService(state, name, replicas, spec))
  );
}
