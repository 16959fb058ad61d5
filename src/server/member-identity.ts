/**
 * A child's key and certificate. The certificate is renewed before it expires, and both are
 * replaced when the parent has rotated its CA (ADR 0014):
 *
 *   obtain a certificate for a new key -> store both -> confirm the key -> reconnect
 */

import type { ChildIdentity } from '../adapters/tls/dial.ts';
import {
  certificateFingerprint,
  checkNotExpired,
  validityOf,
} from '../adapters/tls/fingerprint.ts';
import { addKey, keysOf } from '../adapters/tls/key-ring.ts';
import type { MachineLoop } from '../async/machine-loop.ts';
import { SerialQueue } from '../async/serial-queue.ts';
import { CodedError } from '../core/model/errors.ts';
import { Renewal } from '../drivers/renewal.ts';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';
import type { Store } from '../ports/store.ts';
import type { Uplink } from '../ports/uplink.ts';
import {
  CONFIRM_KEY_PATH,
  type Confirmation,
  confirmationSchema,
} from '../services/authority/core/message-fields.ts';
import { writeTogether } from './documents.ts';
import type { MembershipInit } from './membership.ts';
import { systemRandom } from './random.ts';
import { CERTIFICATE, KEY, PARENT_CA, updateOwnSpares } from './up/own-documents.ts';

/** Makes an attempt at each address of the parent, until one succeeds. */
export type AtParent = <T>(attempt: (url: string) => Promise<T>) => Promise<T>;

/** Commits a cluster's new identity for all its voters. Resolves to the one committed first. */
export type ShareIdentity = (identity: ChildIdentity) => Promise<ChildIdentity>;

interface MemberIdentityComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly atParent: AtParent;
}

export function writeIdentity(store: Store, identity: ChildIdentity): Promise<void> {
  const { caPem, certificatePem, keyPem } = identity;
  return writeTogether(store, { [KEY]: keyPem, [PARENT_CA]: caPem, [CERTIFICATE]: certificatePem });
}

export class MemberIdentity {
  readonly #components: MemberIdentityComponents;
  /** Formed clusters know a free node by its key, so it keeps that key. */
  readonly #keepsKey: boolean;
  readonly #share: ShareIdentity | undefined;
  readonly #renewal: Renewal;
  readonly #changes = new SerialQueue();
  #present: ChildIdentity;
  #uplink: Uplink | null = null;
  #isCatchingUp = false;

  constructor(
    components: MemberIdentityComponents,
    identity: ChildIdentity,
    { parent, share }: MembershipInit,
  ) {
    this.#components = components;
    this.#keepsKey = parent.isFree === true;
    this.#share = share;
    this.#present = identity;
    const validity = () => validityOf(this.#present.certificatePem);
    this.#renewal = new Renewal(
      {
        clock: components.clock,
        loop: components.loop,
        random: systemRandom,
        renew: () => this.#changes.run(() => this.#renew()).then(validity),
        onFailure: (error) => this.#warn(error),
      },
      validity(),
    );
    this.#renewal.start();
  }

  get present(): ChildIdentity {
    return this.#present;
  }

  close(): void {
    this.#renewal.stop();
  }

  /** Wraps the uplink, over which the parent announces a rotation until the child confirms it. */
  watch(uplink: Uplink): Uplink {
    return {
      open: (listener) => {
        this.#uplink = uplink;
        uplink.open({
          opened: () => listener.opened(),
          received: (message) => {
            if (message.type === 'desired' && message.rotateKey) this.#catchUp();
            listener.received(message);
          },
          closed: (reason, silentMs) => listener.closed(reason, silentMs),
        });
      },
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => {
        if (this.#uplink === uplink) this.#uplink = null;
        return uplink.close();
      },
    };
  }

  /** Does nothing unless `identity` has a successor of the present key. */
  adopt(identity: ChildIdentity): Promise<void> {
    return this.#changes.run(async () => {
      const [own = ''] = keysOf(this.#present.keyPem);
      if (keysOf(identity.keyPem).indexOf(own) < 1) return;
      // The log already has this identity, so it is usable even if the disk is full.
      this.#present = identity;
      this.#reconnect();
      await this.#store(identity);
    });
  }

  #catchUp(): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    void this.#changes
      .run(() => this.#rotate())
      .catch((error: unknown) => this.#warn(error))
      .finally(() => {
        this.#isCatchingUp = false;
      });
  }

  async #renew(): Promise<void> {
    const { clock, logger } = this.#components;
    const renewed = await this.#request();
    if (renewed.caPem !== this.#present.caPem) {
      // A free node has no uplink while it works in a formed cluster.
      if (this.#keepsKey) return this.#rotate();
      // Otherwise a copy of this data directory would lock out the machine that has the session.
      throw new CodedError('unavailable', 'the CA has changed; the next session replaces the key');
    }
    const current = validityOf(this.#present.certificatePem);
    checkNotExpired(renewed.certificatePem, clock.nowMs(), current);
    this.#present = renewed;
    await this.#store(renewed);
    const validUntil = new Date(validityOf(renewed.certificatePem).notAfterMs).toISOString();
    logger.info({ validUntil }, 'certificate renewed');
  }

  async #rotate(): Promise<void> {
    const { logger } = this.#components;
    const { keyPem } = this.#present;
    // A succession spans one key, so the parent must first know the key of the last rotation.
    const { pendingCa } = await this.#confirm();
    if (pendingCa === null) return;
    const issued = await this.#request(this.#keepsKey ? keyPem : await addKey(keyPem));
    if (certificateFingerprint(issued.caPem) !== pendingCa)
      throw new CodedError('unavailable', "the orchestrator's replicas have different CAs");
    const next = (await this.#share?.(issued)) ?? issued;
    await this.#store(next);
    this.#present = next;
    logger.info({}, "switched to the orchestrator's new CA");
    await this.#confirm().finally(() => this.#reconnect());
  }

  async #request(keyPem?: string): Promise<ChildIdentity> {
    const { renewAtParent } = await import('../adapters/tls/join-client.ts');
    return this.#components.atParent((url) => renewAtParent(url, this.#present, keyPem));
  }

  async #confirm(): Promise<Confirmation> {
    const { call } = await import('../adapters/tls/call.ts');
    const request = { method: 'POST', path: CONFIRM_KEY_PATH, trust: this.#present } as const;
    const response = await this.#components.atParent((url) => call({ ...request, url }));
    return confirmationSchema.parse(response);
  }

  async #store(identity: ChildIdentity): Promise<void> {
    await writeIdentity(this.#components.store, identity);
    await updateOwnSpares(this.#components.store);
  }

  /** The next hello announces the key to which secrets are sealed. */
  #reconnect(): void {
    this.#uplink?.reopen('the key has been rotated');
  }

  #warn(error: unknown): void {
    const problem = error instanceof Error ? error.message : String(error);
    this.#components.logger.warn({ problem }, 'cannot renew the certificate; retrying');
  }
}
