/**
 * The driver of a Raft replica, which gives it the interface of a log. It passes one input at a
 * time to the core and carries out the effects with the storage, the links to the other replicas
 * and the clock.
 */
import { PendingReplies } from '../../async/pending-replies.ts';
import { assert, must, unreachable } from '../../core/base/assert.ts';
import { integerBetween } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ProposalFate } from '../../core/model/messages/leadership.ts';
import type { CommittedEntry, RaftEffect, RaftInit, RaftInput } from '../../core/raft/contract.ts';
import { isOnlyVoter, type MembershipChange, type ReplicaId } from '../../core/raft/membership.ts';
import type { RaftMessage } from '../../core/raft/messages.ts';
import { Raft } from '../../core/raft/raft.ts';
import type { Log, LogListener } from '../../ports/log.ts';
import { WakeTimer } from '../wake-timer.ts';
import { PeerConnections } from './peer-connections.ts';
import { PeerReporter } from './peer-reporter.ts';
import type { RaftLogComponents } from './raft-log-components.ts';
import { ReplicaLeadership } from './replica-leadership.ts';
import { restoreReplica, type StoredReplica } from './restore-replica.ts';
import { StepQueue } from './step-queue.ts';
import { WriteOrder } from './write-order.ts';

const CLOSED = 'the log is closed';
const FIRST_NUMBER_MAX = 2 ** 40;

export class RaftLog implements Log {
  readonly #components: RaftLogComponents;
  readonly #init: RaftInit;
  #listener: LogListener | null = null;
  #raft: Raft | null = null;
  readonly #queue: StepQueue;
  /** Proposals that the core has accepted, and whose outcome is not known yet. */
  readonly #pendingProposals = new Set<number>();
  #isClosing = false;
  #isOnlyVoterStarting = false;
  /** Why the log no longer accepts anything. Null while it is working. */
  #closedReason: string | null = null;
  readonly #writes: WriteOrder;
  #restoring: Promise<StoredReplica> | null = null;
  /** The last index delivered. */
  #deliveredIndex = 0;
  readonly #peers: PeerConnections;
  readonly #leadership: ReplicaLeadership;
  readonly #reporter: PeerReporter;
  #resolveLeading: () => void = () => undefined;
  /**
   * The next id for a read or, negated, for a membership change. It starts at a random value,
   * because responses to an earlier process may still arrive.
   */
  #nextNumber: number;
  readonly #reads = new PendingReplies<boolean>();
  readonly #changes = new PendingReplies<string | null>();
  readonly #timer: WakeTimer;

