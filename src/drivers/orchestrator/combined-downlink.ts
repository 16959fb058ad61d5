/**
 * Combines several downlinks: the one to the node in this process, and the one to all other
 * children.
 */
import type { DownMessage } from '../../core/model/messages/messages.ts';
import type { Downlink, DownlinkListener } from '../../ports/uplink.ts';

export class CombinedDownlink implements Downlink {
  readonly #downlinks: readonly Downlink[];

  constructor(downlinks: readonly Downlink[]) {
    this.#downlinks = downlinks;
  }

  async open(listener: DownlinkListener): Promise<void> {
    for (const downlink of this.#downlinks) await downlink.open(listener);
  }

  /**
   * Sends the message through all downlinks. Only the one to which the child is connected delivers
   * it.
   */
  send(child: string, message: DownMessage): void {
    for (const downlink of this.#downlinks) downlink.send(child, message);
  }

  disconnect(child: string): void {
    for (const downlink of this.#downlinks) downlink.disconnect(child);
  }

  async close(): Promise<void> {
    for (const downlink of this.#downlinks) await downlink.close();
  }
}
