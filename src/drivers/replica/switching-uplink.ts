/**
 * An uplink that can switch to another parent. The node in a replica's process needs this when
 * another replica becomes its parent (local-parent.ts). Each switch ends the session
 * (uplink/reopen-on-loss).
 */
import type { UpMessage } from '../../core/model/messages/messages.ts';
import type { Uplink, UplinkListener } from '../../ports/uplink.ts';

export class SwitchingUplink implements Uplink {
  #current: Uplink | null = null;
  #isOpen = false;
  #listener: UplinkListener | null = null;

  /**
   * Switches to the uplink `next`. If `next` is null, the uplink stays closed until the next
   * switch.
   */
  switchTo(next: Uplink | null, reason: string): void {
    const previous = this.#current;
    if (previous === next) return;
    this.#current = next;
    void previous?.close();
    if (this.#isOpen) {
      this.#isOpen = false;
      this.#listener?.closed(reason);
    }
    if (this.#listener && next) this.#openCurrent(next, this.#listener);
  }

  open(listener: UplinkListener): void {
    this.#listener = listener;
    if (this.#current) this.#openCurrent(this.#current, listener);
  }

  send(message: UpMessage): void {
    this.#current?.send(message);
  }

  reopen(reason: string): void {
    this.#current?.reopen(reason);
  }

  async close(): Promise<void> {
    this.#listener = null;
    await this.#current?.close();
  }

  #openCurrent(uplink: Uplink, listener: UplinkListener): void {
    const isCurrent = () => this.#current === uplink && this.#listener === listener;
    uplink.open({
      opened: () => {
        if (!isCurrent()) return;
        this.#isOpen = true;
        listener.opened();
      },
      received: (message) => {
        if (isCurrent()) listener.received(message);
      },
      closed: (reason, silentMs) => {
        if (!isCurrent()) return;
        this.#isOpen = false;
        listener.closed(reason, silentMs);
      },
    });
  }
}
