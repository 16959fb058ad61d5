/**
 * The process of a replica that serves registers from its log. A leader proposes a change, and
 * other replicas name the leader to the client. On demand, the replica that gets the request
 * becomes leader. Every replica serves reads, once a quorum has confirmed them.
 */
import { assert } from '../../core/base/assert.ts';
import type { Leadership, ProposalFate } from '../../core/model/messages/leadership.ts';
import type { RaftLog } from '../../drivers/replica/raft-log.ts';
import type { LogEntry, LogListener } from '../../ports/log.ts';
import { decodeCommand, encode, type RegisterProposal, Registers } from './registers.ts';
import type { LogReplicaMachine } from './replica.ts';

export type RegisterReply =
  | { readonly type: 'done'; readonly answer: number }
  /** Not done here. Ask the leader, if there is one; the change may still take effect. */
  | { readonly type: 'elsewhere'; readonly leader: string | null };

interface PendingCommand {
  readonly command: RegisterProposal;
  readonly reply: (reply: RegisterReply) => void;
}

/** Checks the events of a log. */
export interface ServerWatch {
  restored(replica: LogReplicaMachine, registers: Registers): void;
  applied(replica: LogReplicaMachine, entry: LogEntry, command: RegisterProposal): void;
  leads(replica: LogReplicaMachine, leadership: Leadership): void;
  dropped(replica: LogReplicaMachine, command: RegisterProposal, fate: ProposalFate): void;
  compacted(): void;
  failed(error: unknown): void;
}

export interface RegisterServerInit {
  readonly isOnDemand: boolean;
  readonly entriesPerSnapshot: number;
}

export class RegisterServer implements LogListener {
  readonly registers = new Registers();
  leadership: Leadership = { leads: false, term: 0, leader: null };
  readonly #replica: LogReplicaMachine;
  readonly #log: RaftLog;
  readonly #watch: ServerWatch;
  readonly #init: RegisterServerInit;
  #number = 0;
  #snapshotIndex = 0;
  /** Proposals without an answer, by number. */
  readonly #pending = new Map<number, PendingCommand>();
  /** On demand: requests that wait for a leader. */
  #waiting: (() => void)[] = [];

  constructor(
    replica: LogReplicaMachine,
    log: RaftLog,
    watch: ServerWatch,
    init: RegisterServerInit,
  ) {
    this.#replica = replica;
    this.#log = log;
    this.#watch = watch;
    this.#init = init;
  }

  /** The number of proposals without an answer. */
  get unanswered(): number {
    return this.#pending.size;
  }

  change(command: RegisterProposal, reply: (reply: RegisterReply) => void): void {
    if (this.leadership.leads) this.#propose({ command, reply });
    else if (this.leadership.leader !== null || !this.#init.isOnDemand)
      reply({ type: 'elsewhere', leader: this.leadership.leader });
    else this.#waitForLeader(() => this.change(command, reply));
  }

  read(register: string, reply: (reply: RegisterReply) => void): void {
    this.#log.confirmRead().then(
      (isConfirmed) => {
        if (isConfirmed) reply({ type: 'done', answer: this.registers.read(register) });
        else if (this.leadership.leader !== null || !this.#init.isOnDemand)
          reply({ type: 'elsewhere', leader: this.leadership.leader });
        else this.#waitForLeader(() => this.read(register, reply));
      },
      (error: unknown) => this.#watch.failed(error),
    );
  }

  restored(snapshot: Uint8Array, index: number): void {
    assert(
      index > this.registers.index,
      `a snapshot up to ${index} is restored after entry ${this.registers.index}`,
    );
    this.registers.restore(snapshot, index);
    this.#snapshotIndex = index;
    this.#watch.restored(this.#replica, this.registers);
  }

  committed(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      assert(
        entry.index > this.registers.index,
        `entry ${entry.index} is delivered after ${this.registers.index}`,
      );
      const command = decodeCommand(entry.data);
      this.#watch.applied(this.#replica, entry, command);
      const answer = this.registers.apply(entry.index, command);
      if (entry.proposal !== undefined)
        this.#answer(entry.proposal, command, { type: 'done', answer });
    }
    this.#compact();
  }

  ready(leadership: Leadership): void {
    this.leadership = leadership;
    if (leadership.leads) this.#watch.leads(this.#replica, leadership);
    if (!leadership.leads && leadership.leader === null) return;
    for (const again of this.#waiting.splice(0)) again();
  }

  #waitForLeader(again: () => void): void {
    this.#waiting.push(again);
    this.#log.wantLeadership();
  }

  dropped(proposal: number, _reason: string, fate: ProposalFate): void {
    const request = this.#pending.get(proposal);
    assert(request, `proposal ${proposal} is answered a second time`);
    this.#watch.dropped(this.#replica, request.command, fate);
    this.#answer(proposal, request.command, { type: 'elsewhere', leader: this.leadership.leader });
  }

  failed(error: Error): void {
    this.#watch.failed(error);
  }

  #propose(request: PendingCommand): void {
    this.#number += 1;
    this.#pending.set(this.#number, request);
    this.#log.propose(this.#number, encode(request.command));
  }

  #answer(proposal: number, command: RegisterProposal, reply: RegisterReply): void {
    const request = this.#pending.get(proposal);
    assert(
      request?.command.attempt === command.attempt,
      `proposal ${proposal} has to be answered once and by its own entry`,
    );
    this.#pending.delete(proposal);
    request.reply(reply);
  }

  #compact(): void {
    const { index } = this.registers;
    if (index - this.#snapshotIndex < this.#init.entriesPerSnapshot) return;
    this.#snapshotIndex = index;
    this.#watch.compacted();
    this.#log.compact(this.registers.snapshot(), index).catch(() => undefined); // the log reports the failure itself
  }
}
