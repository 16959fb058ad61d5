/** A simulated orchestrator of several replicas, with its nodes and possibly a parent. */

import type { AgentInit } from '../../core/agent/agent.ts';
import { Addresses } from '../../core/base/addresses.ts';
import { assert } from '../../core/base/assert.ts';
import { integerBetween, Prng } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { ReplicaRole } from '../../core/model/views/replicas.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { RaftLogComponents } from '../../drivers/replica/raft-log-components.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import type { Suspender } from '../kernel/suspender.ts';
import { PeerNetwork } from '../memory/peer-link.ts';
import { SECRET_HASH } from '../node-machine.ts';
import { NodeWorld } from '../node-world.ts';
import type { Host } from '../runtime.ts';
import { machineName } from '../uplink-end.ts';
import { FollowingUplink } from './following-uplink.ts';
import { GroupCheckers } from './group-checkers.ts';
import type { GroupKnobs } from './group-knobs.ts';
import { GroupParent } from './group-parent.ts';
import { GroupNode, GroupReplicaMachine } from './replica-machine.ts';
import type { ReplicaProcess } from './replica-process.ts';
import { type GroupRequest, isRetryable, refusal, respond } from './requests.ts';

const TOTAL = { cpuMilli: 8_000, memoryBytes: 8 * 2 ** 30, diskBytes: 10 * 2 ** 30 };

export class GroupWorld extends NodeWorld<GroupKnobs> {
  readonly frames: RaftLogComponents['frames'];
  readonly peers: PeerNetwork;
  readonly checkers: GroupCheckers;
  readonly replicas: GroupReplicaMachine[] = [];
  readonly nodes: GroupNode[] = [];
  /** The ids of the replicas that have a voter's certificate (ADR 0014). */
  readonly voterCertificates = new Set<string>();
  readonly parent: GroupParent | null;
  #created = 0;
  #requests = 0;

  constructor(knobs: GroupKnobs, frames: RaftLogComponents['frames'], print: Print = null) {
    super(knobs, print);
    this.frames = frames;
    const { clock, random, trace } = this;
    const { latencyMs, peerSilenceMs: silenceMs } = knobs;
    this.peers = new PeerNetwork({ clock, random }, { latencyMs, jitterMs: latencyMs, silenceMs });
    this.checkers = new GroupCheckers(trace, () => this.machines().map(({ host }) => host));
    this.parent = knobs.hasParent ? new GroupParent(this, this.newMachineComponents()) : null;
  }

  machines(): (GroupReplicaMachine | GroupNode)[] {
    return [...this.replicas, ...this.nodes];
  }

  /** Starts the founder. The other replicas and the nodes join it. */
  async boot(): Promise<void> {
    await this.parent?.boot();
    const founder = this.#newReplica('voter', []);
    founder.start();
    const isLeader = (): boolean => founder.process?.driver.core.leads === true;
    await this.until(isLeader, 60_000, 'the founder becomes the leader');
    for (const role of ['worker', 'voter'] as const) {
      const token = { secretHash: SECRET_HASH, role, expiresAtMs: null, uses: null };
      await this.submit({ type: 'createToken', id: `${role}tok`, ...token });
    }
    await this.#joinNode(founder.name);
    while (this.replicas.length < this.knobs.replicas)
      await this.submit(this.newReplica('voter').request);
    for (const machine of this.replicas) machine.start();
    for (let n = 1; n <= this.knobs.nodes; n++) {
      const node = this.#newNode(`n${n}`, founder.self.url);
      await this.#joinNode(node.name);
      node.start();
    }
  }

  /** Sends a request, and lets time pass until it is answered. */
  async submit(request: ClientRequest): Promise<void> {
    const key = `world-${++this.#requests}`;
    let answer: RequestResult | null = null;
    this.repeat(
      1_000,
      (answered) => {
        const leader = this.replicas.find(({ process }) => process?.driver.core.leads);
        const replica = leader ?? this.replicas.find(({ process }) => process !== null);
        if (replica) this.ask(replica, { request, key, by: [] }, answered);
      },
      (final) => {
        answer = final;
        assert(final.ok, `${request.type}: ${JSON.stringify(final)}`);
      },
    );
    await this.until(() => answer !== null, 60_000, `an answer to ${request.type}`);
  }

  /** Repeats a request until its answer is final. */
  repeat(
    everyMs: number,
    send: (answered: (answer: RequestResult) => void) => void,
    done: (answer: RequestResult) => void,
  ): void {
    let isDone = false;
    const attempt = (): void => {
      if (isDone) return;
      this.clock.startTimer(everyMs, attempt);
      send((answer) => {
        if (isDone || isRetryable(answer)) return;
        isDone = true;
        done(answer);
      });
    };
    attempt();
  }

  /** Creates a replica that knows the present members, and the request with which it joins them. */
  newReplica(role: ReplicaRole): {
    readonly machine: GroupReplicaMachine;
    readonly request: ClientRequest;
  } {
    const machine = this.#newReplica('learner', this.newest().membership);
    const { id, name, url } = machine.self;
    const token = { tokenId: 'votertok', secretHash: SECRET_HASH, publicKeyFingerprint: name };
    const request = {
      type: 'registerReplica',
      id,
      name,
      url,
      role,
      works: true,
      ...token,
    } as const;
    return { machine, request };
  }

