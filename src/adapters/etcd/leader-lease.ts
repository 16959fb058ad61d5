/**
 * Leadership in etcd is a key that is attached to a lease. etcd accepts this replica's appends only
 * while the key has the revision at which this replica wrote it. Safety therefore does not depend
 * on clocks: the local clock only decides when this replica stops considering itself the leader.
 */

import { sleep } from '../../async/sleep.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { isEtcdError, isExpected } from './etcd-error.ts';
import { retryDelayMs } from './retry-delay.ts';
import { type LeaderCandidate, type LogLeader, readLeader, type StoredLog } from './stored-log.ts';

const DEPOSED = 'another replica is the leader';

export class LeaderLease {
  readonly term: number;
  readonly #clock: Clock;
  readonly #stored: StoredLog;
  readonly #leaseId: string;
  readonly #over = new AbortController();
  readonly #expired = new AbortController();
  #cancelExpiry: () => void = () => undefined;
  readonly #renewing: Promise<unknown>;

  /**
   * Makes `candidate` the leader, or returns null if another replica was faster. `previous` is the
   * leader that it replaces: an earlier process of this replica, or null.
   */
  static async claim(
    { clock, stored }: { readonly clock: Clock; readonly stored: StoredLog },
    candidate: LeaderCandidate,
    previous: LogLeader | null,
    signal: AbortSignal,
  ): Promise<LeaderLease | null> {
    const { map, keys } = stored;
    const sentMs = clock.elapsedMs();
    const lease = await map.grantLease(limits.etcdLeaseSeconds, signal);
    const value = Buffer.from(JSON.stringify(candidate));
    const { succeeded, revision, found } = await map.transact(
      [{ key: keys.leader, revision: previous?.term ?? 0 }],
      [{ type: 'put', key: keys.leader, value, lease: lease.id }],
      [{ type: 'get', key: keys.leader }],
      signal,
    );
    const leader = readLeader(found[0]?.items[0]);
    // The claim can also have succeeded in an earlier attempt whose response was lost.
    const term = succeeded ? revision : leader?.lease === lease.id ? leader.term : null;
    if (term !== null)
      return new LeaderLease(clock, stored, term, lease.id, sentMs + lease.seconds * 1_000);
    await map.revokeLease(lease.id, signal);
    return null;
  }

  private constructor(
    clock: Clock,
    stored: StoredLog,
    term: number,
    lease: string,
    validUntilMs: number,
  ) {
    this.#clock = clock;
    this.#stored = stored;
    this.term = term;
    this.#leaseId = lease;
    this.#validUntil(validUntilMs);
    this.#renewing = Promise.all([this.#renew(), this.#watchKey()]);
  }

  /** Aborts when this replica loses leadership. The abort reason is a string. */
  get over(): AbortSignal {
    return this.#over.signal;
  }

  /**
   * Aborts when etcd has not renewed the lease in time, after which waiting for responses is
   * pointless.
   */
  get expired(): AbortSignal {
    return this.#expired.signal;
  }

  /**
   * Confirms with etcd that this replica is still the leader, which proves that no other replica
   * appended anything before this call.
   */
  async isCurrent(): Promise<boolean> {
    const { map, keys } = this.#stored;
    try {
      const { found } = await map.getAll(
        [{ type: 'get', key: keys.leader, keysOnly: true }],
        this.#expired.signal,
      );
      if (found[0]?.items[0]?.revision !== this.term) this.end(DEPOSED);
      return !this.over.aborted;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
  }

  end(reason: string): void {
    this.#cancelExpiry();
    if (!this.#over.signal.aborted) this.#over.abort(reason);
  }

  /**
   * Gives up leadership, so that another replica can take over without waiting for the lease to
   * expire.
   */
  async resign(): Promise<void> {
    this.end('this replica resigned');
    await this.#renewing;
    try {
      await this.#stored.map.revokeLease(this.#leaseId);
    } catch (error) {
      // If this fails, the lease expires on its own.
      if (!isExpected(error)) throw error;
    }
  }

  #validUntil(validUntilMs: number): void {
    this.#cancelExpiry();
    this.#cancelExpiry = this.#clock.startTimer(validUntilMs - this.#clock.elapsedMs(), () => {
      this.end(`etcd has not renewed the lease within ${limits.etcdLeaseSeconds} s`);
      this.#expired.abort();
    });
  }

  async #renew(): Promise<void> {
    const everyMs = (limits.etcdLeaseSeconds * 1_000) / 3;
    for (let failures = 0; !this.over.aborted;) {
      await sleep(this.#clock, failures === 0 ? everyMs : retryDelayMs(failures), this.over);
      if (this.over.aborted) return;
      const sentMs = this.#clock.elapsedMs();
      try {
        const seconds = await this.#stored.map.renewLease(this.#leaseId, this.over);
        failures = 0;
        if (this.over.aborted) return;
        if (seconds > 0) this.#validUntil(sentMs + seconds * 1_000);
        else this.end('the lease expired');
      } catch (error) {
        if (!isExpected(error)) throw error;
        if (isEtcdError(error, 'leaseGone')) this.end('the lease expired');
        failures += 1;
      }
    }
  }

  /**
   * Watches the leader key, which an operator may delete. etcd also deletes it if the lease expires
   * while this process is suspended.
   */
  async #watchKey(): Promise<void> {
    const { map, keys } = this.#stored;
    const onDeposed = (): void => this.end(DEPOSED);
    for (let failures = 0; !this.over.aborted; failures += 1) {
      try {
        const { found, revision } = await map.getAll(
          [{ type: 'get', key: keys.leader, keysOnly: true }],
          this.over,
        );
        if (found[0]?.items[0]?.revision !== this.term) return onDeposed();
        await map.watch({ key: keys.leader }, revision + 1, this.over, onDeposed);
      } catch (error) {
        if (!isExpected(error)) throw error;
      }
      await sleep(this.#clock, retryDelayMs(failures), this.over);
    }
  }
}
