/**
 * A log in etcd, shared by all replicas of an orchestrator (ADR 0010). Each replica runs one loop:
 * it follows the log while another replica leads, tries to become leader when there is none,
 * appends while it leads, and then follows again.
 *
 *   propose -> queue -> one transaction, while this replica leads -> committed
 *
 *  - Appends run one at a time, and each contains all waiting proposals. Entries therefore keep
 *    their order, and a lost response leaves the outcome of only one transaction unknown.
 *  - etcd may be unavailable. A leader retries until its lease expires, then reports that it no
 *    longer leads, and keeps retrying. The log fails only if etcd comes back without entries that
 *    it had acknowledged.
 *  - Only the leader writes snapshots.
 */

import { SerialQueue } from '../../async/serial-queue.ts';
import { sleep } from '../../async/sleep.ts';
import { assert, must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { ProposalQueue } from '../../core/log/proposal-queue.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Leadership, ProposalFate } from '../../core/model/messages/leadership.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log, LogListener } from '../../ports/log.ts';
import { append } from './appender.ts';
import { isExpected, isFatal, isRefusal } from './etcd-error.ts';
import { type EtcdAccess, EtcdGateway } from './gateway.ts';
import { Keys } from './keys.ts';
import { LeaderLease } from './leader-lease.ts';
import { EtcdMap } from './map.ts';
import { packAppends } from './records.ts';
import { EtcdReplica } from './replica.ts';
import { retryDelayMs } from './retry-delay.ts';
import { writeSnapshot } from './snapshot-writer.ts';
import { type LeaderCandidate, type LogLeader, StoredLog } from './stored-log.ts';

export interface EtcdLogComponents {
  readonly clock: Clock;
  /** Returns a unique id. */
  readonly newId: () => string;
  readonly warn: (message: string, details: Readonly<Record<string, string>>) => void;
  /**
   * Remembers across restarts which log this replica follows, and whether that log was found to
   * have lost entries.
   */
  readonly memory: {
    read(): Promise<string | null>;
    write(text: string): Promise<void>;
  };
  /** Whether this replica may lead. */
  readonly mayLead: () => boolean;
}

export interface EtcdLogInit {
  readonly access: EtcdAccess;
  /** The name of the log. Its keys are under `tendril/NAME/`. */
  readonly name: string;
  /**
   * Identifies this replica. The id comes from the data directory, so no two running processes
   * share it.
   */
  readonly replica: { readonly id: string; readonly name: string };
  /** How long the log waits for etcd when it opens. Default: `limits.etcdOpenMs`. */
  readonly openMs?: number;
}

const CLOSED = 'the log is closed';
/**
 * A suffix added to the stored log id when etcd is found to have lost entries. It keeps the replica
 * from continuing with the damaged log after a supervisor restarts it.
 */
const LOST = ' has lost something';

export class EtcdLog implements Log {
  readonly #components: EtcdLogComponents;
  readonly #candidate: LeaderCandidate;
  readonly #gateway: EtcdGateway;
  readonly #stored: StoredLog;
  readonly #openMs: number;
  readonly #members: number;
  readonly #queue = new ProposalQueue();
  #listener: LogListener | null = null;
  #replica: EtcdReplica | null = null;
  #lease: LeaderLease | null = null;
  #reported: Leadership | null = null;
  /** Why the log is closed, or null while it is open. */
  #closedReason: string | null = null;
  readonly #closing = new AbortController();
  #wake: () => void = () => undefined;
  #opening: Promise<void> = Promise.resolve();
  #running: Promise<void> = Promise.resolve();
  readonly #compactions = new SerialQueue();
  /** The current leadership check, which reads wait for. */
  #leaderCheck: Promise<unknown> = Promise.resolve();
  #nextLeaderCheck: Promise<boolean> | null = null;

  constructor(components: EtcdLogComponents, init: EtcdLogInit) {
    this.#components = components;
    this.#candidate = { ...init.replica, process: components.newId() };
    this.#gateway = new EtcdGateway(components.clock, init.access);
    this.#stored = new StoredLog(new EtcdMap(this.#gateway), new Keys(init.name));
    this.#members = init.access.endpoints.length;
    this.#openMs = init.openMs ?? limits.etcdOpenMs;
  }

