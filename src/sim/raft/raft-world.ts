/**
 * The replicas of one log on virtual time, with their network, the way of clients to them, and the
 * checkers.
 */

import { must } from '../../core/base/assert.ts';
import { chance, integerBetween } from '../../core/base/prng.ts';
import type { Membership, MembershipChange, Replica } from '../../core/raft/membership.ts';
import type { RaftStatus } from '../../core/raft/raft.ts';
import { replica } from '../../core/raft/testing/cluster.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { RaftLog } from '../../drivers/replica/raft-log.ts';
import type { RaftLogComponents } from '../../drivers/replica/raft-log-components.ts';
import type { LogListener } from '../../ports/log.ts';
import { MachineClock } from '../kernel/machine-clock.ts';
import { SimulatedWorld } from '../kernel/simulated-world.ts';
import { PeerNetwork } from '../memory/peer-link.ts';
import { RaftCheckers } from './raft-checkers.ts';
import type { RaftKnobs } from './raft-knobs.ts';
import { type RegisterReply, RegisterServer, type ServerWatch } from './register-server.ts';
import { LogReplicaMachine } from './replica.ts';

export class RaftWorld extends SimulatedWorld<RaftKnobs> {
  readonly network: PeerNetwork;
  readonly checkers = new RaftCheckers();
  readonly machines = new Map<string, LogReplicaMachine>();
  /** How often events happened that the replicas caused themselves. */
  readonly seen = new Map<string, number>();
  readonly #servers = new Map<LogReplicaMachine, RegisterServer>();
  readonly #frames: RaftLogComponents['frames'];
  readonly #founders: Membership;

  constructor(knobs: RaftKnobs, frames: RaftLogComponents['frames'], print: Print = null) {
    super(knobs, print);
    this.#frames = frames;
    const { latencyMs, jitterMs, silenceMs } = knobs;
    this.network = new PeerNetwork(
      { clock: this.clock, random: this.random },
      { latencyMs, jitterMs, silenceMs },
    );
    for (const [a, b] of knobs.severed) this.network.sever(a, b);
    this.#founders = Array.from({ length: knobs.voters }, (_, at) =>
      replica(`r${at + 1}`, 'voter'),
    );
    for (const founder of this.#founders) this.#create(founder, this.#founders);
  }

  /** Adds a replica that belongs to no group yet, and knows the present members. */
  add(role: Replica['role']): Replica {
    const self = replica(`r${this.machines.size + 1}`, role);
    this.#create(self, this.newest()?.membership ?? []);
    return self;
  }

  #create(self: Replica, membership: Membership): void {
    const { knobs, clock, network, random, trace } = this;
    const driftPpm = integerBetween(random, -knobs.driftPpm, knobs.driftPpm);
    const machine = new LogReplicaMachine(
      {
        world: clock,
        clock: new MachineClock(clock, integerBetween(random, 0, 1e6), driftPpm),
        network,
        random,
        trace,
        frames: this.#frames,
        serve: (replica, log) => this.#serve(replica, log),
        fail: (error) => this.fail(error),
      },
      {
        id: self.id,
        membership,
        leadership: knobs.leadership,
        electionTimeoutMinMs: 150,
        electionTimeoutMaxMs: 3_000,
        quietMs: knobs.quietMs,
      },
    );
    machine.disk.syncMs = knobs.syncMs;
    this.machines.set(self.id, machine);
  }

  #serve(replica: LogReplicaMachine, log: RaftLog): LogListener {
    const { leadership, entriesPerSnapshot } = this.knobs;
    const init = { isOnDemand: leadership === 'on-demand', entriesPerSnapshot };
    const server = new RegisterServer(replica, log, this.#watch(), init);
    this.#servers.set(replica, server);
    // Own properties, because those of a class are lost when the listener is spread.
    return {
      restored: (snapshot, index) => server.restored(snapshot, index),
      committed: (entries) => server.committed(entries),
      ready: (status) => server.ready(status),
      dropped: (proposal, reason, fate) => server.dropped(proposal, reason, fate),
      failed: (error) => server.failed(error),
    };
  }

  #watch(): ServerWatch {
    const { checkers } = this;
    return {
      applied: (replica, { index }, command) => checkers.applied(replica, index, command),
      restored: (replica, registers) => {
        this.saw('snapshotRestored');
        replica.note(`is restored to ${registers.index}`);
        checkers.holds(replica, registers);
      },
      leads: (replica, leadership) => {
        replica.note(`leads term ${leadership.term}`);
        checkers.leads(replica, leadership);
      },
      dropped: (_, command, fate) => checkers.dropped(command, fate),
      compacted: () => this.saw('compaction'),
      failed: (error) => this.fail(error),
    };
  }

  saw(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  machine(id: string): LogReplicaMachine {
    return must(this.machines.get(id), id);
  }

  server(machine: LogReplicaMachine): RegisterServer | null {
    return machine.log === null ? null : (this.#servers.get(machine) ?? null);
  }

  /** The leader of the newest term. An older one may still take itself for the leader. */
  leader(): LogReplicaMachine | null {
    const leaders = [...this.machines.values()].flatMap((machine) => {
      const leadership = this.server(machine)?.leadership;
      return leadership?.leads ? [{ machine, term: leadership.term }] : [];
    });
    return leaders.sort((a, b) => b.term - a.term)[0]?.machine ?? null;
  }

  /** The leader's status, or else the one with the highest commit index. */
  newest(): RaftStatus | null {
    const known = [...this.machines.values()].flatMap(({ log }) => log?.status ?? []);
    const leader = this.leader()?.log?.status;
    return leader ?? known.sort((a, b) => b.commit - a.commit)[0] ?? null;
  }

  change(change: MembershipChange): void {
    const leader = this.leader();
    if (!leader?.log) return;
    leader.note(`is asked to ${JSON.stringify(change)}`);
    leader.log.changeMembership(change).then(
      (refusal) => leader.note(`${change.do}: ${refusal ?? 'done'}`),
      (error: unknown) => this.fail(error),
    );
  }

  /** Sends a request to a replica, and its answer back. Both take time, and may be lost. */
  ask(
    to: string,
    request: (server: RegisterServer, reply: (reply: RegisterReply) => void) => void,
    answered: (reply: RegisterReply) => void,
  ): void {
    const machine = this.machine(to);
    const hopMs = (): number => this.random.next() * 2 * this.knobs.latencyMs;
    this.clock.startTimer(hopMs(), () => {
      machine.receive(() => {
        const server = this.server(machine);
        if (!server) return;
        request(server, (reply) => {
          if (this.server(machine) !== server) return; // the process has ended
          if (chance(this.random, this.knobs.answersLost)) this.saw('answerLost');
          else this.clock.startTimer(hopMs(), () => answered(reply));
        });
      });
    });
  }
}
