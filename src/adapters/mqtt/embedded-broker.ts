/**
 * The parent's side of the uplink: an MQTT broker inside the orchestrator, at `/mqtt` on its TLS
 * port. Clients have already been identified by their certificates.
 *
 *  - broker/only-node-publishes: A client whose id is the name in its certificate is the node
 *    itself. Only this client may publish, and only on the node's own topics. Its connection is the
 *    link. A second such client replaces the first one, whose link is reported as closed
 *    (uplink/reopen-on-loss). Copies of a machine are refused before they get here (ADR 0015).
 *  - broker/read-only-watchers: Clients with other ids and the same certificate are watchers, which
 *    may subscribe to the node's topics but not publish. Ids are scoped to their certificate, so no
 *    node can replace another node's client.
 *  - broker/arrival-order: A child's messages are handled in order of arrival, before aedes passes
 *    them to watchers (uplink/ordered-delivery, uplink/authenticated-sender).
 *  - broker/disconnect-slow-reader: A client that does not read is disconnected (see
 *    SendBacklog), and does not delay others (see FanOut).
 *  - broker/no-retained-state: No state outlives a connection: no retained messages, no stored
 *    sessions, QoS 1 at most.
 *  - broker/close-superseded: If another certificate has taken over the name, an old connection is
 *    closed before it sends or receives anything more.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import {
  Aedes,
  type AedesPublishPacket,
  type Client,
  type ConnectPacket,
  type PublishPacket,
  type Subscription,
} from 'aedes';
import mqttPacket from 'mqtt-packet';
import { type WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import { isFrugal } from '../../core/model/messages/heartbeat.ts';
import type { ChildPeer } from '../../core/model/messages/membership.ts';
import { type DownMessage, upMessageSchema } from '../../core/model/messages/messages.ts';
import type { ChildConnection, Downlink, DownlinkListener } from '../../ports/uplink.ts';
import { connectionOf } from './child-connection.ts';
import { ChildOrder } from './child-order.ts';
import { serveEchoes } from './echo.ts';
import { FanOut } from './fan-out.ts';
import { pacedStreamOf } from './paced-stream.ts';
import { decode, encode, newCounters, type UplinkCounters, type Warn } from './payload.ts';
import { SendBacklog } from './send-backlog.ts';
import { maySubscribe, parseUpTopic, topicOf } from './topics.ts';

export interface EmbeddedBrokerComponents {
  readonly warn: Warn;
  /**
   * Whether the name still belongs to this certificate. False if the node was removed and another
   * one has joined under its name.
   */
  readonly keepsName: (peer: ChildPeer) => boolean;
}

/** Includes the topic and the MQTT headers. */
const PACKET_BYTES_MAX = limits.uplinkMessageBytes + 1024;
const CONNECT_TIMEOUT_MS = 10_000;
/**
 * The broker disconnects a client that is silent for one and a half times its keep-alive interval
 * (MQTT 3.1.1, section 3.1.2.10). In seconds.
 */
const KEEPALIVE_MAX_S = 600;
/**
 * After this much silence, TCP sends a keep-alive probe to the child's machine once a second, and
 * closes the connection after ten seconds without a response. With thousands of children, this
 * detects a dead child sooner than missing heartbeats would. A frugal link is not probed.
 */
const PROBE_AFTER_MS = 5_000;
/** How long a child may take to accept pending messages before it is disconnected. */
const FLUSH_TIMEOUT_MS = 1_000;
/**
 * aedes sends heartbeats to other brokers. There are none, but the heartbeats cannot be disabled.
 */
const AEDES_HEARTBEAT_MS = 86_400_000;

type Refusal = (error?: Error | null) => void;

export class EmbeddedBroker implements Downlink {
  readonly counters: UplinkCounters = newCounters();
  readonly #warn: Warn;
  readonly #keepsName: EmbeddedBrokerComponents['keepsName'];
  #sockets = newSocketServer();
  readonly #peers = new WeakMap<Client, ChildPeer>();
  readonly #backlogs = new WeakMap<Client, SendBacklog>();
  readonly #connections = new Map<string, number>();
  /** The links of the nodes, by name (broker/only-node-publishes). */
  readonly #links = new Map<string, Client>();
  /** For each child, a promise that resolves when aedes has written the last message sent to it. */
  readonly #sending = new Map<string, Promise<void>>();
  readonly #order = new ChildOrder();
  #watchers = 0;
  #aedes: Aedes | null = null;
  #listener: DownlinkListener | null = null;

  constructor(components: EmbeddedBrokerComponents) {
    this.#warn = components.warn;
    this.#keepsName = components.keepsName;
  }

