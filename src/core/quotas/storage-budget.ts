/**
 * Limits the total size of what users have declared. Each resource has a limit of its own, but one
 * config is copied into every version of every service that uses it (ADR 0021).
 *
 * Invariant:
 *  - state/bounded-declarations: A request may not take the stored specs of a namespace beyond
 *    `limits.namespaceStoredBytes`, or the total of all namespaces beyond `limits.storedBytes`.
 *  - state/room-for-repairs: Only rollbacks, and changes that do not enlarge what they replace, may
 *    use the last quarter of these limits (ADR 0021).
 */
import { HistoryTable, keyOfSubject, storedSizeOfHistory } from '../../releases/core/history.ts';
import { limits } from '../base/limits/limits.ts';
import { namespaceOf } from '../base/namespaces.ts';
import { splitServiceKey } from '../base/parent-key.ts';
import { namespacedKinds } from '../kinds/references.ts';
import { jsonSizeOf } from '../model/messages/json-size.ts';
import type { RequestRefusal } from '../model/requests.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import { writeSpec } from '../model/spec/stored-spec.ts';
import type { ResourceRecord, ServiceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';

const SHARE_FOR_GROWTH = 0.75;
/** A longer image tag, password or list of variables does not count as growth. */
const TOLERATED_GROWTH_BYTES = 4096;

/**
 * Adds up what one request would store. The state is measured for each request instead of keeping
 * a running total, because all replicas must get the same result, whichever snapshot they began at.
 */
export class StorageBudget {
  readonly #state: OrchestratorState;
  readonly #namespace: string;
  readonly #isRollback: boolean;
  #used: { own: number; total: number } | undefined;

  /** `name` is the full name of the resource that the request changes. */
  constructor(state: OrchestratorState, name: string, { isRollback = false } = {}) {
    this.#state = state;
    this.#namespace = namespaceOf(name);
    this.#isRollback = isRollback;
  }

  /**
   * Adds `bytes` to the request's total, and returns a refusal if a limit is exceeded.
   * `replacedBytes` is the size of the previous version, if there is one. It is not subtracted,
   * because earlier versions stay in the history.
   */
  reserve(bytes: number, replacedBytes?: number): RequestRefusal | null {
    this.#used ??= this.#measure();
    this.#used.own += bytes;
    this.#used.total += bytes;
    const grows = replacedBytes === undefined || bytes > replacedBytes + TOLERATED_GROWTH_BYTES;
    const share = grows && !this.#isRollback ? SHARE_FOR_GROWTH : 1;
    if (this.#used.own > share * limits.namespaceStoredBytes)
      return refuse(`the namespace ${this.#namespace}`, share * limits.namespaceStoredBytes);
    return this.#used.total > share * limits.storedBytes
      ? refuse('all namespaces together', share * limits.storedBytes)
      : null;
  }

  #measure(): { own: number; total: number } {
    const used = { own: 0, total: 0 };
    const count = (name: string, bytes: number) => {
      used.total += bytes;
      if (namespaceOf(name) === this.#namespace) used.own += bytes;
    };
    for (const service of this.#state.services.values())
      count(service.service, storedSizeOfService(service));
    for (const kind of namespacedKinds(this.#state))
      for (const record of this.#state.resourcesOf(kind))
        count(record.name, storedSizeOfResource(record));
    for (const [subject, history] of this.#state.part(HistoryTable).bySubject)
      count(splitServiceKey(keyOfSubject(subject)).name, storedSizeOfHistory(history));
    return used;
  }
}

/**
 * For a restart or a rollback, which adds a version with a spec that is already stored. The request
 * that crosses the limit is allowed, so that a full namespace can still roll back a service.
 */
export function refuseIfOverBudget(
  state: OrchestratorState,
  { name }: { readonly name: string },
): RequestRefusal | null {
  return new StorageBudget(state, name).reserve(0, 0);
}

function refuse(owner: string, limitBytes: number): RequestRefusal {
  const what = `${owner} would store more than ${limitBytes / 2 ** 20} MiB of specs, in which each version of a service has a copy of its configs; delete unused services, or put large files into an artifact`;
  return { code: 'limit_reached', what, details: [] };
}

/** The bytes that a spec takes in a snapshot. */
function storedSizeOfSpec(spec: ServiceSpec | undefined): number {
  return spec ? sizeOf(writeSpec(spec)) : 0;
}

export function storedSizeOfResource({ labels, spec }: Pick<ResourceRecord, 'labels' | 'spec'>) {
  return sizeOf(labels) + sizeOf(spec);
}

/** What one version of a service takes, given its spec with and without the contents. */
export function storedSizeOfVersion(complete: ServiceSpec, declared = complete): number {
  // The service and its version each store the declared spec, unless it is already complete.
  return storedSizeOfSpec(complete) + (complete === declared ? 0 : 2 * storedSizeOfSpec(declared));
}

function storedSizeOfService({ declared, labels, specs, versions = [] }: ServiceRecord): number {
  let bytes = sizeOf(labels) + storedSizeOfSpec(declared);
  for (const spec of specs.values()) bytes += storedSizeOfSpec(spec);
  for (const version of versions) bytes += storedSizeOfSpec(version.declared);
  return bytes;
}

const knownSizes = new WeakMap<object, number>();

function sizeOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  let bytes = knownSizes.get(value);
  if (bytes === undefined) {
    bytes = jsonSizeOf(value);
    knownSizes.set(value, bytes);
  }
  return bytes;
}
