/** Responds to requests that need no log entry, mostly because they cannot succeed. */

import { limits } from '../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';
import type { MemberRequest } from '../../core/model/application-requests.ts';
import type {
  ClientRequest,
  RequestOutcome,
  RequestRefusal,
  ServiceRequest,
} from '../../core/model/requests.ts';
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { ChildView } from '../../core/model/views/views.ts';
import { refuseDataLoss } from '../../core/orchestrator/children/consent.ts';
import { definitionOf, findRefusal } from '../../core/orchestrator/requests/requests.ts';
import { claimOn } from '../../core/orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { stateOf } from '../../core/orchestrator/views/views.ts';
import type { Clock } from '../../ports/clock.ts';
import { refuseHeldPorts } from '../../services/applications/core/held-ports.ts';
import { partsOf } from '../../services/applications/core/member-requests.ts';
import { totalNeedOf } from '../../services/applications/core/total-need.ts';
import {
  certificateProblems,
  lostHostProblems,
  secretProblems,
} from '../../services/connections/node/certificate-check.ts';
import { secretNamed } from '../../services/reconcile/core/contents.ts';
import { type ResourceLister, resourcesWith } from '../../services/values/core/resolver.ts';
import type { OrchestratorDriver } from './orchestrator-driver.ts';

/** What a feature checks on the leader before a request goes to the log. */
export interface RequestHooks {
  /**
   * Refuses a request for reasons that depend on more than the replicated state. Also called for
   * dry runs.
   */
  refuseRequest?(request: ClientRequest): RequestRefusal | null;
  /** Does the I/O that must precede the log entry. Resolves to the request to propose. */
  prepareRequest?(
    request: ClientRequest,
    context?: PreparationContext,
  ): Promise<Result<ClientRequest, RequestRefusal>>;
  /** The conversions that are due in a copy of the state, by project. Null if one has failed. */
  findConversions?(state: OrchestratorState): Promise<ReadonlyMap<string, DueConversion | null>>;
}

/** Brings a per-site project up to date with the labels and values of its sites. */
export interface DueConversion {
  readonly request: ClientRequest;
  readonly warning?: string | undefined;
}

export interface PreparationContext {
  /** The state that the request will meet, which includes the earlier parts of its change. */
  readonly state: OrchestratorState;
  /** Nothing may be stored. */
  readonly isDryRun: boolean;
  /** All parts of the request's change. */
  readonly parts?: readonly ClientRequest[] | undefined;
}

export interface RequestCheckerComponents {
  readonly driver: Pick<OrchestratorDriver, 'core'>;
  readonly clock: Pick<Clock, 'elapsedMs' | 'nowMs'>;
  readonly children: () => readonly ChildView[];
  readonly hooks: readonly RequestHooks[];
  /** Whether the rest of the disk reserve must be kept for deletions (ADR 0039). */
  readonly isReserveLow: () => boolean;
  /** Returns the cipher for secrets, or null while this replica does not hold the voters' key. */
  readonly cipher: () => SecretCipher | null;
}

type RemoveRequest = Extract<ClientRequest, { type: 'removeChild' }>;
type MigrateRequest = Extract<ClientRequest, { type: 'migrateInstance' }>;

export class RequestChecker {
  readonly #components: RequestCheckerComponents;
  /** The node in this process, or null if the process runs no workloads. */
  readonly #localNode: string | null;
  readonly #starts: TokenBucket;

