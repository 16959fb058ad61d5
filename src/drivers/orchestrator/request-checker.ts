/** Responds to requests that need no log entry, mostly because they cannot succeed. */

import { limits } from '../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import type { ClientRequest, RequestOutcome, RequestRefusal } from '../../core/model/requests.ts';
import { type BlobReference, contentsOf } from '../../core/model/spec/artifact.ts';
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { ChildView } from '../../core/model/views/views.ts';
import { refuseDataLoss } from '../../core/orchestrator/children/consent.ts';
import { findRefusal } from '../../core/orchestrator/requests/requests.ts';
import { stateOf } from '../../core/orchestrator/views/views.ts';
import { clustersWithOwnServices } from '../../features/micro-clouds/core/orchestrator/child-formations.ts';
import type { DeclaredTask, TaskSchedule } from '../../features/tasks/core/task.ts';
import type { Clock } from '../../ports/clock.ts';
import { certificateProblems } from '../../services/connections/node/certificate-check.ts';
import type { OrchestratorDriver } from './orchestrator-driver.ts';

export interface ArtifactChecker {
  /** Resolves to null once a majority of the voters has all of these blobs on disk. */
  copyToMajority(name: string, blobs: readonly BlobReference[]): Promise<RequestRefusal | null>;
  /** The disk space that a folder takes on a node. The folder must be stored here. */
  sizeOf(folder: BlobReference): Promise<number>;
}

export interface RequestCheckerComponents {
  readonly driver: OrchestratorDriver;
  readonly clock: Clock;
  readonly children: () => readonly ChildView[];
  /** Returns null if the schedule has a start after `nowMs`. */
  readonly scheduleProblem: (schedule: TaskSchedule, nowMs: number) => ErrorDetail | null;
  readonly artifacts: ArtifactChecker;
  /** Whether the rest of the disk reserve must be kept for deletions (ADR 0050). */
  readonly isReserveLow: () => boolean;
  /** Null while this replica does not hold the key of the voters. */
  readonly cipher: () => SecretCipher | null;
}