  open(listener: LogListener): Promise<void> {
    assert(this.#listener === null, 'a log is opened once');
    this.#listener = listener;
    const opening = this.#open(listener);
    this.#opening = opening.catch(() => undefined);
    return opening;
  }

  propose(proposal: number, data: Uint8Array): void {
    const leads = this.#reported?.leads ?? false;
    const refusal =
      this.#closedReason ??
      (leads
        ? this.#queue.offer({ proposal, data })
        : `${this.#reported?.leader ?? 'nobody'} is the leader, not this replica`);
    if (refusal !== null) this.#drop(proposal, refusal, 'never');
    else this.#wake();
  }

  /**
   * Replaces the entries up to `index` with a snapshot. Does nothing if this replica is not the
   * leader or loses leadership meanwhile.
   */
  compact(snapshot: Uint8Array, index: number): Promise<void> {
    const replica = must(this.#replica, 'an open log');
    assert(
      index <= replica.index,
      `a snapshot up to ${index} of a log that has delivered ${replica.index}`,
    );
    if (this.#closedReason !== null)
      return Promise.reject(new CodedError('unavailable', this.#closedReason));
    return this.#compactions.run(() => this.#compact(replica, snapshot, index));
  }

  /** The last index delivered. */
  get index(): number {
    return this.#replica?.index ?? 0;
  }

  /**
   * Resolves with true if this replica has delivered everything that was committed before the call.
   */
  confirmRead(): Promise<boolean> {
    if (this.#nextLeaderCheck === null) {
      // Concurrent calls share the next leadership check. A check that is already running does not
      // count, because it may have started before this call.
      const check = this.#leaderCheck.then(() => {
        this.#leaderCheck = check;
        this.#nextLeaderCheck = null;
        return this.#lease?.isCurrent() ?? false;
      });
      this.#nextLeaderCheck = check;
    }
    return this.#nextLeaderCheck;
  }

  /** To be called when the result of `mayLead` may have changed. */
  reconsider(): void {
    this.#wake();
  }

  async close(): Promise<void> {
    this.#end(CLOSED);
    await this.#opening;
    await this.#running;
    await this.#compactions.settled();
    await this.#lease?.resign();
    this.#gateway.close();
  }

  async #open(listener: LogListener): Promise<void> {
    try {
      const id = await this.#retryUntilOpen(() => this.#identify());
      const replica = new EtcdReplica(this.#components.clock, this.#stored, id, listener);
      const state = await this.#retryUntilOpen(() => replica.catchUp(this.#closing.signal));
      this.#replica = replica;
      // A leader with the same id is an earlier process of this replica.
      const isFree = state.leader === null || state.leader.id === this.#candidate.id;
      const lease =
        isFree && this.#components.mayLead()
          ? await this.#retryUntilOpen(() => this.#claim(replica, state.leader))
          : null;
      if (lease === null) this.#reportFollowing(state.leader);
      this.#running = this.#run(replica);
    } catch (error) {
      const reason = this.#closedReason;
      this.#end('the log could not be opened');
      await this.#lease?.resign();
      this.#gateway.close();
      // Ignore an expected error if the log was closed while opening, because no caller is waiting
      // for the result.
      if (reason === null || !isExpected(error)) throw error;
    }
  }

  async #identify(): Promise<string> {
    const { memory, newId } = this.#components;
    const known = await memory.read();
    if (known?.endsWith(LOST))
      throw new CodedError(
        'etcd_damaged',
        'this replica detected the loss during its previous run',
      );
    const id = await this.#stored.identify(known === null ? newId() : null, this.#closing.signal);
    if (id === null || (known !== null && id !== known))
      throw new CodedError(
        'etcd_damaged',
        id === null ? 'the log no longer exists' : 'the log was replaced by a different one',
      );
    if (known === null) await memory.write(id);
    return id;
  }

  /** Retries while etcd is unavailable, until the deadline for opening the log. */
  async #retryUntilOpen<T>(work: () => Promise<T>): Promise<T> {
    const { clock, warn } = this.#components;
    const untilMs = clock.elapsedMs() + this.#openMs;
    for (let failures = 0; ; failures += 1) {
      try {
        return await work();
      } catch (error) {
        // The error may be specific to one etcd member, such as an untrusted certificate, so the
        // other members are still worth trying.
        const isOneMember = isExpected(error) && !isRefusal(error) && !isFatal(error);
        const isTried = error instanceof CodedError && failures + 1 >= this.#members;
        if (!isOneMember || isTried || this.#closedReason !== null) throw error;
        if (clock.elapsedMs() >= untilMs)
          throw new CodedError('unreachable', `etcd: ${error.message}`, [], error);
        if (failures === 0) warn('waiting for etcd', { problem: error.message });
      }
      await sleep(clock, retryDelayMs(failures), this.#closing.signal);
    }
  }

  /**
   * The replica's main loop, which alternates between following and leading until the log closes.
   * An error thrown by the listener is a broken invariant, so the rejection is meant to crash the
   * process.
   */
  async #run(replica: EtcdReplica): Promise<void> {
    const { clock, warn } = this.#components;
    let failures = 0;
    while (this.#closedReason === null) {
      try {
        if (this.#lease === null) await this.#followUntilLeading(replica);
        if (this.#lease !== null) await this.#lead(replica, this.#lease);
        failures = 0;
      } catch (error) {
        if (!isExpected(error)) throw error;
        if (this.#closedReason !== null) return;
        if (isFatal(error)) return await this.#fail(error, replica.logId);
        if (failures === 0) warn('the log in etcd cannot be reached', { problem: error.message });
        failures += 1;
        this.#reportFollowing(null);
        await sleep(clock, retryDelayMs(failures), this.#closing.signal);
      }
    }
  }

  async #followUntilLeading(replica: EtcdReplica): Promise<void> {
    while (this.#closedReason === null && this.#lease === null) {
      const state = await replica.catchUp(this.#closing.signal);
      this.#reportFollowing(state.leader);
      const isFree = state.leader === null || state.leader.process === this.#candidate.process;
      if (isFree && this.#components.mayLead()) await this.#claim(replica, state.leader);
      else
        await replica.follow(state, this.#closing.signal, (leader) =>
          this.#reportFollowing(leader),
        );
    }
  }

  /** Becomes leader, and reports it once all earlier entries are delivered. */
  async #claim(replica: EtcdReplica, previous: LogLeader | null): Promise<LeaderLease | null> {
    const { clock } = this.#components;
    const lease = await LeaderLease.claim(
      { clock, stored: this.#stored },
      this.#candidate,
      previous,
      this.#closing.signal,
    );
    if (lease === null) return null;
    try {
      await replica.catchUp(lease.over);
    } catch (error) {
      lease.end('the log could not be read');
      throw error;
    }
    this.#lease = lease;
    this.#report({ leads: true, term: lease.term, leader: this.#candidate.name });
    return lease;
  }

  async #lead(replica: EtcdReplica, lease: LeaderLease): Promise<void> {
    while (!lease.over.aborted) {
      if (!this.#components.mayLead()) await lease.resign();
      else if (this.#queue.size > 0) await this.#appendBatch(replica, lease);
      else if (this.#closedReason !== null) return;
      else await this.#workAvailable(lease.over);
    }
    this.#lease = null;
    const reason = String(lease.over.reason);
    this.#reportFollowing(null);
    for (const { proposal } of this.#queue.takeAll()) this.#drop(proposal, reason, 'never');
    this.#components.warn('no longer the leader', { reason });
  }

  /** Resolves when there are proposals, when the log closes, or when `signal` aborts. */
  #workAvailable(over: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        over.removeEventListener('abort', this.#wake);
        this.#wake = () => undefined;
        resolve();
      };
      over.addEventListener('abort', this.#wake);
    });
  }

  async #appendBatch(replica: EtcdReplica, lease: LeaderLease): Promise<void> {
    // Deferred, so that proposals that are made together share the transaction.
    await null;
    const { clock } = this.#components;
    const components = { clock, stored: this.#stored, lease, closing: this.#closing.signal };
    const batch = this.#queue.takeBatch();
    const at = { term: lease.term, firstRecord: replica.nextRecord, firstIndex: replica.index + 1 };
    let answered = 0;
    for (const portion of packAppends(batch, at)) {
      const outcome = await append(components, portion, replica.previousRevision);
      if (outcome.type === 'dropped') {
        const inDoubt = answered + portion.entries.length;
        for (const [number, { proposal }] of batch.slice(answered).entries())
          this.#drop(
            proposal,
            outcome.reason,
            answered + number < inDoubt ? outcome.fate : 'never',
          );
        return;
      }
      replica.appended(portion, outcome.revision);
      answered += portion.entries.length;
      if (portion.entries.length > 0) this.#listener?.committed(portion.entries);
    }
  }

  async #compact(replica: EtcdReplica, content: Uint8Array, index: number): Promise<void> {
    const { clock, warn } = this.#components;
    const lease = this.#lease;
    const around = replica.recordsAround(index);
    const before = replica.head;
    if (lease === null || index <= (before?.index ?? 0)) return;
    const components = { clock, stored: this.#stored, lease, closing: this.#closing.signal };
    try {
      const head = await writeSnapshot(components, { content, index, ...around, before });
      if (head !== null && head.revision > (replica.head?.revision ?? 0)) replica.head = head;
    } catch (error) {
      if (!isExpected(error)) throw error;
      warn('cannot store the snapshot in etcd', { problem: error.message });
    }
  }

  #reportFollowing(leader: LogLeader | null): void {
    // Report no leader if the leader key still names this process, which no longer leads.
    const name = leader?.process === this.#candidate.process ? null : (leader?.name ?? null);
    this.#report({ leads: false, term: leader?.term ?? this.#reported?.term ?? 0, leader: name });
  }

  #report(leadership: Leadership): void {
    const reported = this.#reported;
    const isSame =
      reported?.leads === leadership.leads &&
      reported.term === leadership.term &&
      reported.leader === leadership.leader;
    if (isSame || this.#closedReason !== null) return;
    this.#reported = leadership;
    this.#listener?.ready(leadership);
  }

  async #fail(failure: CodedError, logId: string): Promise<void> {
    this.#end(`the log has failed: ${failure.message}`);
    this.#lease?.end('the log has failed');
    if (failure.code === 'etcd_damaged') await this.#components.memory.write(`${logId}${LOST}`);
    this.#listener?.failed(failure);
  }

  #end(reason: string): void {
    if (this.#closedReason !== null) return;
    this.#closedReason = reason;
    for (const { proposal } of this.#queue.takeAll()) this.#drop(proposal, reason, 'never');
    this.#closing.abort();
    this.#wake();
  }

  #drop(proposal: number, reason: string, fate: ProposalFate): void {
    queueMicrotask(() => this.#listener?.dropped(proposal, reason, fate));
  }
}
