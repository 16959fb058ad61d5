/**
 * Handles the HTTP requests of users, children and other replicas. They arrive at the TLS port, or
 * over connections that this replica has dialled to its parent.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { call } from '../../adapters/tls/call.ts';
import { certificateFingerprint } from '../../adapters/tls/fingerprint.ts';
import { clientAddressOf, isCertified } from '../../adapters/tls/secure-server.ts';
import { makeToken } from '../../adapters/tls/token-secret.ts';
import { bearerToken } from '../../api/access/authentication.ts';
import { type ApiServer, createApi } from '../../api/api.ts';
import { must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { OidcSettings } from '../../core/model/oidc.ts';
import type { Position } from '../../core/model/spec/service.ts';
import type { PendingAction } from '../../core/model/views/audit.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { closeAll } from '../../drivers/close-all.ts';
import type { OrchestratorBackend } from '../../drivers/orchestrator/orchestrator-backend.ts';
import { RequestRouter } from '../../drivers/replica/request-router.ts';
import type { Logger } from '../../ports/logger.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { readInstanceMetrics } from '../../services/connections/node/instance-metrics.ts';
import type { Relay } from '../../services/connections/node/relay.ts';
import { LeaderForwarding } from '../replica/leader-forwarding.ts';
import type { Subsystem } from '../subsystem.ts';
import { completeOidc } from '../up/oidc-settings.ts';
import { type ApiBackendComponents, createBackend } from './api-backend.ts';
import type { SoleNode } from './dial-child.ts';
import { HttpRouting } from './http-routing.ts';
import {
  createChildJoinService,
  createReplicaJoinService,
  type JoinServicesComponents,
  type JoinServicesInit,
  submitPending,
} from './join-services.ts';
import { Logins } from './logins.ts';
import type { ParentConnection } from './parent-connection.ts';
import type { ReplicaEvents } from './replica-events.ts';

export interface OrchestratorApiComponents extends ApiBackendComponents, JoinServicesComponents {
  readonly logger: Logger;
  readonly core: Orchestrator;
  readonly driver: ApiBackendComponents['driver'];
  readonly identity: JoinServicesComponents['identity'];
  readonly events: ReplicaEvents;
  readonly parent: ParentConnection;
  readonly relay: Relay;
  readonly soleNode: SoleNode;
}

export interface OrchestratorApiInit extends JoinServicesInit {
  readonly software: string;
  readonly startedAtMs: number;
}

export class OrchestratorApi implements Subsystem {
  readonly logins: Logins;
  readonly #components: OrchestratorApiComponents;
  readonly #init: OrchestratorApiInit;
  readonly #oidc: OidcSettings | undefined;
  readonly #backend: OrchestratorBackend;
  readonly #forwarding: LeaderForwarding;
  #api: ApiServer | null = null;
  #router: RequestRouter | null = null;
  #routing: HttpRouting | null = null;

  constructor(components: OrchestratorApiComponents, init: OrchestratorApiInit) {
    const { identity } = components;
    this.#components = components;
    this.#init = init;
    const { oidc } = init.profile;
    this.#oidc = oidc && completeOidc(oidc, identity.firstFingerprint);
    this.logins = new Logins(components, this.#oidc);
    this.#backend = createBackend({ ...components, logins: this.logins }, init);
    this.#forwarding = new LeaderForwarding(init.profile.name, () => identity.replica);
  }

  async start(): Promise<void> {
    const { clock, identity, core, features, group, events, soleNode } = this.#components;
    const onDefect = (error: unknown, where: string) => this.#logDefect(error, where);
    const api = await createApi({
      backend: this.#backend,
      features: features.all.flatMap((feature) => feature.api ?? []),
      clock,
      defect: onDefect,
      mintToken: (idPrefix) => makeToken(certificateFingerprint(identity.caPem), idPrefix),
      endorsements: () => this.#components.parent.endorsements,
      admission: createChildJoinService(this.#components, this.#init),
      replicas: createReplicaJoinService(this.#components, this.#init),
      oidc: this.#oidc,
      serveTunnel: (socket, head) =>
        this.#components.relay.serveParent(socket, head, (request) =>
          features.all.some((feature) => feature.serveParentStream?.(request)),
        ),
      name: () => core.state.name,
      addressOf: clientAddressOf,
      replicaUrls: () => listVoterUrls(core),
      readInstanceMetrics: (id, signal) => readInstanceMetrics(this.#components, id, signal),
      expectWork: (bytes) => group.log.expectWork?.(bytes),
      gate: (request, response) => this.handle(request, response),
    });
    const router = new RequestRouter(
      { clock, core, group, openStreams: () => api.openStreams() },
      this.#init.profile.leadership ?? 'standing',
    );
    const routing = new HttpRouting({
      router,
      core,
      group,
      soleNode,
      onDefect,
      forwarding: this.#forwarding,
      handler: api.handler,
      isKnown: (request) => this.isKnown(request),
      isParent: (request) => api.isTrusted(request),
    });
    events.on('groupChanged', () => routing.groupChanged());
    events.on('peerReported', (replica) => router.peerReported(replica));
    events.on('streamRequested', (id) => void this.#serveParent(api, id));
    this.#backend.deletions.start();
    this.#api = api;
    this.#router = router;
    this.#routing = routing;
  }

  /** May be called once the API has started. */
  handle(request: IncomingMessage, response: ServerResponse): void {
    this.#routing?.handle(request, response);
  }

  /** May be called once the API has started. */
  readonly requestAs: ApiServer['requestAs'] = (user, request) =>
    must(this.#api, 'a started API').requestAs(user, request);

  /** See `ApiServer`. */
  acceptsUpgrade(path: string): boolean {
    return this.#api?.acceptsUpgrade(path) ?? false;
  }

  /** Delegates to the `RequestRouter` method of the same name. */
  async collectReports(): Promise<void> {
    await this.#router?.collectReports();
  }

  /** Delegates to the `RequestRouter` method of the same name. */
  async ensureLeader(): Promise<void> {
    await this.#router?.ensureLeader();
  }

  /** Adds a record from the outbox to the trail, through the leader. Rejects with a CodedError. */
  async commitAction(pending: PendingAction): Promise<void> {
    const { core, driver, group, identity } = this.#components;
    if (!core.leads && !group.leader) await this.ensureLeader();
    if (core.leads) return submitPending(driver, pending);
    if (!group.leader) throw new CodedError('no_quorum');
    const [url, trust] = [group.dialUrl(group.leader), identity.replica];
    await call({ url, method: 'POST', path: '/v1/replicas/audit', trust, body: pending });
  }

  /** Starts the first instance of a service. Rejects with a `CodedError`. */
  async wakeService(name: string, near: Position | null): Promise<void> {
    const outcome = await this.#backend.submit({ type: 'wakeService', name, near });
    if (!outcome.ok)
      throw new CodedError(outcome.error.code, outcome.error.what, outcome.error.details);
  }

  readOutput(id: string, query: LogQuery): Promise<AsyncIterable<Uint8Array>> {
    return this.#backend.instanceLogs(id, query);
  }

  /** Whether the request comes from a user, a child or another replica. */
  isKnown({ headers, socket }: IncomingMessage): boolean {
    const token = bearerToken(headers.authorization);
    return token === undefined ? isCertified(socket) : this.#backend.authenticate(token).ok;
  }

  stop(): Promise<void> {
    return closeAll([
      () => this.#backend.deletions.stop(),
      () => this.#router?.close(),
      () => this.#api?.close(),
      () => this.#forwarding.close(),
    ]);
  }

  async #serveParent(api: ApiServer, stream: string): Promise<void> {
    const { parent, logger } = this.#components;
    try {
      api.serveConnection(await parent.dialBack(stream), { trustedAs: 'parent' });
    } catch (error) {
      logger.warn({ problem: String(error) }, 'no stream to the parent');
    }
  }

  #logDefect(error: unknown, where: string): void {
    const problem = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#components.logger.error({ where, problem }, 'defect');
  }
}

/** The command line fails over to these addresses, and must not hand its token to a learner. */
function listVoterUrls(core: Pick<Orchestrator, 'orchestrators' | 'state'>): readonly string[] {
  const voters = [...core.state.replicas.values()].filter(({ role }) => role === 'voter');
  return core.orchestrators().filter((url) => voters.some((voter) => voter.url === url));
}
