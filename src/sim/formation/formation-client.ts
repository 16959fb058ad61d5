/** A user who applies, changes and deletes random topologies. */
import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { topologySpecSchema } from '../../features/micro-clouds/core/topology.ts';
import type { FormationWorld } from './formation-world.ts';

const TOPOLOGIES = ['milan', 'rome'] as const;
const REGIONS = ['north', 'south'] as const;
const CLUSTERS = ['m1', 'm2', 'm3'] as const;

export class FormationClient {
  answered = 0;
  accepted = 0;
  readonly #world: FormationWorld;
  readonly #random: Random;
  #left: number;

  constructor(world: FormationWorld, random: Random, requests: number) {
    this.#world = world;
    this.#random = random;
    this.#left = requests;
  }

  get isDone(): boolean {
    return this.#left === 0;
  }

  begin(pauseMs: number): void {
    if (this.isDone) return;
    this.#left -= 1;
    const request = this.#anyRequest();
    this.#world.trace.add('user', JSON.stringify(request));
    this.#world.ask(request, (answer) => {
      this.#world.trace.add('user', JSON.stringify(answer));
      this.answered += Number(answer !== null);
      this.accepted += Number(answer?.ok ?? false);
    });
    const nextMs = integerBetween(this.#random, 0, 2 * pauseMs);
    this.#world.clock.startTimer(nextMs, () => this.begin(pauseMs));
  }

  #anyRequest(): ClientRequest {
    const name = pick(this.#random, TOPOLOGIES);
    const roll = this.#random.next();
    if (roll < 0.1) return { type: 'deleteResource', kind: 'Topology', name };
    if (roll < 0.13) return { type: 'orphanTopology', name };
    if (roll < 0.25) return { type: 'promoteTopology', name };
    if (roll < 0.35) return { type: 'revertTopology', name };
    if (roll < 0.45) {
      const items = TOPOLOGIES.map((one) => ({ name: one, labels: {}, spec: this.#anySpec(one) }));
      return { type: 'applyTopologies', items };
    }
    return { type: 'applyResource', kind: 'Topology', name, labels: {}, spec: this.#anySpec(name) };
  }

  /** Mostly, a topology has enough nodes of its own. */
  #anySpec(topology: string): unknown {
    const random = this.#random;
    const all = this.#world.machines.map(({ name }) => name);
    const half = Math.ceil(all.length / 2);
    const own = topology === TOPOLOGIES[0] ? all.slice(0, half) : all.slice(half);
    const nodes = chance(random, 0.8) ? own : all;
    const regions: Record<string, Record<string, unknown>> = {};
    for (let count = integerBetween(random, 1, 3); count > 0 && nodes.length > 0; count -= 1) {
      const region = pick(random, REGIONS);
      regions[region] = { ...regions[region], [pick(random, CLUSTERS)]: this.#anyCluster(nodes) };
    }
    const others = this.#world.knobs.isRolling ? [] : ['recreate'];
    const type = pick(random, ['rolling', 'rolling', 'canary', ...others]);
    return topologySpecSchema.parse({ strategy: { type }, regions });
  }

  /** Takes as many of the nodes as it needs. */
  #anyCluster(nodes: string[]): unknown {
    const random = this.#random;
    const labels = { release: pick(random, ['1', '1', '2']) };
    const voters = chance(random, 0.2) ? { voters: integerBetween(random, 1, 3) } : {};
    const count = integerBetween(random, 1, Math.min(5, nodes.length));
    const taken = Array.from(
      { length: count },
      () => nodes.splice(integerBetween(random, 0, nodes.length - 1), 1)[0] ?? '',
    );
    if (chance(random, 0.5)) {
      const select = pick(random, ['memory>=1Gi', 'memory>=1Gi', 'memory>=2Gi']);
      return { select, count, labels, ...voters };
    }
    const named = taken.map((node) => [node, chance(random, 0.05) ? { name: `x${node}` } : {}]);
    return { nodes: Object.fromEntries(named), labels, ...voters };
  }
}
