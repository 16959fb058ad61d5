/**
 * A root, its regions, their clusters, and the nodes of these, on virtual time. A message takes up
 * to one tick. The clocks of neighbours differ by up to two days.
 */
import { assert } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { Level, type LevelName } from './level.ts';
import { VirtualNode } from './virtual-node.ts';
import { type VirtualChild, VirtualOrchestrator } from './virtual-orchestrator.ts';

const TICK_MS = 250;
const DAY_MS = 86_400_000;
/** No scenario takes so long. */
const PATIENCE_MS = 300_000;

export interface TreeShape {
  /** Without regions, the clusters are children of the root. */
  readonly regions: number;
  readonly clusters: number;
  readonly nodes: number;
}

export class VirtualTree {
  readonly levels = { root: new Level(), region: new Level(), cluster: new Level() };
  readonly members: Record<LevelName, VirtualOrchestrator[]> = {
    root: [],
    region: [],
    cluster: [],
  };
  readonly nodes: VirtualNode[] = [];
  readonly root: VirtualOrchestrator;
  nowMs = 20_000 * DAY_MS;
  readonly #nodesOf = new Map<VirtualOrchestrator, readonly VirtualNode[]>();
  readonly #random = new Prng(1);
  readonly #links: (readonly [parent: VirtualOrchestrator, child: VirtualChild])[] = [];

  constructor({ clusters, nodes, regions }: TreeShape) {
    this.root = this.#addOrchestrator('root', 'root', null);
    for (let at = 0; at < regions; at += 1) this.#addOrchestrator('region', `r${at}`, this.root);
    for (let at = 0; at < clusters; at += 1) {
      const place = at % Math.max(1, regions);
      const region = this.members.region[place] ?? this.root;
      const cluster = this.#addOrchestrator('cluster', `c${at}`, region);
      const position = {
        latitude: 35 + 4 * (place % 6) + 3 * this.#random.next(),
        longitude: 6 * Math.floor(place / 6) + 5 * this.#random.next(),
      };
      const first = this.nodes.length;
      for (let number = at; number < nodes; number += clusters) {
        const init = { name: `node-${number}`, parent: cluster, position, random: this.#random };
        const node = new VirtualNode({ ...init, clockOffsetMs: this.#clockOffsetMs() }, this.nowMs);
        this.nodes.push(node);
        this.#links.push([cluster, node]);
      }
      this.#nodesOf.set(cluster, this.nodes.slice(first));
    }
  }

  /** All members join within one second. */
  join(): void {
    const ticks = 1_000 / TICK_MS;
    for (let tick = 0; tick < ticks; tick += 1) {
      const links = this.#links.filter((_, at) => at % ticks === tick);
      for (const [parent, child] of links) parent.register(child);
      this.#tick();
      for (const [parent, child] of links) parent.connect(child);
    }
  }

  pass(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += TICK_MS) this.#tick();
  }

  passUntil(what: string, isMet: () => boolean): void {
    for (let passedMs = 0; !isMet(); passedMs += TICK_MS) {
      assert(passedMs < PATIENCE_MS, what);
      this.#tick();
    }
  }

  #tick(): void {
    this.nowMs += TICK_MS;
    const { cluster, region, root } = this.members;
    // A cluster reads the messages of its nodes at once, so they are garbage while that is cheap.
    for (const member of [...cluster, ...region, ...root]) {
      for (const node of this.#nodesOf.get(member) ?? []) node.tick(this.nowMs);
      member.level.measure(() => member.tick(this.nowMs));
    }
  }

  #addOrchestrator(levelName: LevelName, name: string, parent: VirtualOrchestrator | null) {
    const level = this.levels[levelName];
    const clockOffsetMs = this.#clockOffsetMs();
    const member = new VirtualOrchestrator({ name, level, parent, clockOffsetMs });
    this.members[levelName].push(member);
    if (parent) this.#links.push([parent, member]);
    return member;
  }

  #clockOffsetMs(): number {
    return DAY_MS * (Math.floor(3 * this.#random.next()) - 1);
  }
}
