/** Refuses a request that would raise the use of a namespace to more than its quota (QU1). */

import { withContents } from '../../services/reconcile/core/contents.ts';
import { replicasAfter } from '../../services/reconcile/core/service-requests.ts';
import { rollbackTarget, specOf } from '../../services/rollouts/core/versions.ts';
import { limits } from '../base/limits/limits.ts';
import { namespaceOf, namespaceOfId, namespaceOfKey } from '../base/namespaces.ts';
import { addUse, explainScarcity, NO_USE } from '../capacity/quota-use.ts';
import type { QuotaUse } from '../model/quota.ts';
import type { ClientRequest, RequestRefusal } from '../model/requests.ts';
import { isForEachPlace, replicasOf } from '../model/spec/replica-count.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import { changeOf } from '../model/spec/spec-change.ts';
import type { RequestOf } from '../orchestrator/state/request-handler.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import {
  bytesOf,
  countCopies,
  countNodes,
  quotaOf,
  specsThatMayRun,
  useOf,
  useOfService,
  useOfSpecs,
} from './namespace-use.ts';

interface Growth {
  readonly namespace: string;
  /** Called only if the namespace has a quota. */
  readonly amounts: () => QuotaUse;
}

/** Null: the quotas allow the request. */
export function findQuotaRefusal(
  state: OrchestratorState,
  request: ClientRequest,
): RequestRefusal | null {
  if (request.type === 'submitRuns') return findQueueRefusal(state, request);
  for (const { amounts, namespace } of growthsOf(state, request)) {
    const quota = quotaOf(state, namespace);
    const scarcity = quota && explainScarcity(quota, useOf(state, namespace), amounts());
    if (scarcity)
      return { code: 'quota_exceeded', what: `namespace ${namespace}, ${scarcity}`, details: [] };
  }
  return null;
}

function growthsOf(state: OrchestratorState, request: ClientRequest): readonly Growth[] {
  const ofName = (name: string, amounts: Growth['amounts']) => [
    { namespace: namespaceOf(name), amounts },
  ];
  switch (request.type) {
    case 'applyService': {
      const { name, spec } = request;
      return ofName(name, () => {
        const replicas = replicasAfter(state.services.get(name), spec);
        return growthOfService(state, name, replicas, withContents(state, spec, namespaceOf(name)));
      });
    }
    case 'scaleService':
      return ofName(request.name, () => growthOfService(state, request.name, request.replicas));
    case 'rollbackService':
      return ofName(request.name, () => growthOfRollback(state, request));
    case 'applyResource':
      if (request.kind === 'Artifact')
        return ofName(request.name, () => {
          const present = state.resource('Artifact', request.name);
          return { ...NO_USE, disk: bytesOf(request) - (present ? bytesOf(present) : 0) };
        });
      return ['ScalingPolicy', 'Topology'].includes(request.kind)
        ? growthsOfNodes(state, [request])
        : [];
    case 'applyTopologies':
      return growthsOfNodes(
        state,
        request.items.map((item) => ({ ...item, kind: 'Topology' })),
      );
    case 'setObjects':
      return [...new Set(request.objects.map(({ key }) => namespaceOfKey(key)))].map(
        (namespace) => ({
          namespace,
          amounts: () => ({ ...NO_USE, disk: state.objects.growthIn(namespace, request.objects) }),
        }),
      );
    default:
      return [];
  }
}

/** `next`: the new spec. Without it, only the number of instances changes. */
function growthOfService(
  state: OrchestratorState,
  name: string,
  replicas: number,
  next?: ServiceSpec,
): QuotaUse {
  const service = state.services.get(name);
  // A new service for each place needs room for its first instance.
  if (!service) return next ? useOfSpecs([next], replicas, () => 1) : NO_USE;
  const [present, ...earlier] = specsThatMayRun(state, service);
  const isPresentKept = present && (!next || changeOf(present, next) === 'instances');
  const specs = [...(next ? [next] : []), ...(isPresentKept ? [present] : []), ...earlier];
  const after = useOfSpecs(specs, replicas, () => countCopies(state, service));
  return addUse(after, useOfService(state, service), -1);
}

function growthOfRollback(
  state: OrchestratorState,
  { name, to }: RequestOf<'rollbackService'>,
): QuotaUse {
  const service = state.services.get(name);
  const target = service && rollbackTarget(service, to);
  if (!service || !target) return NO_USE;
  const spec = specOf(service, target);
  const hasNumber = !specsThatMayRun(state, service).slice(0, 1).some(isForEachPlace);
  return growthOfService(state, name, hasNumber ? service.replicas : replicasOf(spec), spec);
}

function growthsOfNodes(
  state: OrchestratorState,
  changed: readonly { readonly kind: string; readonly name: string; readonly spec: unknown }[],
): readonly Growth[] {
  return [...new Set(changed.map(({ name }) => namespaceOf(name)))].map((namespace) => ({
    namespace,
    amounts: () => {
      const own = changed.filter(({ name }) => namespaceOf(name) === namespace);
      return { ...NO_USE, nodes: countNodes(state, namespace, own) - countNodes(state, namespace) };
    },
  }));
}

/** Tasks above a quota wait. They must not fill the queue that all namespaces share. */
function findQueueRefusal(
  state: OrchestratorState,
  { runs, works }: RequestOf<'submitRuns'>,
): RequestRefusal | null {
  const added = new Map<string, number>();
  for (const { id, name, work } of runs) {
    const namespace = namespaceOfId(id);
    if (!quotaOf(state, namespace) || state.tasks.runs.has(id)) continue;
    const rules = work === undefined ? state.resource('Task', name)?.spec : works[work]?.rules;
    const { parallel } = (rules ?? {}) as { readonly parallel?: unknown };
    added.set(namespace, (added.get(namespace) ?? 0) + (Number(parallel) || 1));
  }
  for (const [namespace, parts] of added)
    if (state.tasks.waiting.countIn(namespace) + parts > limits.quotaWaitingParts) {
      const what = `${limits.quotaWaitingParts} parts of runs that wait in namespace ${namespace}`;
      return { code: 'limit_reached', what, details: [] };
    }
  return null;
}
