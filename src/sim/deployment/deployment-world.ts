/** A simulated deployment: a root, clusters below it, and nodes. */

import type { AgentInit } from '../../core/agent/agent.ts';
import { assert, must } from '../../core/base/assert.ts';
import { chance, integerBetween, Prng, pick } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import { sha256 } from '../../drivers/sha256.ts';
import {
  NodeMachine,
  OrchestratorMachine,
  type ParentAddress,
  SECRET_HASH,
} from '../node-machine.ts';
import { NodeWorld } from '../node-world.ts';
import type { Host } from '../runtime.ts';
import { shortStepsOf } from '../short-steps.ts';
import { machineName } from '../uplink-end.ts';
import { SimulatedUsers } from '../users.ts';
import { DeploymentCheckers } from './deployment-checkers.ts';
import type { DeploymentKnobs } from './deployment-knobs.ts';

export class DeploymentWorld extends NodeWorld<DeploymentKnobs> {
  readonly checkers = new DeploymentCheckers(this);
  readonly root: OrchestratorMachine;
  readonly clusters: OrchestratorMachine[] = [];
  readonly nodes: NodeMachine[] = [];
  readonly users = new SimulatedUsers({
    clock: this.clock,
    nameServers: () => this.orchestrators,
    nodeAt: (address) => this.#nodesByName.get(address),
    fail: (error) => this.fail(error),
  });
  readonly #nodesByName = new Map<string, NodeMachine>();

  constructor(knobs: DeploymentKnobs, print: Print = null) {
    super(knobs, print);
    this.root = this.#newOrchestrator('root', null);
    for (let c = 1; c <= knobs.clusters; c++) {
      const cluster = this.addCluster(this.root, `c${c}`);
      for (let n = 1; n <= knobs.nodesPerCluster; n++) this.addNode(cluster, `n${n}`);
    }
    if (knobs.clusters === 0)
      for (let n = 1; n <= knobs.nodesPerCluster; n++) this.addNode(this.root, `n${n}`);
  }

  get orchestrators(): readonly OrchestratorMachine[] {
    return [this.root, ...this.clusters];
  }

  machines(): (OrchestratorMachine | NodeMachine)[] {
    return [...this.orchestrators, ...this.nodes];
  }

  node(name: string): NodeMachine {
    return must(
      this.nodes.find((node) => node.name === name),
      `node ${name}`,
    );
  }

  orchestrator(name: string): OrchestratorMachine {
    return must(
      this.orchestrators.find((orchestrator) => orchestrator.name === name),
      `orchestrator ${name}`,
    );
  }

  nodesOf(orchestrator: OrchestratorMachine): NodeMachine[] {
    return this.nodes.filter((node) => node.parent?.machine === orchestrator.name);
  }

  /** Starts all machines, and waits until every child is connected to its parent. */
  async boot(): Promise<void> {
    for (const orchestrator of this.orchestrators) orchestrator.start();
    const areReady = () => this.orchestrators.every(({ isReady }) => isReady);
    await this.until(areReady, 60_000, 'all orchestrators start');
    for (const machine of this.machines()) await this.join(machine);
    for (const node of this.nodes) node.start();
    await this.until(() => this.disconnected().length === 0, 120_000, 'all machines connect');
  }

  /** The children without a session with their parent. */
  disconnected(): string[] {
    return this.machines().flatMap(({ name, parent, isUp }) => {
      if (parent === null) return [];
      const core = this.orchestrator(parent.machine).driver?.core;
      const link = core?.viewContext(this.clock.nowMs()).observations.children.get(parent.child);
      return link?.session && isUp ? [] : [name];
    });
  }

  async join(machine: OrchestratorMachine | NodeMachine): Promise<void> {
    const { parent } = machine;
    if (parent === null) return;
    const kind = machine instanceof NodeMachine ? 'node' : 'cluster';
    const role = kind === 'node' ? 'worker' : 'cluster';
    const orchestrator = this.orchestrator(parent.machine);
    const token = { secretHash: SECRET_HASH, role, expiresAtMs: null, uses: null } as const;
    const name = kind === 'cluster' ? parent.child : undefined;
    const id = `${name ?? role}tok`;
    await this.submit(orchestrator, { type: 'createToken', id, name, ...token });
    const answer = await this.submit(orchestrator, {
      type: 'registerChild',
      name: parent.child,
      kind,
      publicKeyFingerprint: machine.name,
      tokenId: id,
      secretHash: SECRET_HASH,
    });
    assert(answer.ok, `${machine.name} joins: ${JSON.stringify(answer)}`);
  }

