/**
 * Wraps a child's link to its parent for sealed secrets, and announces the child's public key. In a
 * cluster, it also reseals the received secrets to the key of the voters before they enter the log.
 */
import type { DesiredMessage, DownMessage, UpMessage } from '../../core/model/messages/messages.ts';
import type { Uplink, UplinkListener } from '../../ports/uplink.ts';
import { hasSecrets } from './sealed-texts.ts';

export interface SealingUplinkInit {
  readonly publicKey: () => string;
  /**
   * Set only in a cluster. Returns null if this replica cannot reseal now, in which case the parent
   * sends the message again in the next session.
   */
  readonly reseal?: (message: DesiredMessage) => DesiredMessage | null;
}

export class SealingUplink implements Uplink {
  readonly #uplink: Uplink;
  readonly #init: SealingUplinkInit;

  constructor(uplink: Uplink, init: SealingUplinkInit) {
    this.#uplink = uplink;
    this.#init = init;
  }

  open(listener: UplinkListener): void {
    this.#uplink.open({
      opened: () => listener.opened(),
      received: (message) => this.#received(message, listener),
      closed: (reason, silentMs) => listener.closed(reason, silentMs),
    });
  }

  send(message: UpMessage): void {
    const { publicKey } = this.#init;
    this.#uplink.send(message.type === 'hello' ? { ...message, publicKey: publicKey() } : message);
  }

  reopen(reason: string): void {
    this.#uplink.reopen(reason);
  }

  close(): Promise<void> {
    return this.#uplink.close();
  }

  #received(message: DownMessage, listener: UplinkListener): void {
    const { reseal } = this.#init;
    if (message.type !== 'desired' || reseal === undefined || !hasSecrets(message)) {
      listener.received(message);
      return;
    }
    const resealed = reseal(message);
    if (resealed === null) this.reopen('this replica does not hold the key for secrets yet');
    else listener.received(resealed);
  }
}
