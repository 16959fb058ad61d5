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
import { Ledger } from '../base/collections/ledger.ts';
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

const RESERVE_FOR_REPAIRS = 0.25;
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
  #ledger: Ledger | undefined;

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
    this.#ledger ??= measure(this.#state);
    this.#ledger.add(this.#namespace, bytes);
    const grows = replacedBytes === undefined || bytes > replacedBytes + TOLERATED_GROWTH_BYTES;
    const excess = this.#ledger.findExcess(this.#namespace, 0, {
      share: limits.namespaceStoredBytes,
      total: limits.storedBytes,
      reserve: grows && !this.#isRollback ? RESERVE_FOR_REPAIRS : 0,
    });
    if (!excess) return null;
    const what = `${excess.who} would store more than ${excess.limit / 2 ** 20} MiB of specs, in which each version of a service has a copy of its configs; delete unused services, or put large files into an artifact`;
    return { code: 'limit_reached', what, details: [] };
  }
}

function measure(state: OrchestratorState): Ledger {
  const ledger = new Ledger();
  const count = (name: string, bytes: number) => ledger.add(namespaceOf(name), bytes);
  for (const service of state.services.values())
    count(service.service, storedSizeOfService(service));
  for (const kind of namespacedKinds(state))
    for (const record of state.resourcesOf(kind)) count(record.name, storedSizeOfResource(record));
  for (const [subject, history] of state.part(HistoryTable).bySubject)
    count(splitServiceKey(keyOfSubject(subject)).name, storedSizeOfHistory(history));
  return ledger;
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
