/**
 * Wraps an orchestrator's links to its children, and seals the secrets for each child to its key,
 * so that an external broker cannot read them. A child announces its public key in its hello, and
 * the fingerprint in its record proves that the key belongs to it.
 */
import type { DesiredMessage, DownMessage, UpMessage } from '../../core/model/messages/messages.ts';
import type { GossipKeySource, SecretCipher } from '../../core/model/spec/secrets.ts';
import { MESSAGE_FEATURES } from '../../features/messages.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Downlink, DownlinkListener } from '../../ports/uplink.ts';
import { hasSecrets, resealMessage } from './sealed-texts.ts';

type Seal = (text: string) => string;

export interface SealingDownlinkComponents {
  readonly downlink: Downlink;
  readonly logger: Logger;
  /** Returns the cipher for secrets, or null while this replica does not hold the voters' key. */
  readonly cipher: () => (SecretCipher & GossipKeySource) | null;
  /**
   * Creates a function that seals secrets for the child. Throws if `publicKey` is not the key with
   * which the child joined.
   */
  readonly createSeal: (child: string, publicKey: string) => Seal;
}

export class SealingDownlink implements Downlink {
  readonly #components: SealingDownlinkComponents;
  /** The public keys that the connected children have announced. */
  readonly #publicKeys = new Map<string, string>();
  /**
   * The sealing function of each child. It is created when the child first needs a secret, because
   * setting up a new key is slow.
   */
  readonly #seals = new Map<string, Seal>();

  constructor(components: SealingDownlinkComponents) {
    this.#components = components;
  }

  open(listener: DownlinkListener): Promise<void> {
    return this.#components.downlink.open({
      received: (child, message) => {
        this.#noteKey(child, message);
        listener.received(child, message);
      },
      closed: (child) => {
        this.#forget(child);
        listener.closed(child);
      },
    });
  }

  send(child: string, message: DownMessage): void {
    const { cipher, downlink, logger } = this.#components;
    if (message.type !== 'desired' || !(hasSecrets(message) || needsKeys(message))) {
      downlink.send(child, message);
      return;
    }
    const own = cipher();
    // Without the key, disconnect the child. A new voter gets the key soon, and the message is sent
    // again when the child reconnects.
    if (own === null) {
      downlink.disconnect(child);
      return;
    }
    const seal = (text: string) => this.#sealFor(child)(text);
    const resealed = resealMessage(
      message,
      (text) => own.open(text),
      seal,
      (error) => logger.warn({ child, problem: String(error) }, 'secrets cannot be sent'),
    );
    for (const { keys } of MESSAGE_FEATURES) Object.assign(resealed, keys?.add(message, own, seal));
    downlink.send(child, resealed);
  }

  disconnect(child: string): void {
    this.#components.downlink.disconnect(child);
  }

  close(): Promise<void> {
    return this.#components.downlink.close();
  }

  #noteKey(child: string, message: UpMessage): void {
    if (message.type !== 'hello' || message.publicKey === this.#publicKeys.get(child)) return;
    this.#forget(child);
    if (message.publicKey !== undefined) this.#publicKeys.set(child, message.publicKey);
  }

  #forget(child: string): void {
    this.#publicKeys.delete(child);
    this.#seals.delete(child);
  }

  #sealFor(child: string): Seal {
    const known = this.#seals.get(child);
    if (known) return known;
    const seal = this.#components.createSeal(child, this.#publicKeys.get(child) ?? '');
    this.#seals.set(child, seal);
    return seal;
  }
}

function needsKeys(message: DesiredMessage): boolean {
  return MESSAGE_FEATURES.some(({ keys }) => keys?.areNeeded(message));
}
