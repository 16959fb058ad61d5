/**
 * Opens and closes the port at which the site's other nodes connect directly (ADR 0040).
 *
 *  - connections/listen-only-when-used: The port is open only while another node has a ticket for
 *    an assigned instance, and on a public address only if the operator has allowed that.
 */
import type { Duplex } from 'node:stream';
import { type Listener, listenToPeers } from '../../../adapters/streams/listeners.ts';
import { isPrivateAddress } from '../../../core/base/networks.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { PeerAddress } from '../core/message-fields.ts';

export const DEFAULT_PEER_PORT = 7444;
const LAST_DEFAULT_PORT = 7475;

export interface PeerPortComponents {
  readonly logger: Pick<Logger, 'warn'>;
  readonly accept: (connection: Duplex) => Promise<void>;
}

export interface PeerSettings {
  /** 0 keeps the port closed. */
  readonly peerPort?: number | undefined;
  /** Listen on all addresses, even if the node's own is public. */
  readonly isPeerPortPublic?: boolean | undefined;
}

export class PeerPort {
  /** Undefined while the port is closed. */
  address: PeerAddress | undefined;
  readonly #components: PeerPortComponents;
  readonly #settings: PeerSettings;
  #listener: Listener | null = null;

  constructor(components: PeerPortComponents, settings: PeerSettings) {
    this.#components = components;
    this.#settings = settings;
  }

  /**
   * `host` is the node's address, or null if no other node needs the port. Never rejects. Calls
   * must not overlap.
   */
  async update(host: string | null): Promise<void> {
    const { isPeerPortPublic, peerPort } = this.#settings;
    const isWanted =
      host !== null && peerPort !== 0 && (isPeerPortPublic || isPrivateAddress(host));
    if (isWanted && host === this.address?.host) return;
    this.#listener?.close();
    [this.#listener, this.address] = [null, undefined];
    if (!isWanted) return;
    try {
      this.#listener = await this.#listen(isPeerPortPublic ? undefined : host);
      this.address = { host, port: this.#listener.port };
    } catch (error) {
      this.#components.logger.warn(
        { problem: String(error) },
        'cannot accept direct connections, so they are relayed; check --peer-port and --address',
      );
    }
  }

  /** Takes the following ports if the default is in use, as it is with two nodes on a machine. */
  async #listen(host: string | undefined): Promise<Listener> {
    const { peerPort } = this.#settings;
    for (let port = peerPort ?? DEFAULT_PEER_PORT; ; port += 1)
      try {
        return await listenToPeers({ host, port }, this.#components.accept);
      } catch (error) {
        const isTaken = error instanceof CodedError && error.code === 'port_in_use';
        if (!isTaken || peerPort !== undefined || port === LAST_DEFAULT_PORT) throw error;
      }
  }
}