  constructor(components: RaftLogComponents, init: RaftInit) {
    this.#components = components;
    this.#init = init;
    this.#leadership = new ReplicaLeadership(init);
    this.#reporter = new PeerReporter({
      leadership: this.#leadership,
      send: (to, message) => this.#peers.send(to, message),
      attachment: () => components.attachment(),
      onReport: (name, attachment) => components.onPeerReport?.(name, attachment),
      nameOf: (id) => this.#nameOf(id),
    });
    this.#peers = new PeerConnections({
      link: components.link,
      frames: components.frames,
      hasVoterCertificate: components.hasVoterCertificate,
      reporter: this.#reporter,
      status: () => must(this.#raft, 'an open log').status,
      onChanged: (change) => {
        this.#queue.add(change);
        components.onConnectionsChanged?.();
      },
      onRaftMessage: (from, message) => this.#messageReceived(from, message),
    });
    this.#nextNumber = integerBetween(components.random, 1, FIRST_NUMBER_MAX);
    this.#writes = new WriteOrder({
      send: (to, message) => this.#peers.send(to, message),
      onDurable: (write) => this.#queue.add({ type: 'persisted', write }),
      onFailed: (error) => this.#fail(error),
    });
    this.#timer = new WakeTimer(
      components.clock,
      () => this.#raft?.wakeAtMs ?? null,
      () => this.#queue.add({ type: 'timePassed' }),
    );
    this.#queue = new StepQueue({
      writes: this.#writes,
      canStep: () => this.#raft !== null && this.#closedReason === null,
      step: (input) => this.#step(input),
      onEmpty: () => this.#timer.set(),
    });
  }

  get status(): Raft['status'] | null {
    return this.#raft?.status ?? null;
  }

  /** The replicas with a connection to this one. */
  get connected(): ReadonlySet<ReplicaId> {
    return this.#peers.connected;
  }

  async open(listener: LogListener): Promise<void> {
    assert(this.#listener === null, 'a log is opened only once');
    this.#listener = listener;
    const { storage, random } = this.#components;
    this.#restoring = restoreReplica(storage);
    const { restored, content } = await this.#restoring;
    if (this.#isClosing) return;
    if (restored.snapshot !== null) {
      this.#deliveredIndex = restored.snapshot.index;
      listener.restored(must(content, 'the content of the present snapshot'), this.#deliveredIndex);
    }
    this.#raft = new Raft(this.#init, restored, random);
    this.#leadership.setTerm(restored.hard.term);
    this.#peers.open();
    if (isOnlyVoter(this.#raft.status.membership, this.#init.id)) {
      // A sole voter elects itself. Wait for that, because it has then delivered the whole log
      // (log/snapshot-first).
      this.#isOnlyVoterStarting = true;
      const leads = new Promise<void>((resolve) => {
        this.#resolveLeading = resolve;
      });
      this.#queue.add({ type: 'timePassed' });
      await leads;
      return;
    }
    this.#queue.add({ type: 'timePassed' }); // delivers the entries up to the stored commit index
    this.#reportLeadership();
  }

  propose(proposal: number, data: Uint8Array): void {
    const refusal =
      this.#closedReason ??
      (this.#isClosing ? CLOSED : null) ??
      this.#queue.propose({ proposal, data });
    if (refusal !== null) this.#drop(proposal, refusal);
  }

  /** Resolves with null once the change is committed, or with the reason why it was refused. */
  changeMembership(change: MembershipChange): Promise<string | null> {
    if (this.#closedReason !== null) return Promise.resolve(this.#closedReason);
    const proposal = -this.#nextNumber++;
    this.#queue.addLater({ type: 'membershipProposed', proposal, change });
    return this.#changes.wait(proposal);
  }

  /**
   * Resolves with true once this replica has delivered everything that was committed before the
   * call, or with false if the caller has to retry.
   */
  confirmRead(): Promise<boolean> {
    if (this.#closedReason !== null) return Promise.resolve(false);
    const read = this.#nextNumber++;
    this.#queue.addLater({ type: 'readRequested', read });
    return this.#reads.wait(read);
  }

  expectWork(bytes: number): void {
    this.#queue.addLater({ type: 'workExpected', bytes });
  }

  transferTo(to: ReplicaId): void {
    this.#queue.addLater({ type: 'transferRequested', to });
  }

  /** Called when this replica has something to decide, or a request for the leader. */
  wantLeadership(): void {
    this.#queue.addLater({ type: 'leadershipWanted' });
  }

  /**
   * With leadership on demand: requests reports on their children from the connected replicas. The
   * reports arrive at `onPeerReport`.
   */
  requestReports(): void {
    this.#reporter.requestReports(this.connected);
  }

  /** With leadership on demand: reports a change among this replica's children to the leader. */
  reportToLeader(options: { readonly whileQuiesced: boolean }): void {
    this.#reporter.reportToLeader(options);
  }

  #nameOf(id: ReplicaId | null): string | null {
    return this.#raft?.status.membership.find((replica) => replica.id === id)?.name ?? null;
  }

  async compact(snapshot: Uint8Array, index: number): Promise<void> {
    assert(
      index <= this.#deliveredIndex,
      `a snapshot up to ${index} of a log that has delivered ${this.#deliveredIndex}`,
    );
    if (this.#closedReason !== null) throw new CodedError('unavailable', this.#closedReason);
    const raft = must(this.#raft, 'an open log');
    const head = raft.metadataAt(index, snapshot.length);
    if (head === null) return; // the present snapshot is as new, or a follower needs it
    const keepFromIndex = raft.tailStart(index);
    await this.#writes.writeUnnumbered(() =>
      this.#components.storage.takeSnapshot(head, snapshot, keepFromIndex),
    );
    this.#queue.add({ type: 'snapshotTaken', head });
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    for (const { proposal } of this.#queue.takeProposals()) this.#drop(proposal, CLOSED);
    // Writes in progress may still complete, and their entries be delivered. The outcome of other
    // proposals stays unknown.
    await Promise.allSettled([this.#restoring, this.#writes.idle()]);
    this.#end(CLOSED);
    for (const proposal of this.#pendingProposals) this.#drop(proposal, CLOSED, 'unknown');
    this.#pendingProposals.clear();
    this.#timer.cancel();
    await this.#components.link.close();
    await this.#writes.idle();
    await this.#components.storage.close();
  }

  #messageReceived(from: ReplicaId, message: RaftMessage): void {
    const isVoteRequest = message.type === 'voteRequest' && !message.pre;
    const attachment = isVoteRequest ? this.#components.attachment() : null;
    this.#queue.add({ type: 'messageReceived', from, message, attachment });
  }

  #step(input: RaftInput): void {
    if (input.type === 'proposed')
      for (const { proposal } of input.proposals) this.#pendingProposals.add(proposal);
    const nowMs = this.#components.clock.elapsedMs();
    for (const effect of must(this.#raft, 'an open log').step(nowMs, input)) this.#execute(effect);
  }

  #execute(effect: RaftEffect): void {
    const { storage } = this.#components;
    switch (effect.type) {
      case 'persist':
        this.#writes.write(effect.write, () => storage.persist(effect.hard, effect.entries));
        return;
      case 'send':
        if (effect.message.type === 'voteResponse' && effect.message.attachment !== null)
          this.#reporter.reportSentWithVote();
        this.#writes.send(effect);
        return;
      case 'sendPiece':
        this.#sendPiece(effect);
        return;
      case 'keepPiece':
        this.#writes.write(effect.write, () =>
          storage.keepPiece(effect.head, effect.piece, effect.data),
        );
        return;
      case 'adoptSnapshot':
        this.#writes.write(effect.write, async () => {
          const content = await storage.adoptSnapshot(effect.head);
          if (this.#closedReason !== null) return;
          this.#deliveredIndex = effect.head.index;
          this.#listener?.restored(content, this.#deliveredIndex);
        });
        return;
      case 'committed':
        this.#committed(effect.entries);
        return;
      case 'dropped':
        this.#pendingProposals.delete(effect.proposal);
        if (effect.proposal < 0) this.#changes.resolve(effect.proposal, effect.reason);
        else this.#listener?.dropped(effect.proposal, effect.reason, effect.fate);
        return;
      case 'readReady':
        this.#reads.resolve(effect.read, effect.index !== null);
        return;
      case 'leadershipChanged':
        this.#leadershipChanged(effect);
        return;
      case 'lateVote':
        this.#reporter.receive(effect.vote);
        this.#leadership.addVoter(effect.vote.voter);
        this.#leadEarly();
        return;
      case 'membershipChanged':
        this.#components.onMembershipChanged(effect.membership);
        return;
      case 'peersChanged':
        this.#peers.update();
        return;
      default:
        unreachable(effect);
    }
  }

  #sendPiece({ to, term, head, piece }: Extract<RaftEffect, { type: 'sendPiece' }>): void {
    this.#components.storage.readPiece(head.index, piece).then(
      (data) => {
        // `data` is null if a newer snapshot has replaced this one, which the follower then
        // receives instead.
        if (this.#closedReason === null && data !== null)
          this.#peers.send(to, { type: 'snapshotPiece', term, head, piece, data });
      },
      (error: unknown) => this.#fail(error),
    );
  }

  #committed(entries: readonly CommittedEntry[]): void {
    const last = must(entries.at(-1), 'a committed entry');
    this.#deliveredIndex = last.index;
    for (const { proposal } of entries)
      if (proposal !== undefined) this.#pendingProposals.delete(proposal);
    const ours = entries.filter(({ kind }) => kind === 'data');
    if (ours.length > 0)
      this.#listener?.committed(
        ours.map(({ index, data, proposal }) =>
          proposal === undefined ? { index, data } : { index, data, proposal },
        ),
      );
    for (const { proposal } of entries)
      if (proposal !== undefined && proposal < 0) this.#changes.resolve(proposal, null);
    if (this.#leadership.delivered(last.term)) this.#reportLeadership();
  }

  #leadershipChanged({
    term,
    leader,
    votes,
  }: Extract<RaftEffect, { type: 'leadershipChanged' }>): void {
    const voters = votes.map(({ voter }) => voter);
    const { quiescedLeader, votedFor } = must(this.#raft, 'an open log').status;
    if (!this.#leadership.update(term, leader, quiescedLeader, voters)) return;
    this.#reporter.leadershipChanged(leader, votedFor, votes);
    this.#reportLeadership();
    this.#leadEarly();
  }

  #leadEarly(): void {
    const { status } = must(this.#raft, 'an open log');
    if (this.#leadership.canLeadEarly(this.#deliveredIndex, status, this.connected))
      this.#reportLeadership();
  }

  #reportLeadership(): void {
    const leadership = this.#leadership.view((id) => this.#nameOf(id));
    if (this.#isOnlyVoterStarting && !leadership.leads) return;
    this.#isOnlyVoterStarting = false;
    if (leadership.leads) this.#reporter.startedLeading();
    this.#listener?.ready(leadership);
    if (leadership.leads || this.#closedReason !== null) this.#resolveLeading();
  }

  #fail(error: unknown): void {
    if (this.#closedReason !== null) return;
    const failure = error instanceof Error ? error : new Error(String(error));
    this.#end(`the log has failed: ${failure.message}`);
    this.#timer.cancel();
    this.#listener?.failed(failure);
  }

  #end(reason: string): void {
    if (this.#closedReason !== null) return;
    this.#closedReason = reason;
    this.#queue.clear();
    for (const { proposal } of this.#queue.takeProposals()) this.#drop(proposal, reason);
    this.#reads.resolveAll(false);
    this.#changes.resolveAll(reason);
    this.#resolveLeading();
  }

  #drop(proposal: number, reason: string, fate: ProposalFate = 'never'): void {
    queueMicrotask(() => this.#listener?.dropped(proposal, reason, fate));
  }
}
