/** The simulated home of all nodes: an orchestrator whose leader changes, with nodes of its own. */
import { assert } from '../../core/base/assert.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import {
  assertFormations,
  Formations,
} from '../../features/micro-clouds/core/orchestrator/formations.ts';
import { CoreProcess, SharedLog } from './core-process.ts';
import type { FormationWorld } from './formation-world.ts';
import { AgentDocuments, SimulatedAgent } from './simulated-agent.ts';

export const HOME = 'home';

export class Home {
  process: CoreProcess | null = null;
  /** Its nodes that are not in the pool. */
  readonly nodes = ['h1', 'h2'].map((name) => ({ name, running: new Set<string>() }));
  /** The number of instances of its service. */
  readonly replicas = 3;
  /** Lets a scenario inject a fault between a decision and its delivery. */
  onCommit = (): void => undefined;
  readonly #world: FormationWorld;
  readonly #log = new SharedLog();

  constructor(world: FormationWorld) {
    this.#world = world;
  }

  /** Begins with a new leader. */
  start(): void {
    if (this.process) return;
    this.#world.trace.add(HOME, 'has a leader');
    const replica = { id: HOME, name: HOME, url: 'https://home:7443', publicKeyFingerprint: HOME };
    this.process = new CoreProcess(this.#world, this.#log, {
      name: HOME,
      epoch: HOME,
      machine: HOME,
      replica,
      formation: undefined,
      parent: null,
      committed: (process) => {
        this.#check(process);
        this.onCommit();
      },
      parentChanged: () => undefined,
    });
  }

  stop(): void {
    this.#world.trace.add(HOME, 'has no leader');
    this.process?.end(true);
    this.process = null;
  }

  /** All nodes join, and those that are not free connect. */
  boot(free: readonly string[]): void {
    this.start();
    for (const role of ['free', 'worker'] as const)
      this.#request({
        type: 'createToken',
        id: role,
        role,
        secretHash: 'h',
        expiresAtMs: null,
        uses: null,
      });
    const join = (name: string, tokenId: string) =>
      this.#request({
        type: 'registerChild',
        kind: 'node',
        name,
        publicKeyFingerprint: name,
        tokenId,
        secretHash: 'h',
      });
    this.#request(this.#world.service('web', this.replicas));
    for (const name of free) join(name, 'free');
    for (const { name, running } of this.nodes) {
      join(name, 'worker');
      new SimulatedAgent(this.#world, {
        link: { child: name, key: name, machine: name, parent: () => this.process },
        labels: {},
        documents: new AgentDocuments(),
        running,
        received: () => undefined,
        lost: () => undefined,
      });
    }
  }

  #request(request: ClientRequest): void {
    this.process?.request(request, (answer) =>
      assert(answer.ok, `${request.type} ${JSON.stringify(answer)}`),
    );
  }

  /**
   * formation/one-per-node, formation/reserve-all-or-none, and of formation/operations-finish that
   * a failed operation reserves no node.
   */
  #check({ core: { state } }: CoreProcess): void {
    const formations = state.part(Formations);
    assertFormations(formations);
    for (const [topology, { clusters }] of formations.goals) {
      const last = formations.operationOf(topology);
      const isFree = last?.state === 'FAILED' && last.before === null;
      assert(
        !isFree || clusters.length === 0,
        `formation/operations-finish: ${topology} has failed, and reserves nodes`,
      );
      for (const { members, name } of clusters)
        for (const { node } of members) {
          const holder = formations.holderOf(node);
          const isOwn = holder?.topology === topology;
          assert(
            isOwn,
            `formation/reserve-all-or-none: ${name} needs ${node}, which belongs to ${holder?.cluster}`,
          );
        }
    }
  }
}
