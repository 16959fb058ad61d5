/**
 * The child's side of the uplink, over MQTT. It connects to the broker inside the leading replica
 * of its orchestrator (`https://`), or to an external broker (`mqtts://`). The broker of an
 * orchestrator runs only while the orchestrator serves. With an external broker, the link counts as
 * open only while the orchestrator is connected to it.
 */

import * as z from 'zod/mini';
import type { Addresses } from '../../core/base/addresses.ts';
import { boundedString } from '../../core/base/length-checks.ts';
import {
  type DownMessage,
  downMessageSchema,
  type UpMessage,
} from '../../core/model/messages/messages.ts';
import type { Uplink, UplinkListener } from '../../ports/uplink.ts';
import { KeepaliveSearch } from '../../services/links/core/keepalive.ts';
import { BrokerLink, type BrokerLinkComponents } from './broker-link.ts';
import { decode, encode, newCounters, type UplinkCounters, type Warn } from './payload.ts';
import { PARENT_TOPIC, topicOf } from './topics.ts';
import { parseAddress, type TlsOptions } from './transport.ts';

export interface MqttUplinkComponents extends BrokerLinkComponents {
  readonly warn: Warn;
}

export interface MqttUplinkOptions {
  /**
   * The orchestrator's replicas as `https://host:port`, or an external broker as
   * `mqtts://host:port`.
   */
  readonly addresses: Addresses;
  /** The name of the child, which is the common name in its certificate. */
  readonly name: string;
  /**
   * Returns the TLS options. Called for every connection, so that a renewed certificate takes
   * effect.
   */
  readonly tls: () => TlsOptions;
  /** Sent with the WebSocket upgrade, so an external broker does not get them. */
  readonly headers?: Record<string, string> | undefined;
  readonly keepaliveS?: number | undefined;
  /** Lets the caller use the result for its other connections to the parent. */
  readonly search?: KeepaliveSearch | undefined;
}

/**
 * What an orchestrator publishes about itself on an external broker: a new id after each
 * connection, and null when it disconnects.
 */
export const presenceSchema = z.object({ parent: z.nullable(boundedString(64)) });

export class MqttUplink implements Uplink {
  readonly counters: UplinkCounters = newCounters();
  readonly #name: string;
  readonly #link: BrokerLink;
  readonly #warn: Warn;
  readonly #external: boolean;
  #listener: UplinkListener | null = null;
  #subscribed = false;
  #parent: string | null = null;
  #open = false;
  /** Kept between sessions, so that the next hello is compressed too. */
  #isMetered = false;

  constructor(components: MqttUplinkComponents, options: MqttUplinkOptions) {
    const { addresses, name, tls, keepaliveS, search = new KeepaliveSearch() } = options;
    this.#name = name;
    this.#warn = components.warn;
    this.#external = parseAddress(addresses.current).protocol === 'mqtts:';
    const topics = [topicOf(name, 'desired'), topicOf(name, 'stream'), topicOf(name, 'close')];
    this.#link = new BrokerLink(
      components,
      {
        addresses,
        tls,
        keepaliveS,
        search,
        clientId: name,
        headers: options.headers,
        subscriptions: this.#external ? [...topics, PARENT_TOPIC] : topics,
        will: { topic: topicOf(name, 'gone'), payload: '{}', retain: false },
      },
      {
        opened: () => {
          this.#subscribed = true;
          this.#settle();
        },
        received: (topic, payload) => this.#received(topic, payload),
        closed: (reason, silentMs) => this.#linkClosed(reason, silentMs),
      },
    );
  }

  /** The round-trip time to the broker. */
  get roundTripMs(): number | undefined {
    return this.#link.roundTripMs;
  }

  open(listener: UplinkListener): void {
    this.#listener = listener;
    this.#link.open();
  }

  send(message: UpMessage): void {
    if (!this.#open) return;
    const payload = encode(message, this.counters, this.#isMetered);
    if (payload) this.#link.publish(topicOf(this.#name, message.type), payload);
    else this.#warn('A message to the parent is too large to be sent', { type: message.type });
  }

  reopen(reason: string): void {
    this.#link.reopen(reason);
  }

  close(): Promise<void> {
    this.#listener = null;
    this.#open = false;
    return this.#link.close();
  }

  #received(topic: string, payload: Buffer): void {
    if (topic === PARENT_TOPIC) this.#presence(payload);
    else if (topic === topicOf(this.#name, 'close'))
      this.#link.reopen('the parent closed the session');
    else this.#message(topic.slice(topic.lastIndexOf('/') + 1), payload);
  }

  #message(type: string, payload: Buffer): void {
    const message: DownMessage | null = decode(
      downMessageSchema,
      type,
      payload,
      this.counters,
      (problem) => this.#warn('A message from the parent is not valid', { type, problem }),
    );
    if (!message || !this.#open) return;
    if (message.type === 'desired') {
      this.#isMetered = message.isMetered === true;
      this.#link.expectHeartbeats(message.heartbeatMs);
    }
    this.#listener?.received(message);
  }

  #presence(payload: Buffer): void {
    let parent: string | null = null;
    try {
      const parsed = presenceSchema.safeParse(JSON.parse(payload.toString('utf8')));
      if (parsed.success) parent = parsed.data.parent;
    } catch {
      // Treat an invalid message as meaning that no orchestrator is connected.
    }
    if (parent === null) {
      this.#parent = null;
      this.#end('no orchestrator is connected to the broker');
      return;
    }
    if (parent === this.#parent) return;
    if (this.#open) this.#end('the orchestrator restarted');
    this.#parent = parent;
    this.#settle();
  }

  #settle(): void {
    if (this.#open || !this.#subscribed || (this.#external && this.#parent === null)) return;
    this.#open = true;
    this.#listener?.opened();
  }

  #linkClosed(reason: string, silentMs: number): void {
    this.#subscribed = false;
    this.#parent = null;
    this.#end(reason, silentMs);
  }

  #end(reason: string, silentMs = 0): void {
    this.#open = false;
    this.#listener?.closed(reason, silentMs);
  }
}