  constructor(components: RequestCheckerComponents, localNode: string | null) {
    this.#components = components;
    this.#localNode = localNode;
    this.#starts = new TokenBucket({
      burst: limits.dnsStarts,
      oneEachMs: limits.dnsStartMs,
      nowMs: components.clock.elapsedMs(),
    });
  }

  /** Returns the response to a request that needs no log entry, or else null. */
  precheck(request: ClientRequest): Result<RequestOutcome, RequestRefusal> | null {
    // While the disk reserve is low, refuse requests that create something in a namespace, because
    // they can store a lot of data.
    if (definitionOf(request).createsIn !== null && this.#components.isReserveLow()) {
      const what = 'the orchestrator accepts only deletions until space is freed';
      return refused({ code: 'disk_full', what, details: [] });
    }
    const { state } = this.#components.driver.core;
    const refusal = findRefusal(state, request) ?? this.#refusalOfFeatures(request);
    if (refusal !== null) return refused(refusal);
    if (request.type === 'migrateInstance')
      return this.#checkRunning(request) ?? this.#checkTarget(request);
    if (request.type === 'wakeService') return this.#limitStarts(request.name);
    if (request.type === 'removeChild') return this.#checkRemoval(request);
    if (request.type === 'drainChild' && request.draining && !request.isForced) {
      const { clock, driver } = this.#components;
      const outage = driver.core.refuseOutage(request.child, clock.nowMs());
      return outage && refused(outage);
    }
    const parts = partsOf(request);
    for (const part of parts) {
      const refusal = part.type === 'applyResource' && this.#checkSecret(part, parts);
      if (refusal) return refusal;
      if (part.type !== 'applyService') continue;
      const result =
        this.#checkCertificates(part.spec, resourcesWith(state, parts)) ?? this.#checkSize(part);
      if (result) return result;
    }
    if (request.type !== 'applyApplication') return null;
    const taken = refuseHeldPorts(state, request, this.#components.children);
    const spec = totalNeedOf(request);
    return taken ? refused(taken) : spec && this.#checkSize({ name: request.name, spec });
  }

  #checkSize(
    request: Pick<ServiceRequest, 'name' | 'spec'>,
  ): Result<RequestOutcome, RequestRefusal> | null {
    const shortfalls = this.#components.driver.core.permanentShortfall(
      request.name,
      request.spec,
      this.#components.clock.nowMs(),
    );
    // A missing label, runtime or node may be added later, so such a service waits. Requesting more
    // resources than the largest machine has is probably a mistake, unless some nodes have yet to
    // connect. An application would hold back all of its members for a missing device.
    const fatal = request.spec.application ? ['resources', 'devices'] : ['resources'];
    if (shortfalls.length === 0 || shortfalls.some(({ kind }) => !fatal.includes(kind)))
      return null;
    if (this.#components.children().some((child) => child.state === 'expected')) return null;
    const details = shortfalls.map(({ child, detail }) => ({ field: child, message: detail }));
    return refused({ code: 'impossible', what: request.name, details });
  }

  /** Call this if `precheck` has returned null. Resolves to the request to propose. */
  async prepare(
    request: ClientRequest,
    isDryRun = false,
    parts?: readonly ClientRequest[],
  ): Promise<Result<ClientRequest, RequestRefusal>> {
    if (request.type === 'applyApplication') {
      const members: MemberRequest[] = [];
      for (const member of request.members) {
        const prepared = await this.prepare(member, isDryRun);
        if (!prepared.ok) return prepared;
        members.push(prepared.value as MemberRequest); // preparing keeps the type of a request
      }
      return ok({ ...request, members });
    }
    const context = { state: this.#components.driver.core.state, isDryRun, parts };
    let prepared: Result<ClientRequest, RequestRefusal> = ok(request);
    for (const feature of this.#components.hooks)
      if (prepared.ok && feature.prepareRequest)
        prepared = await feature.prepareRequest(prepared.value, context);
    return prepared;
  }

  #refusalOfFeatures(request: ClientRequest): RequestRefusal | null {
    for (const part of partsOf(request))
      for (const feature of this.#components.hooks) {
        const refusal = feature.refuseRequest?.(part);
        if (refusal) return refusal;
      }
    return null;
  }

  #checkRemoval({
    acceptsLoss,
    child,
  }: RemoveRequest): Result<RequestOutcome, RequestRefusal> | null {
    const { state } = this.#components.driver.core;
    // The local node cannot be removed if it is the only replica. With several replicas, even the
    // leader can be removed, because it hands over first.
    if (child === this.#localNode && state.replicas.size <= 1)
      return refused({
        code: 'conflict',
        what: `${child} is this orchestrator's own node; to run no services on it, start it with --no-worker`,
        details: [],
      });
    if (acceptsLoss) return null;
    // The data of a removed node is still waited for (volumes/removal-loses-nothing). A site takes
    // its records along, and a member of a formed cluster may hold any of that cluster's data.
    const isSite = state.children.get(child)?.record.kind === 'cluster';
    const cluster = isSite ? child : claimOn(state, child)?.cluster;
    const loss = cluster ? refuseDataLoss(state, cluster) : null;
    return loss && refused(loss);
  }

  #checkCertificates(
    spec: ServiceSpec,
    resources: ResourceLister,
  ): Result<RequestOutcome, RequestRefusal> | null {
    const cipher = this.#components.cipher();
    const details = cipher ? certificateProblems(spec, resources, cipher) : [];
    return details.length === 0
      ? null
      : refused({ code: 'invalid_manifest', what: '', details: [...details] });
  }

  /** The services among `parts` are checked with their new specs instead. */
  #checkSecret(
    secret: Extract<ClientRequest, { type: 'applyResource' }>,
    parts: readonly ClientRequest[],
  ): Result<RequestOutcome, RequestRefusal> | null {
    const cipher = secret.kind === 'Secret' && this.#components.cipher();
    if (!cipher) return null;
    const { clock, driver } = this.#components;
    const services = new Map<string, ServiceSpec>();
    for (const service of driver.core.state.services.values()) {
      const spec = service.declared ?? service.specs.get(service.generation);
      if (spec?.publish.length && service.owner === 'user' && !service.deleting)
        services.set(service.key, spec);
    }
    for (const part of parts) if (part.type === 'applyService') services.delete(part.name);
    const details = [...secretProblems(secret, services, cipher)];
    const previous = secretNamed(driver.core.state, secret.name);
    if (details.length === 0 && previous && services.size > 0) {
      const { published } = driver.core.viewContext(clock.nowMs());
      const routes = published
        .routesOfSecret(secret.name)
        .filter((one) => services.has(one.service));
      details.push(...lostHostProblems(secret, previous, routes, cipher));
    }
    return details.length === 0 ? null : refused({ code: 'invalid_manifest', what: '', details });
  }

  /**
   * Rate-limits on-demand starts of services, because unauthenticated clients can trigger them with
   * DNS queries.
   */
  #limitStarts(name: string): Result<RequestOutcome, RequestRefusal> | null {
    const { replicas = 0 } = this.#components.driver.core.state.services.get(name) ?? {};
    if (replicas > 0) return ok({ effect: 'unchanged', name });
    if (this.#starts.take(this.#components.clock.elapsedMs())) return null;
    return refused({
      code: 'limit_reached',
      what: 'too many instances started on demand',
      details: [],
    });
  }

  /**
   * Refuses to live-migrate an instance that is not running. This is checked before the proposal,
   * because the log does not contain the state of an instance.
   */
  #checkRunning({ instance, live }: MigrateRequest): Result<RequestOutcome, RequestRefusal> | null {
    const { clock, driver } = this.#components;
    const record = driver.core.state.instances.get(instance);
    if (!live || !record) return null;
    const { state } = stateOf(record, driver.core.viewContext(clock.nowMs()));
    if (state === 'RUNNING' || state === 'MIGRATING') return null;
    const what = `instance ${instance} is not running (${state}), so it cannot be live-migrated`;
    return refused({ code: 'conflict', what, details: [] });
  }

  #checkTarget({ cluster, node }: MigrateRequest): Result<RequestOutcome, RequestRefusal> | null {
    const children =
      cluster === undefined
        ? this.#components.children()
        : this.#components.children().filter((child) => child.name === cluster);
    if (node === undefined || children.length === 0) return null; // the core refuses an unknown cluster
    if (children.some((child) => child.name === node && child.state === 'free'))
      return refused({
        code: 'conflict',
        what: `${node} is a free node, which runs no workloads`,
        details: [],
      });
    const mayExist = children.some(
      (child) =>
        (child.kind === 'node' && child.name === node) ||
        child.summary?.nodeNames.includes(node) ||
        child.summary?.namesComplete === false,
    );
    return mayExist
      ? null
      : refused({
          code: 'not_found',
          what: `node ${node}${cluster ? ` in ${cluster}` : ''}`,
          details: [],
        });
  }
}
