/**
 * Tells each cluster where the other instances of its self-organising services are, so that it can
 * send users there without asking, even while it is offline. One grid represents all of these
 * instances, and its size does not grow with their number. Nothing is sent while nothing changes,
 * and load changes are sent rarely.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { mergeGrids } from '../../../core/capacity/grid.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import type { CapacityGrid } from '../../../core/model/spec/self-organising.ts';
import { withoutChanges } from '../../../core/orchestrator/children/desired.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { gridOfInstance, hasCapacity } from './destinations.ts';

/**
 * The minimum interval between updates in which only the load has changed. Load changes constantly,
 * but siblings mainly need to know which destinations have capacity.
 */
const LOADS_EACH_MS = 15 * 60_000;

interface SentGrids {
  readonly session: string;
  /** By instance. */
  readonly grids: Map<string, CapacityGrid>;
}

export class SiblingGrids {
  readonly #context: OrchestratorContext;
  readonly #changed = new Set<string>();
  readonly #sent = new Map<string, SentGrids>();
  /** For each service, the destinations from which its grids were last built, and when. */
  readonly #latest = new Map<string, { readonly destinations: string; readonly atMs: number }>();
  /** Services whose update is deferred because only their load figures have changed. */
  readonly #waiting = new Set<string>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      serviceChanged: (key) => this.#changed.add(key),
      serviceRemoved: (key) => {
        this.#changed.delete(key);
        this.#waiting.delete(key);
        this.#latest.delete(key);
      },
      instanceRemoved: (id) => {
        for (const { grids } of this.#sent.values()) grids.delete(id);
      },
      observationsReset: () => {
        this.#sent.clear();
        this.#latest.clear();
      },
    });
  }

  /** Accepts the sibling grids from this cluster's parent. */
  received(siblings: NonNullable<DesiredMessage['siblings']>): void {
    const { feed, state, users } = this.#context;
    users.siblingsReceived(siblings);
    for (const id of Object.keys(siblings)) {
      const service = state.serviceOfAssignment(id);
      if (!service) continue;
      feed.serviceDue(service.key);
      feed.assignmentChanged(id);
    }
  }

  /**
   * Sends the grids that have changed, batching all changes within a tick into one message per
   * child.
   */
  timePassed(): void {
    const byChild = new Map<string, [string, CapacityGrid][]>();
    for (const key of this.#waiting) if (!this.#isEarly(key)) this.#changed.add(key);
    for (const key of this.#changed) {
      this.#waiting.delete(key);
      const service = this.#context.state.services.get(key);
      if (service?.specs.get(service.generation)?.selfOrganising) this.#collect(service, byChild);
    }
    this.#changed.clear();
    for (const [child, grids] of byChild) this.#send(child, grids);
  }

  /** Whether it is too soon to send the service's load figures again. */
  #isEarly(key: string): boolean {
    const agoMs = this.#context.nowMs - (this.#latest.get(key)?.atMs ?? 0);
    return agoMs >= 0 && agoMs < LOADS_EACH_MS;
  }

  /** Adds the grids that have changed, by instance. */
  #collect({ key }: ServiceRecord, byChild: Map<string, [string, CapacityGrid][]>): void {
    const instances = this.#context.state.instancesOf(key);
    const isSent = ({ child }: InstanceRecord) => child !== null && this.#sentTo(child) !== null;
    if (!instances.some(isSent)) return;
    const own = instances.map((instance) => this.#gridOf(instance) ?? NO_CELLS);
    const destinations = instances
      .map((one, at) => this.#describeDestinations(one, own[at]))
      .join(' ');
    if (this.#latest.get(key)?.destinations === destinations && this.#isEarly(key)) {
      this.#waiting.add(key);
      return;
    }
    this.#latest.set(key, { destinations, atMs: this.#context.nowMs });
    const grids = mergeOthers(own);
    for (const [at, { child, id }] of instances.entries()) {
      const sent = child === null ? null : this.#sentTo(child);
      const grid = grids[at];
      if (!sent || child === null || !grid) continue;
      // A cluster may still know of siblings that have since stopped, so an empty grid is sent too.
      if (isEqual(grid, sent.grids.get(id))) continue;
      sent.grids.set(id, grid);
      const others = byChild.get(child);
      if (others) others.push([id, grid]);
      else byChild.set(child, [[id, grid]]);
    }
  }

  /**
   * Builds a key for detecting changes to an instance's destinations, ignoring load figures. It
   * includes the child's session, because a child that reconnects needs all grids again.
   */
  #describeDestinations({ child, id }: InstanceRecord, grid = NO_CELLS): string {
    const session = this.#context.observations.children.get(child ?? '')?.session;
    const cells = grid.cells.map(
      ({ best, column, instances, row }) => `${row},${column},${instances},${hasCapacity(best)}`,
    );
    return [id, session, ...cells].join();
  }

  #gridOf(instance: InstanceRecord): CapacityGrid | null {
    const { observations, state } = this.#context;
    const report = observations.isReady(instance) ? observations.reportOf(instance) : null;
    return report && gridOfInstance(instance, report, state.specOf(instance), observations);
  }

  /**
   * Returns the grids last sent to the child, or null unless it is a cluster that is connected to
   * this replica.
   */
  #sentTo(child: string): SentGrids | null {
    const { observations, state } = this.#context;
    const link = observations.children.get(child);
    if (!link?.session || link.via !== null) return null;
    if (state.children.get(child)?.record.kind !== 'cluster') return null;
    const known = this.#sent.get(child);
    if (known?.session === link.session) return known;
    const sent = { session: link.session, grids: new Map<string, CapacityGrid>() };
    this.#sent.set(child, sent);
    return sent;
  }

  #send(child: string, grids: readonly (readonly [string, CapacityGrid])[]): void {
    const { observations, state } = this.#context;
    const link = observations.children.get(child);
    for (let at = 0; link?.session && at < grids.length; at += limits.siblingGrids)
      this.#context.emit({
        type: 'sendToChild',
        child,
        message: {
          ...withoutChanges(state, link, link.session),
          siblings: Object.fromEntries(grids.slice(at, at + limits.siblingGrids)),
        },
      });
  }
}

const NO_CELLS: CapacityGrid = mergeGrids([]);

/**
 * For each grid, merges all the others into one. Merges can be nested, so the grids before it and
 * those after it are merged only once.
 */
function mergeOthers(grids: readonly CapacityGrid[]): readonly CapacityGrid[] {
  const before: CapacityGrid[] = [];
  let merged = NO_CELLS;
  for (const grid of grids) {
    before.push(merged);
    merged = mergeGrids([merged, grid]);
  }
  merged = NO_CELLS;
  for (let at = grids.length - 1; at >= 0; at -= 1) {
    const [own, earlier] = [grids[at] ?? NO_CELLS, before[at] ?? NO_CELLS];
    before[at] = mergeGrids([earlier, merged]);
    merged = mergeGrids([own, merged]);
  }
  return before;
}