  /** The leader, and its members, or else those of the replica with the highest commit index. */
  newest(): { readonly membership: Membership; readonly leader: GroupReplicaMachine | null } {
    const running = this.replicas.flatMap((machine) => {
      const status = machine.process?.log.status;
      return status ? [{ machine, status, leads: machine.process?.driver.core.leads }] : [];
    });
    const [leader] = running
      .filter(({ leads }) => leads)
      .sort((a, b) => b.status.term - a.status.term);
    const [newest] = running.sort((a, b) => b.status.commit - a.status.commit);
    const membership = (leader ?? newest)?.status.membership ?? [];
    return { membership, leader: leader?.machine ?? null };
  }

  /** Sends a request to a replica, and its answer back. Both may get lost. */
  ask(
    to: GroupReplicaMachine,
    request: GroupRequest,
    answered: (answer: RequestResult) => void,
  ): void {
    const { clock, knobs, random } = this;
    const delayMs = (): number => knobs.latencyMs * (1 + random.next());
    clock.startTimer(delayMs(), () => {
      const { process } = to;
      if (!process) {
        answered(refusal('unavailable'));
        return;
      }
      to.receive(() => {
        respond(process, request).then(
          (answer) => {
            if (!process.lifetime.isOver) clock.startTimer(delayMs(), () => answered(answer));
          },
          (error: unknown) => this.fail(error),
        );
      });
    });
  }

  /** Sends a read to a replica, and checks group-sim/no-stale-reads where it is served. */
  read(to: GroupReplicaMachine, answered: (answer: RequestResult) => void): void {
    this.ask(to, { committedIndex: this.checkers.leaderIndex, by: [] }, answered);
  }

  /** Forwards a request over the link between two replicas. */
  forward(from: ReplicaProcess, to: ReplicaId, request: GroupRequest): Promise<RequestResult> {
    const target = this.replicas.find(({ name }) => name === to);
    if (!target) return Promise.resolve(refusal('unavailable'));
    const isBlocked = (): boolean => this.peers.wire(from.machine.name, to).blocked.size > 0;
    return new Promise((resolve) => {
      if (isBlocked()) return;
      this.ask(target, request, (answer) => {
        if (!isBlocked()) from.suspender.whenRunning(() => resolve(answer));
      });
    });
  }

  uplinkOf(
    machine: GroupReplicaMachine | GroupNode,
    known: readonly string[],
    lifetime: ProcessLifetime,
    suspender: Suspender | null,
  ): { readonly uplink: FollowingUplink; readonly addresses: Addresses } {
    const [given = ''] = known;
    const random = new Prng(integerBetween(this.random, 0, 2 ** 31));
    const addresses = new Addresses({ configured: given, learned: known, random });
    const clock = machine.clock.of(lifetime);
    const at = (address: string) => this.replicas.find(({ self }) => self.url === address);
    const uplink = new FollowingUplink({
      clock: suspender ? suspender.clock(clock) : clock,
      addresses,
      dial: (address) => {
        const replica = at(address);
        if (!replica?.process?.servesChildren) return null;
        const dialled = this.network.uplink(replica.name, machine.name, lifetime);
        return suspender ? suspender.uplink(dialled) : dialled;
      },
      leaderOf: (address) => at(address)?.process?.leader?.url ?? null,
    });
    return { uplink, addresses };
  }

  childEnded(child: string, isPowerCut: boolean): void {
    for (const { name } of this.replicas)
      this.network.processEnded(machineName(name, child), isPowerCut);
  }

  /** Removes a replica for good. */
  remove(machine: GroupReplicaMachine): void {
    machine.remove();
    this.replicas.splice(this.replicas.indexOf(machine), 1);
  }

  protected override checkStart(host: Host, id: string): void {
    this.checkers.checkStart(host, id);
  }

  protected override checkAfterEvent(): void {
    this.checkers.checkAfterEvent();
  }

  async #joinNode(name: string): Promise<void> {
    const token = { tokenId: 'workertok', secretHash: SECRET_HASH, publicKeyFingerprint: name };
    await this.submit({ type: 'registerChild', name, kind: 'node', ...token });
  }

  #newReplica(role: ReplicaRole, others: Membership): GroupReplicaMachine {
    const id = `r${++this.#created}`;
    const self: Replica = { id, name: id, url: `https://${id}:7443`, role };
    const membership = [...others, self];
    const components = this.newMachineComponents();
    const init = this.#newInit(id);
    const host = this.newHost(id, TOTAL);
    const machine = new GroupReplicaMachine(this, components, { self, membership }, host, init);
    machine.disk.syncMs = this.knobs.syncMs;
    this.replicas.push(machine);
    for (const { name } of this.machines()) this.#addPath(id, name);
    for (const { name } of this.replicas) if (name !== id) this.#addPath(name, id);
    return machine;
  }

  #newNode(name: string, address: string): GroupNode {
    const init = this.#newInit(name);
    const host = this.newHost(name, TOTAL);
    const node = new GroupNode(this, this.newMachineComponents(), host, init, address);
    node.disk.syncMs = this.knobs.syncMs;
    this.nodes.push(node);
    for (const replica of this.replicas) this.#addPath(replica.name, name);
    return node;
  }

  #newInit(name: string): AgentInit {
    return {
      name,
      software: 'simulated',
      architecture: 'amd64',
      runtimes: ['process'],
      labels: {},
      position: undefined,
      total: TOTAL,
      random: new Prng(integerBetween(this.random, 0, 2 ** 31)),
    };
  }

  #addPath(replica: string, child: string): void {
    this.network.addPath(replica, child, Math.ceil(this.knobs.latencyMs));
  }
}
