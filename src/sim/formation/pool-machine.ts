/** A simulated machine of the pool, with the files that outlive its processes. */
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import type { MemberProfile } from '../../features/micro-clouds/node/cluster-folder.ts';
import type { FormationWorld } from './formation-world.ts';
import type { FormedGroup } from './formed-group.ts';
import { NodeProcess } from './node-process.ts';
import { AgentDocuments } from './simulated-agent.ts';

export interface SimulatedProfile extends MemberProfile {
  /** The id of a replica on this machine. */
  readonly uid: string;
}

/** The keys and documents that a node has in a cluster. */
export interface SimulatedFolder {
  readonly group: FormedGroup;
  readonly documents: AgentDocuments;
  /** Whether it has the key of the certificate authority. */
  holdsAuthority: boolean;
}

export class PoolMachine {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly running = new Set<string>();
  /** Its documents as a free node. */
  readonly home = new AgentDocuments();
  formation: Formation | null = null;
  /** Its settings in its cluster. */
  profile: SimulatedProfile | null = null;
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
