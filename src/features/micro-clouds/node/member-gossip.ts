/**
 * Runs gossip on a node in a formed cluster (ADR 0048). Until the orchestrator sends the member
 * list and the key, no port is opened and no gossip code is loaded.
 */
import { openText } from '../../../adapters/tls/child-sealer.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Verdict } from '../../../core/swim/contract.ts';
import { MemberList } from '../../../core/swim/member-list.ts';
import type { GossipDriver } from '../../../drivers/gossip-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import { systemRandom } from '../../../server/random.ts';
import { parseListen, portUrl } from '../../../server/up/listen.ts';
import type { Profile } from '../../../server/up/profile.ts';
import type { GossipSettings } from '../core/gossip.ts';
import { observeUplink } from './cluster-listener.ts';

export interface MemberGossipComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The private key of this node. */
  readonly keyPem: () => string;
  /**
   * Receives the gossip verdicts. Set only on orchestrator replicas, which use them in their
   * decisions.
   */
  readonly onVerdict?: (verdict: Verdict) => void;
}

export class MemberGossip {
  readonly #components: MemberGossipComponents;
  readonly #profile: Profile;
  readonly #changes = new SerialQueue();
  readonly #vouched = new Set<string>();
  #driver: GossipDriver | null = null;
  #isStopped = false;

  constructor(components: MemberGossipComponents, profile: Profile) {
    this.#components = components;
    this.#profile = profile;
  }

  /**
   * Wraps the uplink to report this member's address to the orchestrator and to learn the addresses
   * of the other members.
   */
  observe(uplink: Uplink): Uplink {
    const gossipAddress = this.#address;
    // Outside a formed cluster there is no gossip.
    if (this.#profile.formation === undefined || gossipAddress === null) return uplink;
    const observed = observeUplink(uplink, {
      received: ({ gossip }) => gossip && this.#settingsReceived(gossip),
    });
    return {
      ...observed,
      send: (message) =>
        observed.send(message.type === 'hello' ? { ...message, gossipAddress } : message),
    };
  }

  vouch(member: string, isAlive: boolean): void {
    if (isAlive) this.#vouched.add(member);
    else this.#vouched.delete(member);
    this.#driver?.vouch(member, isAlive);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#changes.run(() => this.#end());
  }

  /** This member's gossip address, or null if the port is only assigned when it opens. */
  get #address(): string | null {
    const { port } = parseListen(this.#profile.listen);
    return port === 0 ? null : `${new URL(portUrl(this.#profile, port)).hostname}:${port}`;
  }

  #settingsReceived(settings: GossipSettings): void {
    this.#changes
      .run(() => this.#follow(settings))
      .catch((error: unknown) => {
        if (!(error instanceof CodedError)) throw error;
        // The node can continue without gossip, because the orchestrator then vouches for it.
        this.#components.logger.warn({ problem: error.message }, 'not taking part in gossip');
      });
  }

  async #follow({ keyNumber, members, sealedKey = '' }: GossipSettings): Promise<void> {
    const list = new MemberList(members);
    if (this.#isStopped) return;
    if (!list.has(this.#profile.name)) {
      await this.#end();
      return;
    }
    const secret = Buffer.from(openText(this.#components.keyPem(), sealedKey), 'base64');
    const key = { number: keyNumber, secret };
    if (this.#driver) {
      this.#driver.updateMembers(list);
      this.#driver.changeKey(key);
      return;
    }
    const driver = await this.#createDriver(list, key);
    await driver.start();
    this.#driver = driver;
    for (const member of this.#vouched) driver.vouch(member, true);
  }

  async #createDriver(
    members: MemberList,
    key: { readonly number: number; readonly secret: Uint8Array },
  ): Promise<GossipDriver> {
    const [{ GossipDriver }, { UdpLink }] = await Promise.all([
      import('../../../drivers/gossip-driver.ts'),
      import('../../../adapters/udp/udp-link.ts'),
    ]);
    const { clock, logger, onVerdict = () => undefined } = this.#components;
    const { listen, name } = this.#profile;
    const onProblem = (problem: string, address: string) =>
      logger.debug({ subject: 'gossip', address, problem }, 'datagram refused');
    const link = new UdpLink({ onProblem }, { name, ...parseListen(listen) });
    return new GossipDriver(
      { clock, random: systemRandom, link, onVerdict },
      { name, members, key },
    );
  }

  async #end(): Promise<void> {
    await this.#driver?.stop();
    this.#driver = null;
  }
}
