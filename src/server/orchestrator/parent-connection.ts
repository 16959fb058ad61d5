/**
 * Manages an orchestrator's connection to its parent, and does nothing in a root. Only voters hold
 * the identity for this connection, so a replica that is promoted receives it at run time
 * (replica-maintenance.ts).
 */

import type { Duplex } from 'node:stream';
import type { Tunnel } from '../../adapters/streams/tunnel.ts';
import { openText, publicKeyOf } from '../../adapters/tls/child-sealer.ts';
import type { MachineLoop } from '../../async/machine-loop.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Endorsement, IdentityOffer } from '../../core/model/messages/join.ts';
import type { DesiredMessage } from '../../core/model/messages/messages.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { specsFromParent } from '../../drivers/packing/packed-specs.ts';
import { PackingUplink } from '../../drivers/packing/packing-uplink.ts';
import { resealMessage } from '../../drivers/secrets/sealed-texts.ts';
import { SealingUplink } from '../../drivers/secrets/sealing-uplink.ts';
import type { Store } from '../../ports/store.ts';
import type { Uplink } from '../../ports/uplink.ts';
import {
  SharedIdentity,
  type SharedIdentityComponents,
} from '../../services/authority/node/shared-identity.ts';
import {
  type MembershipInit,
  openMembership,
  type ParentEndpoint,
  type ParentMembership,
  type RequestParent,
} from '../membership.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { Subsystem } from '../subsystem.ts';
import { readProfile } from '../up/profile.ts';
import type { ClusterEndorsements } from './cluster-endorsements.ts';
import type { ReplicaEvents } from './replica-events.ts';
import type { ReplicaHooks } from './replica-feature.ts';

export interface ParentConnectionComponents extends SharedIdentityComponents {
  readonly loop: MachineLoop;
  readonly store: Store;
  readonly identity: Pick<ReplicaIdentity, 'caPem' | 'cipher'>;
  readonly driver: Pick<OrchestratorDriver, 'setParent' | 'submit'>;
  readonly events: ReplicaEvents;
  readonly hooks: () => readonly Pick<ReplicaHooks, 'wrapUplink'>[];
}

export class ParentConnection implements Subsystem {
  readonly #components: ParentConnectionComponents;
  readonly #init: Omit<MembershipInit, 'parent'>;
  #membership: ParentMembership | null = null;
  readonly #shared: SharedIdentity;
  #endorsements: ClusterEndorsements | null = null;
  #learnedUrls: readonly string[] = [];

  /** `init.name` is the orchestrator's name. */
  constructor(components: ParentConnectionComponents, init: Omit<MembershipInit, 'parent'>) {
    this.#components = components;
    this.#init = init;
    this.#shared = new SharedIdentity(components, () => this.#endorsements?.refresh());
    components.events.on('stateChanged', () => this.#learnUrlsFromLog());
  }

  /**
   * The parent's URL. Null if there is no parent, or while this replica does not hold the identity
   * for it.
   */
  get url(): string | null {
    return this.#membership?.parentUrl() ?? null;
  }

  /** Undefined when `url` is null. */
  get endorsements(): Endorsement[] | undefined {
    return this.#endorsements?.list();
  }

  /** Whether the orchestrator has a parent, but this replica does not hold the identity. */
  get lacksIdentity(): boolean {
    return this.#membership === null && this.#components.core.state.upstream !== null;
  }

  /** See `SharedIdentity.offer`. */
  offerIdentity(): IdentityOffer | null {
    return this.#membership && this.#shared.offer(this.#membership.identity);
  }

  /**
   * Connects to the parent if this replica holds the identity for it. Otherwise, call this again
   * once the identity has been stored.
   */
  async start(): Promise<void> {
    const { core, driver, events, hooks, store } = this.#components;
    const parent = (await readProfile(store))?.parent ?? null;
    if (this.#membership !== null || parent === null) return;
    const shared = this.#shared;
    const membership = await openMembership(this.#components, {
      ...this.#init,
      parent,
      share: (identity) => shared.commit(identity),
    });
    this.#membership = membership;
    for (const event of ['stateChanged', 'keyRotated'] as const)
      events.on(event, () => shared.passTo(membership));
    shared.passTo(membership);
    this.#learnUrlsFromLog();
    const link = membership.openLink();
    const packing = new PackingUplink(link.uplink, () => specsFromParent(core.state));
    let uplink: Uplink = new SealingUplink(packing, {
      publicKey: () => publicKeyOf(membership.identity.keyPem),
      reseal: (message) => this.#reseal(message, membership.identity.keyPem),
    });
    for (const feature of hooks()) uplink = feature.wrapUplink?.(uplink) ?? uplink;
    driver.setParent({ ...link, uplink });
    await this.#startEndorsements(this.#membership);
  }

  /**
   * Passes on the parent's URLs only when the log changes them, because the replica that has the
   * link receives new ones before they are committed.
   */
  #learnUrlsFromLog(): void {
    const { parentUrls } = this.#components.core.state;
    if (parentUrls.length === 0 || parentUrls === this.#learnedUrls) return;
    if (this.#membership === null) return;
    this.#learnedUrls = parentUrls;
    this.#membership.learnParentUrls(parentUrls);
  }

  async #startEndorsements(membership: ParentMembership): Promise<void> {
    const { clock, identity, store } = this.#components;
    const { ClusterEndorsements } = await import('./cluster-endorsements.ts');
    this.#endorsements = new ClusterEndorsements(
      { clock, membership, store },
      () => identity.caPem,
    );
    await this.#endorsements.start();
  }

  /** Re-encrypts the secrets in a message from the parent with the voters' shared key. */
  #reseal(message: DesiredMessage, keyPem: string): DesiredMessage | null {
    const { identity, logger } = this.#components;
    const { cipher } = identity;
    if (cipher === null) return null;
    return resealMessage(
      message,
      (text) => openText(keyPem, text),
      (text) => cipher.seal(text),
      (error) => logger.warn({ problem: String(error) }, "cannot decrypt the parent's secrets"),
    );
  }

  /** Dials the stream with this id, which the parent has requested. */
  async dialBack(id: string): Promise<Duplex> {
    return this.#currentMembership.dialBack(id);
  }

  /** See `ParentMembership`. */
  async request(...request: Parameters<RequestParent>): Promise<unknown> {
    return this.#currentMembership.request(...request);
  }

  /** See `ParentMembership`. */
  async openTunnel(): Promise<Tunnel> {
    return this.#currentMembership.openTunnel();
  }

  /** See `ParentMembership`. */
  async download(path: string): Promise<AsyncIterable<Uint8Array>> {
    return this.#currentMembership.download(path);
  }

  /** See `ParentMembership`. */
  endpoint(): ParentEndpoint {
    return this.#currentMembership.endpoint();
  }

  get #currentMembership(): ParentMembership {
    if (this.#membership === null)
      throw new CodedError('unavailable', 'this orchestrator has not joined a parent');
    return this.#membership;
  }

  stop(): void {
    this.#endorsements?.stop();
    this.#membership?.close();
  }
}