  /** Sends a request, and lets time pass until it is answered. */
  async submit({ name, driver }: OrchestratorMachine, request: ClientRequest) {
    let answer: RequestResult | null = null;
    must(driver, `${name} runs`)
      .submit(request)
      .then(
        (value) => {
          answer = value;
        },
        (error) => this.fail(error),
      );
    await this.until(() => answer !== null, 60_000, `${name} answers ${request.type}`);
    return must<RequestResult>(answer, 'an answer');
  }

  /** Removes a node for good. */
  remove(node: NodeMachine): void {
    node.remove();
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.#nodesByName.delete(node.name);
  }

  addCluster({ name }: OrchestratorMachine, child: string): OrchestratorMachine {
    const cluster = this.#newOrchestrator(machineName(name, child), { machine: name, child });
    this.network.addPath(name, child, this.#latencyMs());
    this.clusters.push(cluster);
    return cluster;
  }

  addNode(parent: OrchestratorMachine, child: string, own: Partial<AgentInit> = {}): NodeMachine {
    const { random } = this;
    const total = {
      cpuMilli: integerBetween(random, 1, 4) * 1_000,
      memoryBytes: integerBetween(random, 1, 8) * 512 * 2 ** 20,
      diskBytes: 10 * 2 ** 30,
    };
    const init: AgentInit = {
      name: child,
      software: 'simulated',
      architecture: pick(random, ['amd64', 'arm64']),
      runtimes: chance(random, 0.7) ? ['process', 'container'] : ['process'],
      labels: { zone: pick(random, ['a', 'b']) },
      position: undefined,
      total,
      random: new Prng(integerBetween(random, 0, 2 ** 31)),
      ...own,
    };
    const name = machineName(parent.name, child);
    const host = this.newHost(name, init.total);
    this.network.addPath(parent.name, child, this.#latencyMs());
    const address = { machine: parent.name, child };
    const node = new NodeMachine(name, address, this.newMachineComponents(), host, init);
    node.disk.syncMs = this.knobs.syncMs;
    host.usersOf = (ports) => this.users.connectionsTo(name, ports);
    this.nodes.push(node);
    this.#nodesByName.set(name, node);
    return node;
  }

  protected override checkStart(host: Host, id: string): void {
    this.checkers.checkStart(host, id);
  }

  protected override checkAfterEvent(): void {
    this.checkers.checkAfterEvent();
  }

  #newOrchestrator(name: string, parent: ParentAddress | null): OrchestratorMachine {
    const machine: OrchestratorMachine = new OrchestratorMachine(
      name,
      parent,
      this.newMachineComponents(),
      {
        name,
        epoch: `epoch-of-${name}`,
        software: 'simulated',
        random: new Prng(integerBetween(this.random, 0, 2 ** 31)),
        policy: pick(this.random, ['spread', 'first-fit', 'least-loaded', 'best-fit']),
        hasHardwareClock: !this.knobs.lacksHardwareClock,
        hasPolicyModule: this.knobs.hasPolicyModule,
        entriesPerSnapshot: this.knobs.entriesPerSnapshot,
        ...shortStepsOf(this.knobs.seed),
        hash: sha256,
        positionOf: (network) => this.users.positionOf(network),
      },
      {
        committed: (entry) => {
          if (!this.knobs.isUnchecked) this.checkers.committed(machine, entry);
        },
        started: (driver) => {
          if (!this.knobs.isUnchecked) this.checkers.started(machine, driver);
        },
      },
    );
    machine.disk.syncMs = this.knobs.syncMs;
    return machine;
  }

  #latencyMs(): number {
    return integerBetween(this.random, 0, this.knobs.latencyMs);
  }
}
