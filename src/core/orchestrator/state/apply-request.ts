/** Applies the request of a client, by the handler for its type. */

import { deleteObjects, setObjects } from '../../../features/artifacts/core/object-requests.ts';
import {
  applyTopologies,
  dissolveTopology,
} from '../../../features/micro-clouds/core/kinds/topology/rules.ts';
import {
  foundCluster,
  orphanTopology,
  promoteTopology,
  reportFormationProblem,
  revertTopology,
} from '../../../features/micro-clouds/core/orchestrator/formation-requests.ts';
import { cancelRun, submitRuns } from '../../../features/tasks/core/orchestrator/task-requests.ts';
import { findProjectConflict } from '../../../services/reconcile/core/projects.ts';
import {
  applyService,
  deleteService,
  migrateInstance,
  scaleService,
  wakeService,
} from '../../../services/reconcile/core/service-requests.ts';
import {
  promoteService,
  restartService,
  rollbackService,
} from '../../../services/rollouts/core/release-requests.ts';
import { acceptVolumeLoss } from '../../../services/volumes/core/volume-ids.ts';
import {
  beginVolumeDeletion,
  deleteVolume,
} from '../../../services/volumes/core/volume-requests.ts';
import { ok, refused } from '../../base/result.ts';
import { RULES } from '../../kinds/rules.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { findQuotaRefusal } from '../../quotas/check-request.ts';
import { findMissingNamespace } from '../access/request-namespaces.ts';
import { createToken, revokeToken } from '../access/token-requests.ts';
import {
  cordonChild,
  drainChild,
  labelNode,
  registerChild,
  removeChild,
} from '../children/child-requests.ts';
import { moveReplica, registerReplica, setReplicaRole } from './apply-replicas.ts';
import type { Changes, RequestAnswer } from './changes.ts';
import { type RequestHandler, refuseRequest } from './request-handler.ts';
import type { OrchestratorState } from './state.ts';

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