  async open(listener: DownlinkListener): Promise<void> {
    // Disable the library's cache of all 65,536 encoded 16-bit numbers. It takes 18 MB and saves
    // only a few allocations.
    mqttPacket.writeToStream.cacheNumbers = false;
    this.#listener = listener;
    this.#sockets = newSocketServer();
    const aedes = await Aedes.createBroker({
      mq: new FanOut(),
      concurrency: 0,
      // A slow link stays open as long as it makes progress; broker/disconnect-slow-reader and the
      // keep-alive detect stalled links. With 0, pending writes would take aedes quadratic time.
      drainTimeout: 2 ** 31 - 1,
      connectTimeout: CONNECT_TIMEOUT_MS,
      keepaliveLimit: KEEPALIVE_MAX_S,
      heartbeatInterval: AEDES_HEARTBEAT_MS,
      maxClientsIdLength: 256,
      preConnect: (client, packet, done) => this.#connecting(client, packet, done),
      authorizePublish: (client, packet, done) => this.#publishing(client, packet, done),
      authorizeSubscribe: (client, subscription, done) =>
        this.#subscribing(client, subscription, done),
      authorizeForward: (client, packet) => this.#forwarding(client, packet),
    });
    aedes.on('client', (client) => this.#registered(client));
    aedes.on('clientDisconnect', (client) => this.#disconnected(client));
    const failed = (client: Client, error: Error): void =>
      this.#warn('An MQTT client was disconnected', {
        child: this.#peers.get(client)?.name ?? '',
        client: client.id ?? '',
        reason: error.message,
      });
    aedes.on('clientError', failed);
    aedes.on('connectionError', failed);
    this.#aedes = aedes;
  }

