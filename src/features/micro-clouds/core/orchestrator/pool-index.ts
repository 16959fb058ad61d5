/**
 * The free nodes of an orchestrator, in alphabetical order. It is kept between queries, and only
 * nodes that have changed are read again.
 */
import { compareText } from '../../../../core/capacity/groups.ts';
import { summaryOf } from '../../../../core/orchestrator/children/node-labels.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import { childState } from '../../../../core/orchestrator/views/views.ts';
import { type PoolNode, poolNode } from '../pool.ts';

export class PoolIndex {
  readonly #context: OrchestratorContext;
  #nodes: PoolNode[] = [];
  /** The index of each node in `#nodes`. */
  readonly #places = new Map<string, number>();
  /** Children that may have changed. Null means all of them. */
  #touched: Set<string> | null = null;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    const touchAll = () => {
      this.#touched = null;
    };
    context.feed.subscribe({
      childChanged: (name) => this.#touched?.add(name),
      childrenChanged: touchAll,
      observationsReset: touchAll,
    });
  }

  nodes(nowMs: number): readonly PoolNode[] {
    const touched = this.#touched ?? [
      ...this.#places.keys(),
      ...this.#context.state.children.keys(),
    ];
    this.#touched = new Set();
    const added = new Map<string, PoolNode>();
    const removed = new Set<string>();
    for (const name of touched) {
      const node = this.#read(name, nowMs);
      const place = this.#places.get(name);
      if (node && place !== undefined) this.#nodes[place] = node;
      else if (node) added.set(name, node);
      else if (place !== undefined) removed.add(name);
    }
    if (added.size + removed.size > 0) this.#replace(added, removed);
    return this.#nodes;
  }

  #read(name: string, nowMs: number): PoolNode | null {
    const { observations, state } = this.#context;
    const member = state.children.get(name);
    const link = observations.children.get(name);
    if (!member?.record.isFree || !link) return null;
    const summary = summaryOf(member, link);
    const isFree = childState(name, { observations, state, nowMs }) === 'free';
    return isFree && summary ? poolNode(name, summary) : null;
  }

  #replace(added: ReadonlyMap<string, PoolNode>, removed: ReadonlySet<string>): void {
    const kept = this.#nodes.filter(({ name }) => !removed.has(name));
    this.#nodes = [...kept, ...added.values()].sort((a, b) => compareText(a.name, b.name));
    this.#places.clear();
    for (const [place, { name }] of this.#nodes.entries()) this.#places.set(name, place);
  }
}
