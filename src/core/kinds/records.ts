/** The steps that the rules of most kinds share: compare, count, store and remove a record. */
import { isEqual } from '../base/equal.ts';
import { ok } from '../base/result.ts';
import { refuseRequest } from '../orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../orchestrator/state/changes.ts';
import type { ResourceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';

type Declared = Pick<ResourceRecord, 'labels' | 'name' | 'spec'>;

export class KindRecords {
  readonly #kind: string;
  readonly #singular: string;
  readonly #max: number;

  /** `max` is the number of resources of this kind that one orchestrator may have. */
  constructor(kind: string, max: number) {
    this.#kind = kind;
    this.#singular = kind.toLowerCase();
    this.#max = max;
  }

  /**
   * Returns the response if the resource is unchanged or would exceed `max`, and null if it may be
   * stored.
   */
  check(
    state: OrchestratorState,
    { labels, name, spec }: Declared,
    present = state.resource(this.#kind, name),
  ): RequestResult | null {
    if (present && isEqual(present.spec, spec) && isEqual(present.labels, labels))
      return ok({ effect: 'unchanged', name });
    if (present || state.countResources(this.#kind) < this.#max) return null;
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${this.#max} ${this.#singular}s`,
    );
  }

  store(
    state: OrchestratorState,
    { labels, name, spec }: Declared,
    atMs: number,
    changes: Changes,
    present = state.resource(this.#kind, name),
  ): RequestResult {
    const createdAtMs = present?.createdAtMs ?? atMs;
    const effect = present ? 'changed' : 'created';
    state.putResource({ kind: this.#kind, name, labels, spec, createdAtMs, updatedAtMs: atMs });
    this.#announce(name, effect, changes);
    return ok({ effect, name });
  }

  remove(state: OrchestratorState, name: string, changes: Changes): RequestResult {
    if (!state.resource(this.#kind, name))
      return refuseRequest('not_found', `${this.#singular} ${name}`);
    state.removeResource(this.#kind, name);
    this.#announce(name, 'is gone', changes);
    return ok({ effect: 'deleted', name });
  }

  #announce(name: string, message: string, changes: Changes): void {
    changes.changedResources.add(`${this.#kind}/${name}`);
    changes.event(`${this.#singular}/${name}`, message);
  }
}
