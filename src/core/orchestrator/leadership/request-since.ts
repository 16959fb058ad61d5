/** The protocol version that every replica needs in order to apply a request (ADR 0062). */
import { must } from '../../base/assert.ts';
import { kindNamed } from '../../kinds/registry.ts';
import { FIRST_PROTOCOL_VERSION, sinceOfSpec } from '../../model/protocol-version.ts';
import type { ClientRequest } from '../../model/requests.ts';

type Since<Request> = number | ((request: Request) => number);

/** There is no default: a request that is missing here does not compile. */
const REQUEST_SINCE: {
  readonly [Type in ClientRequest['type']]: Since<Extract<ClientRequest, { type: Type }>>;
} = {
  applyService: ({ spec }) => sinceOfResource('Service', spec),
  applyResource: ({ kind, spec }) => sinceOfResource(kind, spec),
  applyTopologies: ({ items }) =>
    highest(items.map(({ spec }) => sinceOfResource('Topology', spec))),
  deleteResource: ({ kind }) => kindOf(kind).since,
  submitRuns: ({ works }) => highest(works.map(({ program }) => sinceOfSpec(program))),
  deleteService: 1,
  scaleService: 1,
  wakeService: 1,
  rollbackService: 1,
  restartService: 1,
  promoteService: 1,
  migrateInstance: 1,
  cordonChild: 1,
  drainChild: 1,
  labelNode: 1,
  beginVolumeDeletion: 1,
  deleteVolume: 1,
  acceptVolumeLoss: 1,
  removeChild: 1,
  createToken: 1,
  revokeToken: 1,
  registerChild: 1,
  registerReplica: 1,
  promoteTopology: 1,
  revertTopology: 1,
  dissolveTopology: 1,
  orphanTopology: 1,
  foundCluster: 1,
  reportFormationProblem: 1,
  cancelRun: 1,
  setObjects: 1,
  deleteObjects: 1,
  recordAction: 1,
  setReplicaRole: 1,
  // Replicas announce their protocol version with this request, so it must never be held back.
  moveReplica: FIRST_PROTOCOL_VERSION,
};

/** Throws for a kind that is not registered. */
export function sinceOfRequest(request: ClientRequest): number {
  const since = REQUEST_SINCE[request.type] as Since<ClientRequest>;
  return typeof since === 'number' ? since : since(request);
}

function sinceOfResource(name: string, spec: unknown): number {
  const kind = kindOf(name);
  return Math.max(kind.since, kind.sinceOfSpec?.(spec) ?? kind.since);
}

function kindOf(name: string) {
  return must(kindNamed(name), `kind ${name}`);
}

function highest(versions: readonly number[]): number {
  return Math.max(FIRST_PROTOCOL_VERSION, ...versions);
}
