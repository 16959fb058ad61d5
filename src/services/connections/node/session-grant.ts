/**
 * What another node may reach with a relayed session (ADR 0016). The instance's own node enforces
 * this, because a relay cannot see the connections in a session.
 *
 *  - connections/revoke-on-unshare: Once a node has learned that a sharing has ended, the sessions
 *    that relied on it get no new connections. Those of sites are closed.
 */
import type { Duplex } from 'node:stream';
import { SITES } from '../../../core/model/spec/sharing.ts';
import type { Clock } from '../../../ports/clock.ts';

const CHECK_INTERVAL_MS = 5_000;

export interface SessionGrantComponents {
  readonly clock: Clock;
  readonly instances: { isSharedWith(instance: string, entry: string): boolean };
}

export class SessionGrant {
  readonly #components: SessionGrantComponents;
  readonly #instance: string;
  readonly #entry: string | undefined;
  /**
   * Whether this node has seen the service as shared. It may not have yet, because the orchestrator
   * can allow a session before the new spec arrives.
   */
  #wasShared: boolean;
  #isRevoked = false;

  /** `entry` is that of `sharedWith` on which the session depends, if it depends on one. */
  constructor(components: SessionGrantComponents, instance: string, entry: string | undefined) {
    this.#components = components;
    this.#instance = instance;
    this.#entry = entry;
    // Record this now, because the other node could delay its handshake until the sharing has
    // ended.
    this.#wasShared = entry !== undefined && components.instances.isSharedWith(instance, entry);
  }

  isValid(): boolean {
    if (this.#entry === undefined) return true;
    const isShared = this.#components.instances.isSharedWith(this.#instance, this.#entry);
    this.#isRevoked ||= this.#wasShared && !isShared;
    this.#wasShared ||= isShared;
    return !this.#isRevoked;
  }

  /** Watches the sharing for as long as this session is open. */
  guard(session: Duplex): void {
    if (this.#entry === undefined) return;
    let cancelTimer = (): void => undefined;
    const check = (): void => {
      if (this.isValid()) cancelTimer = this.#components.clock.startTimer(CHECK_INTERVAL_MS, check);
      else if (this.#entry === SITES) session.destroy();
    };
    session.once('close', () => cancelTimer());
    if (!session.destroyed) check();
  }
}
