/**
 * The replicas of a formed cluster. Their log is simulated as one that survives, and that is usable
 * while a majority of the voters run and reach each other. Members change one after the other, as
 * core/raft/next-group-step.ts decides.
 */
import { must } from '../../core/base/assert.ts';
import { chance, pick } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import {
  applyChange,
  type Membership,
  type MembershipChange,
  quorumOf,
  type Replica,
  votersOf,
} from '../../core/raft/membership.ts';
import { nextGroupStep } from '../../core/raft/next-group-step.ts';
import { admitLocalNode } from '../../drivers/orchestrator/admit-local-node.ts';
import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { CoreProcess, SharedLog } from './core-process.ts';
import type { FormationWorld } from './formation-world.ts';
import type { PoolMachine } from './pool-machine.ts';

const TICK_MS = 250;
/** A service of the cluster's own users. */
export const OWN_SERVICE = 'own';

export class FormedGroup {
  readonly name: string;
  /** The hash of its certificate authority. */
  readonly authority: string;
  leader: CoreProcess | null = null;
  members: Membership;
  /** The public key of the cluster at its home. */
  readonly key: string;
  readonly #world: FormationWorld;
  readonly #log = new SharedLog();
  #ticksWithoutLeader = 0;

  constructor(world: FormationWorld, name: string, founder: Replica) {
    this.#world = world;
    this.name = name;
    this.key = world.newId('key');
    this.authority = world.newId('ca').padEnd(64, '0');
    this.members = [founder];
    world.clock.startTimer(TICK_MS, () => this.#tick());
  }

  /** The machine that runs this replica now. */
  machineOf(replica: string): PoolMachine | undefined {
    return this.#world.machines.find(
      ({ folder, process }) => folder?.group === this && process?.replica === replica,
    );
  }

  /** The process on this machine runs no replica any more. */
  replicaEnded(machine: string, hasCrashed: boolean): void {
    if (this.leader?.machine === machine) this.#endLeader(hasCrashed);
  }

  #tick(): void {
    if (!this.#world.machines.some(({ folder }) => folder?.group === this)) {
      this.#endLeader();
      return; // nothing is left of it
    }
    if (this.leader && !this.#canLead(this.leader.machine)) this.#endLeader();
    if (this.leader) {
      this.#shareAuthority(this.leader);
      this.#changeMembers(this.leader);
    } else this.#elect();
    this.#world.clock.startTimer(TICK_MS, () => this.#tick());
  }

  #elect(): void {
    this.#ticksWithoutLeader += 1;
    const candidates = votersOf(this.members)
      .flatMap((id) => this.machineOf(id) ?? [])
      .filter(({ name }) => this.#canLead(name));
    if (this.#ticksWithoutLeader > 2 && candidates.length > 0)
      this.#lead(pick(this.#world.random, candidates));
  }

  /** Whether the replica on this machine runs, and reaches a majority of the voters. */
  #canLead(machine: string, members = this.members): boolean {
    const voters = votersOf(members);
    const running = voters.flatMap((id) => this.machineOf(id) ?? []);
    const reached = running.filter(({ name }) => !this.#world.isCut(machine, name));
    return (
      running.some(({ name }) => name === machine) && reached.length >= quorumOf(voters.length)
    );
  }

  #lead({ formation, name: machine, process }: PoolMachine): void {
    this.#ticksWithoutLeader = 0;
    const self = must(
      this.members.find(({ id }) => id === process?.replica),
      `a replica on ${machine}`,
    );
    this.#world.trace.add(this.name, `is led by ${machine}`);
    const { id, name, url } = self;
    this.leader = new CoreProcess(this.#world, this.#log, {
      name: this.name,
      epoch: this.authority,
      machine,
      replica: { id, name, url, publicKeyFingerprint: machine },
      formation: formation ?? undefined,
      parent: {
        child: this.name,
        key: this.key,
        machine,
        parent: () => this.#world.home.process,
      },
      committed: () => undefined,
      parentChanged: (isLost) => process?.homeLinkChanged(isLost),
    });
    this.#notifyVoters(this.leader);
    this.#prepare(this.leader, name, machine);
  }

  #endLeader(hasCrashed = false): void {
    if (!this.leader) return;
    const { machine } = this.leader;
    this.leader.end(hasCrashed);
    this.leader = null;
    this.#world.machine(machine).process?.homeLinkChanged(false);
  }

  /** Admits the leader's own node, and applies the service of the cluster's users. */
  #prepare(leader: CoreProcess, name: string, machine: string): void {
    const { core } = leader;
    const submit = (request: ClientRequest) =>
      new Promise<RequestResult>((resolve) => leader.request(request, resolve));
    const newToken = () => ({ id: this.#world.newId('token'), secretHash: 'h' });
    admitLocalNode({ core, driver: { submit }, newToken }, name, machine).catch((error: unknown) =>
      this.#world.fail(error),
    );
    if (!core.state.services.has(OWN_SERVICE)) void submit(this.#world.service(OWN_SERVICE, 1));
  }

  /**
   * As server/replica/replica-maintenance.ts does. A node that leaves the cluster deletes its copy.
   */
  #shareAuthority(leader: CoreProcess): void {
    const { random } = this.#world;
    const folders = this.#world.machines.flatMap(({ folder }) =>
      folder?.group === this ? [folder] : [],
    );
    const hasMembers = leader.core.state.part(Formations).own?.members.length !== 0;
    if (hasMembers && !folders.some(({ holdsAuthority }) => holdsAuthority))
      throw new SimulationFailure(`${this.name} has lost its certificate authority`);
    for (const id of votersOf(this.members)) {
      const { folder, name: machine = '' } = this.machineOf(id) ?? {};
      const record = leader.core.state.replicas.get(id);
      if (!folder || !record || this.#world.isCut(machine, leader.machine)) continue;
      if (!folder.holdsAuthority) folder.holdsAuthority = chance(random, 0.2);
      else if (!record.holdsAuthority)
        leader.request({ type: 'moveReplica', ...record, holdsAuthority: true }, () => undefined);
    }
  }

  #changeMembers(leader: CoreProcess): void {
    const self = must(this.#world.machine(leader.machine).process?.replica, 'a replica');
    const commit = this.#log.index;
    const running = this.members.filter(({ id }) => {
      const machine = this.machineOf(id);
      return machine !== undefined && !this.#world.isCut(leader.machine, machine.name);
    });
    const matchIndices = new Map(running.map(({ id }) => [id, commit]));
    const state = { self, membership: this.members, matchIndices, commit };
    const step = nextGroupStep(leader.core.state.replicas.values(), state);
    if (step?.type === 'change') this.#apply(leader, step.change);
    if (step?.type !== 'transfer') return;
    const next = this.machineOf(step.to);
    this.#endLeader();
    if (next) this.#lead(next);
  }

  /** The new members have to agree. */
  #apply(leader: CoreProcess, change: MembershipChange): void {
    const members = applyChange(this.members, change);
    if (typeof members === 'string' || !this.#canLead(leader.machine, members)) return;
    this.members = members;
    this.#world.trace.add(this.name, `changes its replicas: ${JSON.stringify(change)}`);
    this.#notifyVoters(leader);
  }

  #notifyVoters(leader: CoreProcess): void {
    const voters = this.members.flatMap(({ name, role }) => (role === 'voter' ? [name] : []));
    leader.take({ type: 'votersChanged', voters });
  }
}
