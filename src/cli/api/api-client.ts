/**
 * The API of an orchestrator, with a method for each of the kernel's routes. All reject with a
 * CodedError. Features build their own clients on the same `transport`.
 */

import type * as z from 'zod/mini';
import {
  type ApplyOutcome,
  type ApplyResponse,
  applyResponseSchema,
  chainVerdictSchema,
  clusterListSchema,
  decisionListSchema,
  decisionRecordSchema,
  eventListSchema,
  instanceListSchema,
  type NodeList,
  nodeConnectionsSchema,
  nodeListSchema,
  outcomeSchema,
  page,
  serviceListSchema,
  tokenListSchema,
  versionListSchema,
  volumeListSchema,
} from '../../api/schemas.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Resource, ResourceKind } from '../../core/kinds/kind.ts';
import { encodeResource } from '../../core/kinds/registry.ts';
import { CodedError, withoutTitle } from '../../core/model/errors.ts';
import type { LabelChanges } from '../../core/model/labels.ts';
import type { ConnectionView } from '../../core/model/messages/connections.ts';
import type { LinkSettings } from '../../core/model/messages/link-settings.ts';
import type { ChildKind } from '../../core/model/messages/membership.ts';
import { type NodeUsageView, nodeUsageViewSchema } from '../../core/model/messages/node-use.ts';
import {
  type ServiceUsersView,
  serviceUsersViewSchema,
} from '../../core/model/spec/self-organising.ts';
import type { TokenRole } from '../../core/model/token.ts';
import { createdTokenSchema } from '../../core/model/token-schemas.ts';
import type { ChainVerdict, DecisionRecord } from '../../core/model/views/decisions.ts';
import { type LogOptions, logsPath } from '../../core/model/views/log-options.ts';
import {
  type RebalancePlan,
  type RebalanceRequest,
  rebalancePlanSchema,
} from '../../core/model/views/rebalance.ts';
import {
  type GroupView,
  groupViewSchema,
  type ReplicaRole,
} from '../../core/model/views/replicas.ts';
import {
  type RevocationResponse,
  revocationResponseSchema,
} from '../../core/model/views/revocation.ts';
import {
  type ChildView,
  type ChosenInstance,
  childViewSchema,
  chosenInstanceSchema,
  type EventView,
  type InstanceView,
  instanceViewSchema,
  type ResourceView,
  type ServiceView,
  type StatusView,
  serviceViewSchema,
  statusViewSchema,
  type TokenView,
  type VersionView,
  type VolumeView,
} from '../../core/model/views/views.ts';
import { HintedError } from '../hinted-error.ts';
import type { ApplyOptions } from '../manifest/apply-all.ts';
import { accept } from './accept.ts';
import { joinNodePages, joinPages, type ListPage, type NamedItem, readPages } from './pages.ts';
import { readServerSentEvents } from './sse.ts';
import type { ApiTransport, StreamOptions } from './transport.ts';
import { readChange, type WatchMessage } from './watch-messages.ts';

/** Shorter than the time for which the transport repeats a request without a response. */
const SLOW_RESPONSE_MS = 9_000;
/** A call to a node that takes long can time out at any moment, once at each level. */
const QUICK_FAILURES = 3;

export interface TokenRequest {
  readonly role: TokenRole;
  readonly name?: string | undefined;
  readonly user?: string | undefined;
  readonly ttl?: string | undefined;
  readonly uses?: number | undefined;
}