  /** Accepts an upgrade request of the child in the client's certificate. Null if that fails. */
  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    peer: ChildPeer,
  ): ChildConnection | null {
    const aedes = this.#aedes;
    const open = this.#connections.get(peer.name) ?? 0;
    if (aedes === null || open > limits.uplinkWatchers) {
      this.#warn('An MQTT connection was refused', { child: peer.name, open });
      const status = aedes === null ? '503 Service Unavailable' : '429 Too Many Requests';
      socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`, () => socket.destroy());
      return null;
    }
    let connection: ChildConnection | null = null;
    // Without `verifyClient`, ws calls back synchronously or not at all.
    this.#sockets.handleUpgrade(request, socket, head, (webSocket) => {
      this.#attach(aedes, webSocket, request, peer);
      connection = connectionOf(webSocket);
    });
    return connection;
  }

  send(child: string, message: DownMessage): void {
    if (this.#aedes === null || !this.#order.isOpen(child)) return;
    if (message.type === 'desired') this.#setKeepalive(child, !isFrugal(message.heartbeatMs));
    const payload = encode(message, this.counters);
    if (payload === null) {
      this.#warn('A message to a child is too large to be sent', { child, type: message.type });
      return;
    }
    const packet = {
      cmd: 'publish',
      topic: topicOf(child, message.type),
      payload,
      qos: 1,
      retain: false,
      dup: false,
    } as const;
    const sent = new Promise<void>((resolve) => this.#aedes?.publish(packet, () => resolve()));
    this.#sending.set(child, sent);
    void sent.then(() => {
      if (this.#sending.get(child) === sent) this.#sending.delete(child);
    });
  }

  /**
   * Closes the child's link. Flushes pending messages first, so that a removed child learns which
   * instances to stop.
   */
  disconnect(child: string): void {
    const link = this.#links.get(child);
    if (!link) return;
    const timeout = delay(FLUSH_TIMEOUT_MS, undefined, { ref: false });
    void Promise.race([this.#sending.get(child), timeout]).then(() => link.close());
  }

  async close(): Promise<void> {
    const aedes = this.#aedes;
    this.#aedes = null;
    this.#listener = null;
    if (aedes === null) return;
    const closed = new Promise<void>((resolve) => aedes.close(resolve));
    await Promise.race([closed, delay(FLUSH_TIMEOUT_MS, undefined, { ref: false })]);
    // Terminate the remaining sockets, because a client behind a broken link never responds to a
    // close and would delay the broker's next start.
    for (const webSocket of this.#sockets.clients) webSocket.terminate();
    await closed;
    this.#sockets.close();
    for (const child of this.#order.endAll()) this.#links.delete(child);
  }

  #setKeepalive(child: string, isEnabled: boolean): void {
    // Node skips the system call if nothing changes.
    this.#links.get(child)?.req?.socket.setKeepAlive(isEnabled, PROBE_AFTER_MS);
  }

  #attach(aedes: Aedes, webSocket: WebSocket, request: IncomingMessage, peer: ChildPeer): void {
    const { name } = peer;
    request.socket.setKeepAlive(true, PROBE_AFTER_MS);
    serveEchoes(webSocket);
    this.#connections.set(name, (this.#connections.get(name) ?? 0) + 1);
    webSocket.once('close', () => {
      const rest = (this.#connections.get(name) ?? 1) - 1;
      if (rest === 0) this.#connections.delete(name);
      else this.#connections.set(name, rest);
    });
    const { onConnected, stream } = pacedStreamOf(webSocket, PACKET_BYTES_MAX);
    this.#peers.set(aedes.handle(stream, request).once('connected', onConnected), peer);
  }

  #peerOf(client: Client | null): ChildPeer | undefined {
    return client ? this.#peers.get(client) : undefined;
  }

  /**
   * The node's name if this client is its link (broker/only-node-publishes), or null for a watcher.
   */
  #nodeOf(client: Client | null): string | null {
    const peer = this.#peerOf(client);
    return peer !== undefined && peer.name === client?.id ? peer.name : null;
  }

  #connecting(
    client: Client,
    packet: ConnectPacket,
    done: (error: Error | null, success: boolean) => void,
  ): void {
    const peer = this.#peerOf(client);
    if (peer === undefined) {
      done(new Error('the connection is not authenticated'), false);
      return;
    }
    packet.clean = true;
    if (packet.clientId !== peer.name) {
      this.#watchers += 1;
      packet.clientId = `${peer.name}/${packet.clientId || this.#watchers}`;
      delete packet.will;
    }
    done(null, true);
  }

  #registered(client: Client): void {
    const name = this.#nodeOf(client);
    if (name === null) return;
    const previous = this.#links.get(name);
    this.#links.set(name, client);
    if (previous && previous !== client) {
      previous.close();
      this.#endSession(name);
    }
  }

  #disconnected(client: Client): void {
    const name = this.#nodeOf(client);
    if (name === null || this.#links.get(name) !== client) return;
    this.#links.delete(name);
    this.#endSession(name);
  }

  #endSession(child: string): void {
    if (this.#order.end(child)) this.#listener?.closed(child);
  }

  #publishing(client: Client | null, packet: PublishPacket, done: Refusal): void {
    const peer = this.#peerOf(client);
    if (peer && !this.#keepsName(peer)) {
      done(new Error('its name belongs to another certificate'));
      return;
    }
    const name = this.#nodeOf(client);
    const target = parseUpTopic(packet.topic);
    if (name === null || target?.child !== name || packet.qos > 1) {
      done(
        new Error(
          `the client may not publish on ${packet.topic.slice(0, 128)} with QoS ${packet.qos}`,
        ),
      );
      return;
    }
    packet.retain = false;
    if (target.leaf === 'gone' || this.#received(name, target.leaf, packet.payload)) done(null);
    else done(new Error('a report is missing from the session'));
  }

  /** Handles a hello or a report from a child. Returns false if the session is broken. */
  #received(child: string, leaf: 'hello' | 'report', payload: Buffer | string): boolean {
    const bytes = typeof payload === 'string' ? Buffer.from(payload) : payload;
    const message = decode(upMessageSchema, leaf, bytes, this.counters, (problem) =>
      this.#warn('A message from a child is not valid', { child, type: leaf, problem }),
    );
    if (message === null) return true;
    const wasOpen = this.#order.isOpen(child);
    const verdict = this.#order.judge(child, message);
    if (verdict === 'begins' && wasOpen) this.#listener?.closed(child);
    if (verdict === 'begins' || verdict === 'follows') this.#listener?.received(child, message);
    return verdict !== 'broken';
  }

  #subscribing(
    client: Client,
    wanted: Subscription,
    done: (error: Error | null, granted?: Subscription | null) => void,
  ): void {
    const peer = this.#peerOf(client);
    const allowed = peer !== undefined && maySubscribe(peer.name, wanted.topic);
    if (wanted.qos > 1) wanted.qos = 1;
    done(null, allowed ? wanted : null);
  }

  #forwarding(client: Client, packet: AedesPublishPacket): AedesPublishPacket | null {
    const peer = this.#peerOf(client);
    if (peer && !this.#keepsName(peer)) {
      client.conn.destroy(new Error('its name belongs to another certificate'));
      return null;
    }
    const backlog = this.#backlogs.get(client) ?? new SendBacklog();
    this.#backlogs.set(client, backlog);
    if (backlog.admits(packet.payload.length, client.conn.writableLength)) return packet;
    client.conn.destroy(new Error('the client is not reading its messages'));
    return null;
  }
}

function newSocketServer(): WebSocketServer {
  return new WebSocketServer({
    noServer: true,
    clientTracking: true,
    perMessageDeflate: false,
    maxPayload: PACKET_BYTES_MAX,
  });
}
