/** What the audit trail says about each type of request. */

import { scopeOfEvent, scopeOfObject } from '../../../core/access/scopes.ts';
import { shortId, shortKey, shortName } from '../../../core/base/namespaces.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { writeSpec } from '../../../core/model/spec/stored-spec.ts';
import type { RequestOf } from '../../../core/orchestrator/state/request-handler.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

export interface AuditedAction {
  /** Undefined: `create` or `change`, as the outcome says. */
  readonly action?: string;
  readonly subject: string;
  /** Called before and after the request is applied. The record has the difference. */
  readonly read?: (state: OrchestratorState) => unknown;
  /** Instead of `read`: what the request says. */
  readonly details?: object;
}

type Describer<T extends ClientRequest['type']> = (
  request: RequestOf<T>,
) => AuditedAction | readonly AuditedAction[];

const onService = (action: string) => (request: { readonly name: string }) => ({
  ...ofService(request),
  action,
});
const on = (kind: string, action: string) => (request: { readonly name: string }) => ({
  action,
  subject: `${kind}/${request.name}`,
});
/** Machines send these by themselves. */
const notAudited = () => [];

const DESCRIBERS: { readonly [T in ClientRequest['type']]: Describer<T> } = {
  applyService: ofService,
  deleteService: on('service', 'delete'),
  scaleService: onService('scale'),
  rollbackService: onService('rollback'),
  restartService: on('service', 'restart'),
  promoteService: on('service', 'promote'),
  migrateInstance: ({ cluster, instance, live, node }) => ({
    action: 'migrate',
    subject: `instance/${instance}`,
    details: { cluster, node, live },
  }),
  applyResource: ({ kind, name }) => ofResource(kind, name),
  applyTopologies: ({ items }) => items.map(({ name }) => ofResource('Topology', name)),
  deleteResource: (request) => on(request.kind.toLowerCase(), 'delete')(request),
  cordonChild: ({ child, cordoned }) => ofChild(child, cordoned ? 'cordon' : 'uncordon'),
  drainChild: ({ child, draining }) => ofChild(child, draining ? 'drain' : 'end-drain'),
  removeChild: ({ child }) => ofChild(child, 'delete'),
  labelNode: ({ node }) => ({
    ...ofChild(node, 'label'),
    read: (state) => ({ labels: { ...state.children.get(node)?.labels } }),
  }),
  acceptVolumeLoss: ({ child, name, owner }) => ({
    action: 'accept-loss',
    subject: `volume/${owner}/${name}`,
    details: child === undefined ? {} : { node: child },
  }),
  beginVolumeDeletion: ({ child, name, owner }) => ({
    action: 'delete',
    subject: `volume/${owner}/${name}`,
    details: { node: child },
  }),
  createToken: ({ expiresAtMs, id, role, user, uses }) => ({
    action: 'create',
    subject: `token/${id}`,
    details: { role, ...(user !== undefined && { user }), uses, expiresAtMs },
  }),
  revokeToken: ({ id }) => ({ action: 'revoke', subject: `token/${id}` }),
  registerChild: ({ kind, name }) => ({ ...ofChild(name, 'join'), details: { kind } }),
  registerReplica: ({ name, role }) => ({ ...on('replica', 'join')({ name }), details: { role } }),
  setReplicaRole: ({ name, role }) => ({ subject: `replica/${name}`, details: { role } }),
  promoteTopology: on('topology', 'promote'),
  revertTopology: on('topology', 'revert'),
  orphanTopology: on('topology', 'orphan'),
  dissolveTopology: ({ isForced: force, name, stopsWork: stop }) => ({
    ...on('topology', 'delete')({ name }),
    details: { force, stop },
  }),
  submitRuns: ({ runs }) => ({
    action: 'run',
    subject: `run/${runs[0]?.id}`,
    details: { task: runs[0]?.name, runs: runs.length > 1 ? runs.length : undefined },
  }),
  cancelRun: ({ id }) => ({ action: 'cancel', subject: `run/${id}` }),
  setObjects: ({ objects }) => ({
    subject: `object/${objects[0]?.key}`,
    details: objects.length > 1 ? { objects: objects.length } : { bytes: objects[0]?.bytes },
  }),
  deleteObjects: ({ pattern }) => ({ action: 'delete', subject: `object/${pattern}` }),
  recordAction: ({ action, details, subject }) => ({ action, subject, details }),
  // `beginVolumeDeletion` has made the record.
  deleteVolume: notAudited,
  wakeService: notAudited,
  foundCluster: notAudited,
  reportFormationProblem: notAudited,
  moveReplica: notAudited,
};

export function actionsOf(request: ClientRequest): readonly AuditedAction[] {
  // The table has the function for exactly this type of request.
  const describe = DESCRIBERS[request.type] as Describer<ClientRequest['type']>;
  return [describe(request)].flat();
}

/** Undefined: it belongs to the whole orchestrator. */
export function namespaceOfSubject(subject: string): string | undefined {
  const key = /^object\/(.*)/s.exec(subject)?.[1];
  return (key === undefined ? scopeOfEvent({ subject }) : scopeOfObject(key))?.namespace;
}

/** As users in its namespace write it. */
export function relativeSubject(subject: string): string {
  const [kind = '', ...rest] = subject.split('/');
  const shorten = SHORT_NAMES.get(kind) ?? shortName;
  return `${kind}/${shorten(rest.join('/'))}`;
}

const SHORT_NAMES = new Map([
  ['object', shortKey],
  ['instance', shortId],
  ['run', shortId],
]);

function ofService({ name }: { readonly name: string }): AuditedAction {
  const read = ({ services }: OrchestratorState) => {
    const service = services.get(name);
    const spec = service?.declared ?? service?.specs.get(service.generation);
    if (!service || !spec) return undefined;
    const replicas = typeof spec.replicas === 'string' ? spec.replicas : service.replicas;
    return { labels: service.labels, spec: { ...(writeSpec(spec) as object), replicas } };
  };
  return { subject: `service/${name}`, read };
}

function ofResource(kind: string, name: string): AuditedAction {
  const read = (state: OrchestratorState) => {
    const { labels, spec } = state.resource(kind, name) ?? {};
    if (kind !== 'Secret' || spec === undefined) return { labels, spec };
    // The digests tell which values have changed. The sealed text changes each time.
    const { digests, nodes } = spec as SealedSecretSpec;
    return { labels, spec: { nodes, data: digests } };
  };
  return { subject: `${kind.toLowerCase()}/${name}`, read };
}

/** A cluster is a `node` here too, because the kind of a removed child is unknown. */
function ofChild(name: string, action: string): AuditedAction {
  return { action, subject: `node/${name}` };
}
