/** The parent's end of all simulated uplinks of its children. */
import { assert } from '../core/base/assert.ts';
import { limits } from '../core/base/limits/limits.ts';
import {
  type DownMessage,
  encodeMessage,
  upMessageSchema,
} from '../core/model/messages/messages.ts';
import type { Downlink, DownlinkListener } from '../ports/uplink.ts';
import type { ProcessLifetime } from './kernel/machine-clock.ts';
import type { UplinkConnection, UplinkNetwork } from './uplink-network.ts';

export class DownlinkEnd implements Downlink {
  readonly name: string;
  readonly lifetime: ProcessLifetime;
  readonly #network: UplinkNetwork;
  readonly #connections = new Map<string, UplinkConnection>();
  #listener: DownlinkListener | null = null;

  constructor(network: UplinkNetwork, name: string, lifetime: ProcessLifetime) {
    this.#network = network;
    this.name = name;
    this.lifetime = lifetime;
  }

  async open(listener: DownlinkListener): Promise<void> {
    if (this.lifetime.isOver) return;
    this.#listener = listener;
    this.#network.listen(this.name, this);
  }

  send(child: string, message: DownMessage): void {
    const connection = this.#connections.get(child);
    if (!connection?.hasHello) return;
    const text = encodeMessage(message);
    assert(
      text.length <= limits.uplinkMessageBytes,
      `${this.name} sends ${text.length} bytes in one message`,
    );
    this.#network.put(connection, 'down', text);
  }

  disconnect(child: string): void {
    const connection = this.#connections.get(child);
    this.#network.later(0, () => {
      if (connection) this.#network.closeParentEnd(connection, 'disconnected');
    });
  }

  async close(): Promise<void> {
    this.#listener = null;
    this.#network.stopListening(this.name, this);
    for (const connection of this.#connections.values())
      this.#network.closeParentEnd(connection, 'the parent has stopped');
  }

  /** Accepts a child. If the end of its earlier connection was not noticed, it ends now. */
  accept(connection: UplinkConnection): void {
    const earlier = this.#connections.get(connection.child);
    if (earlier) this.#network.closeParentEnd(earlier, 'replaced');
    this.#connections.set(connection.child, connection);
    this.#network.connections.add(connection);
  }

  received(connection: UplinkConnection, text: string): void {
    if (!connection.parentOpen || this.lifetime.isOver) return;
    const message = upMessageSchema.parse(JSON.parse(text));
    if (message.type === 'hello') connection.hasHello = true;
    this.#network.carried.count(message, text, connection.uplink.machine, this.name);
    this.#listener?.received(connection.child, message);
  }

  closed(connection: UplinkConnection, reason: string): void {
    if (this.#connections.get(connection.child) === connection)
      this.#connections.delete(connection.child);
    if (this.lifetime.isOver || !connection.hasHello) return;
    this.#network.components.trace.add(this.name, `link with ${connection.child} ends: ${reason}`);
    this.#listener?.closed(connection.child);
  }
}