/** The requests that can store a lot of data. */
const GROWING: readonly ClientRequest['type'][] = [
  'applyService',
  'applyResource',
  'applyTopologies',
  'submitRuns',
  'setObjects',
];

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

  /** Returns null if the request has to go to the log. */
  answerEarly(request: ClientRequest): Result<RequestOutcome, RequestRefusal> | null {
    if (GROWING.includes(request.type) && this.#components.isReserveLow()) {
      const what = 'the orchestrator accepts only deletions until space is freed';
      return refused({ code: 'disk_full', what, details: [] });
    }
    const { state } = this.#components.driver.core;
    const refusal = findRefusal(state, request);
    if (refusal !== null) return refused(refusal);
    if (request.type === 'migrateInstance')
      return this.#checkRunning(request) ?? this.#checkTarget(request);
    if (request.type === 'applyResource' && request.kind === 'Task')
      return this.#checkSchedule(request.spec as DeclaredTask);
    if (request.type === 'deleteResource' && request.kind === 'Topology')
      return this.#checkOwnServices(request.name);
    if (request.type === 'dissolveTopology' && !request.isForced)
      return this.#checkOwnServices(request.name);
    if (request.type === 'wakeService') return this.#limitStarts(request.name);
    if (request.type === 'removeChild') return this.#checkRemoval(request);
    if (request.type === 'drainChild' && request.draining && !request.isForced) {
      const { clock, driver } = this.#components;
      const outage = driver.core.refuseOutage(request.child, clock.nowMs());
      return outage && refused(outage);
    }
    if (request.type !== 'applyService') return null;
    const wrong = this.#checkCertificates(request.spec);
    if (wrong !== null) return wrong;
    const shortfalls = this.#components.driver.core.permanentShortfall(
      request.spec,
      this.#components.clock.nowMs(),
    );
    // A missing label, runtime or node may be added later, so such a service waits. Requesting more
    // resources than the largest machine has is probably a mistake, unless some nodes have yet to
    // connect.
    if (shortfalls.length === 0 || shortfalls.some(({ kind }) => kind !== 'resources')) return null;
    if (this.#components.children().some((child) => child.state === 'expected')) return null;
    const details = shortfalls.map(({ child, detail }) => ({ field: child, message: detail }));
    return refused({ code: 'impossible', what: request.name, details });
  }

  /**
   * The names of artifacts and objects go to the log only when their contents are safe (ADR 0030,
   * artifacts/stored-on-majority).
   */
  async refuseContents(
    request: ClientRequest,
  ): Promise<Result<RequestOutcome, RequestRefusal> | null> {
    const { artifacts } = this.#components;
    let refusal: RequestRefusal | null = null;
    if (request.type === 'applyResource' && request.kind === 'Artifact')
      refusal = await artifacts.copyToMajority(request.name, [
        contentsOf(request.spec as BlobReference),
      ]);
    else if (request.type === 'setObjects') {
      const blobs = request.objects.map(({ bytes, sha256 }) => ({ sha256, bytes, folder: false }));
      refusal = await artifacts.copyToMajority(request.objects[0]?.key ?? '', blobs);
    }
    return refusal && refused(refusal);
  }

  /**
   * Adds a folder's size to the request, for quotas. The size goes into the log, so that all
   * replicas count the same.
   */
  async withFolderBytes(request: ClientRequest): Promise<ClientRequest> {
    if (request.type !== 'applyResource' || request.kind !== 'Artifact') return request;
    const { artifacts } = this.#components;
    const blob = request.spec as BlobReference;
    if (!blob.folder) return request;
    return { ...request, folderBytes: await artifacts.sizeOf(blob) };
  }

  #checkRemoval({
    acceptsLoss,
    child,
  }: RemoveRequest): Result<RequestOutcome, RequestRefusal> | null {
    const { state } = this.#components.driver.core;
    // One of several replicas can be removed, even the leader: it hands over first.
    if (child === this.#localNode && state.replicas.size <= 1)
      return refused({
        code: 'conflict',
        what: `${child} is this orchestrator's own node; to run no services on it, start it with --no-worker`,
        details: [],
      });
    const loss = acceptsLoss ? null : refuseDataLoss(state, child);
    return loss && refused(loss);
  }

  #checkCertificates(spec: ServiceSpec): Result<RequestOutcome, RequestRefusal> | null {
    const { cipher, driver } = this.#components;
    const present = cipher();
    const details = present ? certificateProblems(spec, driver.core.state, present) : [];
    return details.length === 0
      ? null
      : refused({ code: 'invalid_manifest', what: '', details: [...details] });
  }

  #checkSchedule({ schedule }: DeclaredTask): Result<RequestOutcome, RequestRefusal> | null {
    const { clock, scheduleProblem } = this.#components;
    const problem = schedule && scheduleProblem(schedule, clock.nowMs());
    return problem ? refused({ code: 'invalid_manifest', what: '', details: [problem] }) : null;
  }

  /**
   * Refuses if a cluster of the topology runs services of its own users, because only they know
   * what those are for.
   */
  #checkOwnServices(topology: string): Result<RequestOutcome, RequestRefusal> | null {
    const { clock, driver } = this.#components;
    const clusters = clustersWithOwnServices(driver.core.viewContext(clock.nowMs()), topology);
    if (clusters.length === 0) return null;
    const details = clusters.map((message) => ({ field: topology, message }));
    return refused({
      code: 'conflict',
      what: `topology ${topology} has clusters that run their own users' services; use --force to delete them`,
      details,
    });
  }

  /** Rate-limits these requests, because unauthenticated clients cause them with DNS queries. */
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

  /** Checked before the proposal, because the log does not contain the state of an instance. */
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