export class ApiClient {
  readonly transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.transport = transport;
  }

  close(): Promise<void> {
    return this.transport.close();
  }

  status(): Promise<StatusView> {
    return this.#get(statusViewSchema, '/v1/status');
  }

  async resources(kind: ResourceKind, isBrief = false): Promise<readonly ResourceView[]> {
    const query = isBrief && kind.briefView ? '?brief=true' : '';
    return this.#list(page(kind.viewSchema), `/v1/${kind.path ?? kind.plural}${query}`);
  }

  resource(kind: ResourceKind, name: string): Promise<ResourceView> {
    return this.#get(
      kind.viewSchema,
      `/v1/${kind.path ?? kind.plural}/${encodeURIComponent(name)}`,
    );
  }

  deleteResource(kind: ResourceKind, name: string): Promise<ApplyOutcome> {
    const path = `/v1/${kind.path ?? kind.plural}/${encodeURIComponent(name)}`;
    return this.#write(outcomeSchema, 'DELETE', path);
  }

  /** A new client for the cluster at this path below the client's own. The caller closes it. */
  below(path: readonly string[]): ApiClient {
    return new ApiClient(this.transport.toCluster([...this.transport.cluster, ...path]));
  }

  async services(): Promise<readonly ServiceView[]> {
    return this.#list(serviceListSchema, '/v1/services');
  }

  service(name: string): Promise<ServiceView> {
    return this.#get(serviceViewSchema, servicePath(name));
  }

  /**
   * Returns one result per resource, in order. A refused resource does not keep the others from
   * being applied.
   */
  async apply(resources: readonly Resource[], options: ApplyOptions) {
    return (await this.applyFile(resources, options)).items;
  }

  async applyFile(
    resources: readonly Resource[],
    { basis, dryRun }: ApplyOptions,
  ): Promise<ApplyResponse> {
    const query = dryRun
      ? '?dryRun=true'
      : basis !== undefined
        ? `?basis=${encodeURIComponent(basis)}`
        : '';
    const path = `/v1/apply${query}`;
    const body = { resources: resources.map(encodeResource) };
    // The orchestrator may have to wait for a registry.
    const waitMs = /"(?:image|source)":/.test(JSON.stringify(body)) ? limits.imageResolveMs : 0;
    return accept(applyResponseSchema, await this.transport.json('POST', path, { body, waitMs }));
  }

  deleteService(name: string): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'DELETE', servicePath(name));
  }

  scale(name: string, replicas: number): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${servicePath(name)}/scale`, {
      replicas,
    });
  }

  async versions(service: string): Promise<readonly VersionView[]> {
    return (await this.#get(versionListSchema, `${servicePath(service)}/versions`)).items;
  }

  usersOf(service: string): Promise<ServiceUsersView> {
    return this.#get(serviceUsersViewSchema, `${servicePath(service)}/users`);
  }

  /** The instance that DNS gives to a user with this address. */
  resolve(service: string, address: string): Promise<ChosenInstance> {
    const query = new URLSearchParams({ for: address });
    return this.#get(chosenInstanceSchema, `${servicePath(service)}/resolve?${query}`);
  }

  /** Rolls a service back to version `to` or, by default, to the last version that worked. */
  rollback(service: string, to?: number | string): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${servicePath(service)}/rollback`, { to });
  }

  restart(service: string): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${servicePath(service)}/restart`);
  }

  stop(service: string): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${servicePath(service)}/stop`);
  }

  start(service: string): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${servicePath(service)}/start`);
  }

  async instances(service?: string): Promise<readonly InstanceView[]> {
    const query = service === undefined ? '' : `?service=${encodeURIComponent(service)}`;
    return this.#list(instanceListSchema, `/v1/instances${query}`);
  }

  instance(id: string): Promise<InstanceView> {
    return this.#get(instanceViewSchema, `/v1/instances/${encodeURIComponent(id)}`);
  }

  migrate(
    id: string,
    target: { readonly cluster?: string; readonly node?: string; readonly live?: boolean },
  ): Promise<ApplyOutcome> {
    return this.#write(
      outcomeSchema,
      'POST',
      `/v1/instances/${encodeURIComponent(id)}/migrate`,
      target,
    );
  }

  rebalance(
    request: RebalanceRequest,
    options: { readonly dryRun: boolean },
  ): Promise<RebalancePlan> {
    const path = options.dryRun ? '/v1/rebalance?dryRun=true' : '/v1/rebalance';
    return this.#write(rebalancePlanSchema, 'POST', path, request);
  }

  /** The instance's raw output. */
  logs(id: string, options: LogOptions & StreamOptions): AsyncGenerator<Uint8Array> {
    return this.transport.stream(logsPath(id, options), 'text/plain', options);
  }

  /** All nodes, including those in the clusters that respond. */
  async nodes(): Promise<NodeList> {
    const get = (path: string) => this.#get(nodeListSchema, path);
    return joinNodePages(await readPages('/v1/nodes?recursive=true', get));
  }

  async clusters(): Promise<readonly ChildView[]> {
    return this.#list(clusterListSchema, '/v1/clusters');
  }

  child(kind: ChildKind, name: string): Promise<ChildView> {
    return this.#get(childViewSchema, childPath(kind, name));
  }

  usageOf(node: string): Promise<NodeUsageView> {
    return this.#get(nodeUsageViewSchema, `${childPath('node', node)}/usage`);
  }

  /** How the instances of the node reach the services that they use. */
  async connectionsOf(node: string): Promise<readonly ConnectionView[]> {
    const path = `${childPath('node', node)}/connections`;
    return (await this.#get(nodeConnectionsSchema, path)).connections;
  }

  cordon(kind: ChildKind, name: string, cordoned: boolean): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${childPath(kind, name)}/cordon`, { cordoned });
  }

  setReportInterval(kind: ChildKind, name: string, interval: number | null): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${childPath(kind, name)}/report-interval`, {
      interval,
    });
  }

  setNodeLink(name: string, settings: LinkSettings): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${childPath('node', name)}/link`, settings);
  }

  async hasChild(kind: ChildKind, name: string): Promise<boolean> {
    try {
      await this.child(kind, name);
      return true;
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'not_found') throw error;
      return false;
    }
  }

  drain(
    kind: ChildKind,
    name: string,
    draining: boolean,
    force = false,
    moveVolumes = false,
  ): Promise<ApplyOutcome> {
    const body = { draining, ...(force && { force }), ...(moveVolumes && { moveVolumes }) };
    return this.#write(outcomeSchema, 'POST', `${childPath(kind, name)}/drain`, body);
  }

  label(
    kind: ChildKind,
    name: string,
    labels: LabelChanges,
    confirm?: readonly string[],
  ): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `${childPath(kind, name)}/labels`, {
      labels,
      confirm,
    });
  }

  removeChild(kind: ChildKind, name: string, acceptsLoss = false): Promise<ApplyOutcome> {
    const query = acceptsLoss ? '?acceptLoss=true' : '';
    return this.#write(outcomeSchema, 'DELETE', `${childPath(kind, name)}${query}`);
  }

  async volumes(): Promise<readonly VolumeView[]> {
    return (await this.#get(volumeListSchema, '/v1/volumes')).items;
  }

  acceptVolumeLoss(name: string, child?: string): Promise<ApplyOutcome> {
    const path = `/v1/volumes/${encodeURIComponent(name)}/accept-loss`;
    return this.#write(outcomeSchema, 'POST', path, { child });
  }

  adoptVolume(
    name: string,
    body: { from: string; child?: string | undefined },
  ): Promise<ApplyOutcome> {
    return this.#write(
      outcomeSchema,
      'POST',
      `/v1/volumes/${encodeURIComponent(name)}/adopt`,
      body,
    );
  }

  /** Waits for the outcome as long as the orchestrator responds and reaches the node. */
  async deleteVolume(name: string, child?: string): Promise<ApplyOutcome> {
    const path = `/v1/volumes/${encodeURIComponent(name)}`;
    const headers = { 'idempotency-key': crypto.randomUUID() };
    for (let failures = 0; ;) {
      const sentMs = performance.now();
      try {
        const response =
          child === undefined
            ? this.transport.json('DELETE', path, { headers })
            : this.transport.json('POST', `${path}/delete-copy`, { headers, body: { child } });
        return accept(outcomeSchema, await response);
      } catch (error) {
        if (!(error instanceof CodedError) || error.code !== 'unreachable') throw error;
        // The same request joins the deletion that is under way, or returns its stored outcome.
        failures = performance.now() - sentMs > SLOW_RESPONSE_MS ? 0 : failures + 1;
        if (failures <= QUICK_FAILURES && (await this.volumes().catch(() => null))) continue;
        const hint = `A deletion that has begun finishes by itself; ${this.transport.program} events shows when.`;
        throw new HintedError(error.code, withoutTitle(error.code, error.message), [], hint);
      }
    }
  }

  /** The replicas as seen by the replica that responds. Works with or without a leader. */
  group(): Promise<GroupView> {
    return this.#get(groupViewSchema, '/v1/replicas');
  }

  setReplicaRole(name: string, role: ReplicaRole): Promise<ApplyOutcome> {
    return this.#write(outcomeSchema, 'POST', `/v1/replicas/${encodeURIComponent(name)}/role`, {
      role,
    });
  }

  async tokens(): Promise<readonly TokenView[]> {
    return (await this.#get(tokenListSchema, '/v1/tokens')).items;
  }

  createToken(token: TokenRequest): Promise<z.output<typeof createdTokenSchema>> {
    return this.#write(createdTokenSchema, 'POST', '/v1/tokens', token);
  }

  revokeToken(id: string): Promise<RevocationResponse> {
    return this.revoke('token', id);
  }

  revoke(
    kind: 'token' | 'user',
    name: string,
    query: Record<string, string> = {},
    isDryRun = false,
  ): Promise<RevocationResponse> {
    const text = new URLSearchParams(query).toString();
    const path = `/v1/${kind}s/${encodeURIComponent(name)}`;
    const suffix = text && `?${text}`;
    return isDryRun
      ? this.#get(revocationResponseSchema, `${path}/revocation${suffix}`)
      : this.#write(revocationResponseSchema, 'DELETE', path + suffix);
  }

  /** Events after this sequence number that the orchestrator still remembers, oldest first. */
  async events(after = 0): Promise<readonly EventView[]> {
    return (await this.#get(eventListSchema, `/v1/events?after=${after}`)).items;
  }

  /** Placement records, oldest first: the newest ones, or those after the number `after`. */
  async decisions(limit: number, after?: number): Promise<readonly DecisionRecord[]> {
    const query = after === undefined ? '' : `&after=${after}`;
    return (await this.#get(decisionListSchema, `/v1/decisions?limit=${limit}${query}`)).items;
  }

  decision(number: number): Promise<DecisionRecord> {
    return this.#get(decisionRecordSchema, `/v1/decisions/${number}`);
  }

  verifyDecisions(): Promise<ChainVerdict> {
    return this.#get(chainVerdictSchema, '/v1/decisions/verify');
  }

  /** Yields everything that exists of these kinds, then `synced`, then each change. */
  async *watch(
    kinds: readonly string[],
    options: StreamOptions = {},
  ): AsyncGenerator<WatchMessage> {
    const stream = this.transport.stream(
      `/v1/watch?kind=${kinds.join(',')}`,
      'text/event-stream',
      options,
    );
    for await (const { event, data } of readServerSentEvents(stream)) {
      if (event === 'synced') yield { kind: 'synced' };
      else if (event === 'put' || event === 'delete') yield readChange(data);
    }
  }

  async #list<Item extends NamedItem>(
    schema: z.core.$ZodType<{ items: Item[] } & ListPage>,
    path: string,
  ): Promise<Item[]> {
    return joinPages(await readPages(path, (paged) => this.#get(schema, paged)));
  }

  async #get<S extends z.core.$ZodType>(schema: S, path: string): Promise<z.output<S>> {
    return accept(schema, await this.transport.json('GET', path));
  }

  async #write<S extends z.core.$ZodType>(
    schema: S,
    method: string,
    path: string,
    body?: unknown,
  ): Promise<z.output<S>> {
    return accept(
      schema,
      await this.transport.json(method, path, body === undefined ? {} : { body }),
    );
  }
}

/**
 * Returns the API path of a service. The name is URL-encoded, so that it stays a single path
 * segment even if it contains a slash.
 */
function servicePath(name: string): string {
  return `/v1/services/${encodeURIComponent(name)}`;
}

function childPath(kind: ChildKind, name: string): string {
  return `/v1/${kind}s/${encodeURIComponent(name)}`;
}
