/**
 * A simulated machine of the pool. It has stored where it belongs, as in
 * features/micro-clouds/node/pool-node.ts, and a folder for its present cluster, as in
 * features/micro-clouds/node/cluster-folder.ts.
 */
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import type { FormationWorld } from './formation-world.ts';
import type { FormedGroup } from './formed-group.ts';
import { NodeProcess } from './node-process.ts';
import { AgentDocuments } from './simulated-agent.ts';

export interface SimulatedFolder {
  readonly firstNumber: number;
  /** The name of the node in the cluster. */
  readonly name: string;
  labels: Readonly<Record<string, string>>;
  readonly group: FormedGroup;
  readonly documents: AgentDocuments;
  /** The id of a replica here. Repeated attempts to join have the same. */
  readonly uid: string;
  /** Whether it has the key of the certificate authority. */
  holdsAuthority: boolean;
  /** Null: the node is no replica of the orchestrator. */
  replica: string | null;
  /** Whether the cluster has admitted the node, or the home the cluster of a founder. */
  isAdmitted: boolean;
}

export class PoolMachine {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly running = new Set<string>();
  /** Its documents as a free node. */
  readonly home = new AgentDocuments();
  formation: Formation | null = null;
  folder: SimulatedFolder | null = null;
  process: NodeProcess | null = null;
  /** Its parts in clusters cannot start: their port is in use. */
  isPortInUse = false;
  readonly #world: FormationWorld;

  constructor(world: FormationWorld, name: string, labels: Readonly<Record<string, string>>) {
    this.#world = world;
    this.name = name;
    this.labels = labels;
  }

  start(): void {
    if (this.process) return;
    this.#world.trace.add(this.name, 'starts');
    this.process = new NodeProcess(this.#world, this);
  }

  /** Its instances run on. */
  kill(): void {
    if (!this.process) return;
    this.#world.trace.add(this.name, 'is killed');
    this.process.crash();
    this.process = null;
  }
}
