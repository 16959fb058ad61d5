/** Connects HTTP requests to the `RequestRouter`, which decides which replica handles them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { RequestRouter } from '../../drivers/replica/request-router.ts';
import { type LeaderForwarding, refuse } from '../replica/leader-forwarding.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import type { SoleNode } from './dial-child.ts';

/** Each replica serves these paths itself, with or without a leader. */
const LOCAL_PATHS = new Set([
  '/v1/health',
  '/v1/ca',
  '/v1/children/telemetry',
  '/v1/login',
  '/v1/renew',
  '/v1/replicas',
  '/v1/replicas/renew',
  '/v1/replicas/secrets',
  '/v1/replicas/upgrade',
  '/openapi.json',
]);
/**
 * Artifact files are also served locally. Children and other replicas fetch them with their
 * certificates.
 */
const BLOB_PATH = /^\/v1\/(?:children|replicas)\/blobs(?:\/|$)/;
/** With on-demand leadership, the replica to which the node is connected serves these paths. */
const USAGE_PATH = /^\/v1\/(?:nodes\/([^/]+)\/usage|readings\/nodes\/([^/]+))$/;
/** A replica can carry these out for its own node, even without a session. */
const OWN_NODE_PATH = /^\/v1\/(?:debug|reboots)\//;
/** With on-demand leadership, it also reaches the nodes and sites that are connected to it. */
const CHILD_PATH = /^\/v1\/(?:clusters\/[^/]+\/api\/)*(?:blobs|reboots|upgrades)\//;

export interface HttpRoutingComponents {
  readonly router: RequestRouter;
  readonly core: Pick<Orchestrator, 'isInformed' | 'isServing' | 'leads'>;
  readonly soleNode: SoleNode;
  readonly group: Pick<ReplicatedGroup, 'leader' | 'dialUrl'>;
  readonly forwarding: LeaderForwarding;
  readonly handler: (request: IncomingMessage, response: ServerResponse) => void;
  /** Whether this replica knows the sender as a user, a child or another replica. */
  readonly isKnown: (request: IncomingMessage) => boolean;
  /** Whether the request came over a connection that this replica has dialled to its parent. */
  readonly isParent: (request: IncomingMessage) => boolean;
  /** Called for an unexpected exception, which indicates a bug. Only the affected request fails. */
  readonly onDefect: (error: unknown, where: string) => void;
}

export class HttpRouting {
  readonly #components: HttpRoutingComponents;
  /** Identifies the current leader: either this replica or the URL of another one. */
  #leader = '';

  constructor(components: HttpRoutingComponents) {
    this.#components = components;
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    this.#route(request, response).catch((error: unknown) => {
      this.#components.onDefect(error, `routing a ${request.method} request`);
      if (response.headersSent) response.destroy();
      else refuse(response, 'internal', null);
    });
  }

  /** Must be called when the leader, the members or the connections have changed. */
  groupChanged(): void {
    const { core, group, forwarding, router } = this.#components;
    router.groupChanged();
    const leader = core.leads ? 'self' : group.leader ? group.dialUrl(group.leader) : '';
    if (leader !== this.#leader) forwarding.abortRequests();
    this.#leader = leader;
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { forwarding, group, handler, isKnown, isParent, router } = this.#components;
    const [path = '', query = ''] = (request.url ?? '').split('?', 2);
    if (LOCAL_PATHS.has(path) || BLOB_PATH.test(path)) return handler(request, response);
    const usage = USAGE_PATH.exec(path);
    await router.route({
      isRead: isRead(request.method, query),
      isQuery: request.method === 'GET',
      needsNoLog: this.#needsNoLog(path),
      usageOf: usage?.[1] ?? usage?.[2] ?? null,
      isFromParent: isParent(request),
      isSenderKnown: () => isKnown(request),
      isAborted: () => response.destroyed,
      serve: () => handler(request, response),
      forward: (to) => forwarding.forward(request, response, to, group.dialUrl(to)),
      refuse: (code) => refuse(response, code, null),
    });
  }

  /**
   * Until a replica has known a leader since its start, it may lack the last entries of its own
   * log, such as the revocation of a token. It then only reports how a reboot has ended.
   */
  #needsNoLog(path: string): boolean {
    const { core, soleNode } = this.#components;
    if (!core.isInformed && !path.startsWith('/v1/reboots/')) return false;
    return core.isServing ? CHILD_PATH.test(path) : soleNode() !== null && OWN_NODE_PATH.test(path);
  }
}

/** Whether the request is served from the state, without a log entry. */
function isRead(method: string | undefined, query: string): boolean {
  return (
    method === 'GET' || method === 'HEAD' || new URLSearchParams(query).get('dryRun') === 'true'
  );
}
