/** Applies the request of a client, by the handler for its type. */

import { ok, refused } from '../base/result.ts';
import { RULES } from '../kinds/rules.ts';
import { applyTopologies, dissolveTopology } from '../kinds/topology/rules.ts';
import type { ClientRequest } from '../model/requests.ts';
import { findQuotaRefusal } from '../quotas/check-request.ts';
import { moveReplica, registerReplica, setReplicaRole } from './apply-replicas.ts';
import type { Changes, RequestAnswer } from './changes.ts';
import {
  cordonChild,
  drainChild,
  labelNode,
  registerChild,
  removeChild,
} from './child-requests.ts';
import {
  foundCluster,
  orphanTopology,
  promoteTopology,
  reportFormationProblem,
  revertTopology,
} from './formation-requests.ts';
import { deleteObjects, setObjects } from './object-requests.ts';
import { findProjectConflict } from './projects.ts';
import { promoteService, restartService, rollbackService } from './release-requests.ts';
import { type RequestHandler, refuseRequest } from './request-handler.ts';
import { findMissingNamespace } from './request-namespaces.ts';
import {
  applyService,
  deleteService,
  migrateInstance,
  scaleService,
  wakeService,
} from './service-requests.ts';
import type { OrchestratorState } from './state.ts';
import { cancelRun, submitRuns } from './task-requests.ts';
import { createToken, revokeToken } from './token-requests.ts';
import { acceptVolumeLoss } from './volume-ids.ts';
import { beginVolumeDeletion, deleteVolume } from './volume-requests.ts';

const HANDLERS: { readonly [T in ClientRequest['type']]: RequestHandler<T> } = {
  applyService,
  deleteService,
  scaleService,
  wakeService,
  rollbackService,
  restartService,
  promoteService,
  migrateInstance,
  applyResource: (state, request, changes, atMs) =>
    RULES.get(request.kind)?.apply(state, request, atMs, changes) ??
    refuseRequest('unknown_kind', request.kind),
  applyTopologies,
  deleteResource: (state, { kind, name }, changes, atMs) =>
    RULES.get(kind)?.delete(state, name, atMs, changes) ?? refuseRequest('unknown_kind', kind),
  cordonChild,
  drainChild,
  labelNode,
  removeChild,
  beginVolumeDeletion,
  deleteVolume,
  acceptVolumeLoss,
  registerChild,
  createToken,
  revokeToken,
  foundCluster,
  reportFormationProblem,
  submitRuns,
  cancelRun,
  setObjects,
  deleteObjects,
  promoteTopology,
  revertTopology,
  dissolveTopology,
  orphanTopology,
  registerReplica,
  setReplicaRole,
  moveReplica,
  recordAction: (_state, { subject }) => ok({ effect: 'created', name: subject }),
};

export function applyRequest(
  state: OrchestratorState,
  request: ClientRequest,
  atMs: number,
  changes: Changes,
): RequestAnswer {
  const missing = findMissingNamespace(state, request);
  if (missing !== undefined) return refuseRequest('namespace_missing', missing);
  const refusal = findProjectConflict(state, request) ?? findQuotaRefusal(state, request);
  if (refusal !== null) return refused(refusal);
  // The table has the handler for exactly this type of request.
  const handle = HANDLERS[request.type] as RequestHandler<ClientRequest['type']>;
  return handle(state, request, changes, atMs);
}
