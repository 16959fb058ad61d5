/**
 * One client's link to an MQTT broker, which reconnects until it is closed. It is used by children,
 * and by an orchestrator with an external broker.
 *
 *  - broker-link/open-after-subscribe: The link counts as open once the broker has acknowledged the
 *    subscriptions. With TLS 1.3 a refused client sees a successful handshake, followed by a close.
 *  - broker-link/clean-session: Each session is a clean session on a new connection: no message of
 *    an earlier session is sent or received again. Messages in transit are lost when a session
 *    ends, and the listener is notified that it has ended (uplink/reopen-on-loss).
 *  - broker-link/single-qos: All messages have QoS 1 to preserve their order, because MQTT orders
 *    messages only within one QoS (MQTT 3.1.1, section 4.6). Overloaded brokers also drop QoS 0
 *    first.
 *  - broker-link/address-rotation: After a long session, the same address is retried immediately.
 *    The link moves to the next address after a failed attempt, a short session, or a session that
 *    timed out in silence. Once all addresses have been tried, it backs off
 *    (core/base/addresses.ts). Failures are reported once per round, not per attempt.
 */

import { MqttClient } from 'mqtt';
import type { Addresses, NextAddress } from '../../core/base/addresses.ts';
import { UNACKNOWLEDGED_MS } from '../../core/model/messages/heartbeat.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeepaliveSearch } from '../../services/links/core/keepalive.ts';
import { requestEcho } from './echo.ts';
import { LinkKeepalive } from './link-keepalive.ts';
import { SendBacklog } from './send-backlog.ts';
import { type BrokerTransport, openTransport, parseAddress, type TlsOptions } from './transport.ts';

/** A session that lasts this long counts as successful. */
const LASTING_MS = 20_000;
const DIAL_TIMEOUT_MS = 15_000;
const CLOSE_TIMEOUT_MS = 2_000;
const KEEPALIVE_S = 30;
/** A link with its own keepalive asks for the longest interval that the embedded broker allows. */
const RARE_KEEPALIVE_S = 600;
/**
 * How long the broker may stay silent while an acknowledgement is missing, if there are other
 * addresses to try. A child then fails over from a frozen parent before its work is reassigned.
 */
const SILENCE_OF_SEVERAL_MS = 5_000;
/** How many round trips are remembered. */
const ROUND_TRIPS = 10;

export interface BrokerLinkComponents {
  readonly clock: Clock;
}

export interface BrokerLinkOptions {
  readonly addresses: Addresses;
  readonly clientId: string;
  readonly subscriptions: readonly string[];
  /**
   * The MQTT last will. The broker publishes it if the link breaks, and the link publishes it
   * itself on a clean close.
   */
  readonly will: { readonly topic: string; readonly payload: string; readonly retain: boolean };
  /** Called for every connection, so that the next one uses a renewed certificate. */
  readonly tls: () => TlsOptions;
  /** Sent with the WebSocket upgrade, so an external broker does not get them. */
  readonly headers?: Record<string, string> | undefined;
  /**
   * The MQTT keep-alive interval. The client sends a ping after this many seconds of silence, and
   * closes the link if no response arrives within another half interval.
   */
  readonly keepaliveS?: number | undefined;
  /** Replaces MQTT's fixed keep-alive with the cheapest one that keeps the connection open. */
  readonly search?: KeepaliveSearch | undefined;
}

export interface BrokerLinkListener {
  opened(): void;
  received(topic: string, payload: Buffer): void;
  /**
   * Called when a session ends, and after a round of failed connection attempts even without an
   * earlier `opened`. `silentMs` is how long the broker had been silent.
   */
  closed(reason: string, silentMs: number): void;
}

interface Session {
  readonly host: string;
  readonly client: MqttClient;
  readonly transport: BrokerTransport;
  readonly backlog: SendBacklog;
  openedAtMs: number | null;
  heardAtMs: number;
  /** The number of messages that the broker has not acknowledged. */
  unacknowledged: number;
  /** How long the last acknowledgements took. */
  readonly roundTripsMs: number[];
  cancelWatch: (() => void) | null;
  keepalive: LinkKeepalive | null;
  /** Why the session ends, if the transport does not know it. */
  reason: string | null;
  /** Whether the session ends because the broker is silent. An immediate retry would fail too. */
  fellSilent: boolean;
}

export class BrokerLink {
  readonly #components: BrokerLinkComponents;
  readonly #options: BrokerLinkOptions;
  readonly #listener: BrokerLinkListener;
  #session: Session | null = null;
  /** The failures of this round, by address. */
  readonly #problems = new Map<string, string>();
  #cancelTimer: () => void = () => undefined;
  #wanted = false;

  /** Throws `invalid_request` if an address is invalid. */
  constructor(
    components: BrokerLinkComponents,
    options: BrokerLinkOptions,
    listener: BrokerLinkListener,
  ) {
    parseAddress(options.addresses.current);
    this.#components = components;
    this.#options = options;
    this.#listener = listener;
  }

  open(): void {
    this.#wanted = true;
    this.#dial();
  }

  get isOpen(): boolean {
    return this.#session !== null && this.#session.openedAtMs !== null;
  }

  /**
   * The shortest recent round-trip time, rounded up to whole milliseconds, or undefined before the
   * first measurement. The minimum is used because a busy broker responds late.
   */
  get roundTripMs(): number | undefined {
    const { roundTripsMs = [] } = this.#session ?? {};
    return roundTripsMs.length === 0 ? undefined : Math.ceil(Math.min(...roundTripsMs));
  }

  /** Drops the message if the link is not open. */
  publish(topic: string, payload: Buffer | string, retain = false): void {
    const session = this.#session;
    if (session === null || session.openedAtMs === null) return;
    if (!session.backlog.admits(payload.length, session.transport.stream.writableLength)) {
      this.reopen('the link is too slow for the outgoing messages');
      return;
    }
    this.#expectAcknowledgement(session);
    const sentMs = this.#components.clock.elapsedMs();
    session.client.publish(topic, payload, { qos: 1, retain }, (error) => {
      session.unacknowledged -= 1;
      if (!error) session.roundTripsMs.push(this.#components.clock.elapsedMs() - sentMs);
      if (session.roundTripsMs.length > ROUND_TRIPS) session.roundTripsMs.shift();
      // Ignore 'Connection closed', which all unacknowledged messages fail with when a session
      // ends. The session reports the real reason afterwards.
      if (error && error.message !== 'Connection closed') this.#fail(session, error.message);
    });
  }

  /** Tells the keepalive how long this session will be quiet between two messages. */
  expectHeartbeats(heartbeatMs: number): void {
    this.#session?.keepalive?.expectHeartbeats(heartbeatMs);
  }

  #expectAcknowledgement(session: Session): void {
    session.unacknowledged += 1;
    if (session.cancelWatch === null)
      this.#watchSilence(session, this.#components.clock.elapsedMs());
  }

  #startKeepalive(session: Session, search: KeepaliveSearch): LinkKeepalive {
    const { client, transport } = session;
    const { webSocket } = transport;
    let pings = 0;
    const keepalive = new LinkKeepalive({
      clock: this.#components.clock,
      search,
      setTcpKeepalive: transport.setKeepalive,
      requestEcho: webSocket && ((afterMs) => requestEcho(webSocket, afterMs)),
      ping: () => {
        pings += 1;
        this.#expectAcknowledgement(session);
        client.sendPing();
      },
    });
    // A ping with a payload is a probe (child-connection.ts), not the requested echo.
    webSocket?.on('ping', ({ length }) => length === 0 && session.keepalive?.echoReceived());
    client.on('packetreceive', ({ cmd }) => {
      if (cmd !== 'pingresp') return;
      session.unacknowledged -= pings;
      pings = 0;
    });
    return keepalive;
  }

  #stopKeepalive(session: Session, hasFailed: boolean): void {
    session.keepalive?.closed(hasFailed);
    session.keepalive = null;
  }

  /**
   * Ends the session if the broker stays silent while messages are unacknowledged. Uses one timer
   * per session instead of one per message.
   */
  #watchSilence(session: Session, fromMs: number): void {
    const { clock } = this.#components;
    const silenceMs = this.#options.addresses.isOnly ? UNACKNOWLEDGED_MS : SILENCE_OF_SEVERAL_MS;
    const leftMs = Math.max(session.heardAtMs, fromMs) + silenceMs - clock.elapsedMs();
    session.cancelWatch = clock.startTimer(leftMs, () => {
      session.cancelWatch = null;
      if (this.#session !== session || session.unacknowledged === 0) return;
      if (clock.elapsedMs() - Math.max(session.heardAtMs, fromMs) >= silenceMs)
        this.#fellSilent(session);
      else this.#watchSilence(session, fromMs);
    });
  }

  #fellSilent(session: Session): void {
    session.fellSilent = true;
    this.#fail(session, `${session.host} stopped responding`);
  }

  /** Ends the current session and reconnects. */
  reopen(reason: string): void {
    if (this.#session) this.#fail(this.#session, reason);
  }

  /** The listener is not called again after this. */
  async close(): Promise<void> {
    this.#wanted = false;
    this.#cancelTimer();
    const session = this.#session;
    this.#session = null;
    if (session === null) return;
    this.#stopKeepalive(session, false);
    const { client, transport } = session;
    const closed = new Promise<void>((resolve) => {
      transport.stream.once('close', resolve);
    });
    const cancelTimer = this.#components.clock.startTimer(CLOSE_TIMEOUT_MS, () =>
      transport.stream.destroy(),
    );
    if (session.openedAtMs === null) transport.stream.destroy();
    else {
      const { topic, payload, retain } = this.#options.will;
      client.publish(topic, payload, { qos: 1, retain }, () => client.end(false));
    }
    await closed;
    cancelTimer();
    session.cancelWatch?.();
  }

  #dial(): void {
    const { addresses, clientId, will, tls, keepaliveS, search } = this.#options;
    const url = parseAddress(addresses.current);
    const transport = openTransport(url, tls(), this.#options.headers);
    const client = new MqttClient(() => transport.stream, {
      clientId,
      protocolVersion: 4,
      clean: true,
      keepalive: keepaliveS ?? (search ? RARE_KEEPALIVE_S : KEEPALIVE_S),
      // Sending does not prove that the other side is alive, so messages may defer MQTT's ping only
      // if the link has its own keepalive.
      reschedulePings: search !== undefined && keepaliveS === undefined,
      reconnectPeriod: 0,
      connectTimeout: 2 * DIAL_TIMEOUT_MS,
      will: { topic: will.topic, payload: Buffer.from(will.payload), qos: 1, retain: will.retain },
      // Disable the library's cache of all 65,536 encoded 16-bit numbers. It takes 18 MB and saves
      // only a few allocations.
      writeCache: false,
      timerVariant: 'native',
    });
    const session: Session = {
      host: url.host,
      client,
      transport,
      backlog: new SendBacklog(),
      openedAtMs: null,
      heardAtMs: this.#components.clock.elapsedMs(),
      unacknowledged: 0,
      roundTripsMs: [],
      cancelWatch: null,
      keepalive: null,
      reason: null,
      fellSilent: false,
    };
    this.#session = session;
    transport.stream.on('data', () => {
      session.heardAtMs = this.#components.clock.elapsedMs();
      session.keepalive?.heard();
    });
    this.#watchDial(session, addresses.connectMs);
    client.on('connect', () => this.#subscribe(session));
    client.on('message', (topic, payload, packet) => {
      // Drop redelivered messages, because within a clean session the original has always arrived
      // first.
      if (this.#session === session && !packet.dup) this.#listener.received(topic, payload);
    });
    client.on('error', (error) => {
      const refused = /^Connection refused: /.test(error.message);
      if (refused)
        session.reason ??= `${url.host} refused the session: ${error.message.replace('Connection refused: ', '')}`;
      else if (error.message === 'Keepalive timeout') this.#fellSilent(session);
      else if (!('code' in error)) session.reason ??= error.message;
      transport.stream.destroy();
    });
    client.on('close', () => this.#ended(session));
  }

  /**
   * Fails the session if connecting takes too long. `connectMs` is a shorter timeout for the TCP
   * connection alone, or null if there are no other addresses to try.
   */
  #watchDial(session: Session, connectMs: number | null): void {
    const { clock } = this.#components;
    const giveUp = (afterMs: number) =>
      this.#fail(session, `${session.host} did not respond within ${afterMs / 1000} s`);
    this.#cancelTimer = clock.startTimer(connectMs ?? DIAL_TIMEOUT_MS, () => {
      if (connectMs === null) giveUp(DIAL_TIMEOUT_MS);
      else if (!session.transport.reached()) giveUp(connectMs);
      else
        this.#cancelTimer = clock.startTimer(DIAL_TIMEOUT_MS - connectMs, () =>
          giveUp(DIAL_TIMEOUT_MS),
        );
    });
  }

  #subscribe(session: Session): void {
    session.client.subscribe([...this.#options.subscriptions], { qos: 1 }, (error, granted) => {
      if (this.#session !== session) return;
      if (error || granted?.some(({ qos }) => qos > 2)) {
        this.#fail(session, `${session.host} refused the subscription`);
        return;
      }
      this.#cancelTimer();
      session.openedAtMs = this.#components.clock.elapsedMs();
      const { search } = this.#options;
      if (search) session.keepalive = this.#startKeepalive(session, search);
      this.#problems.clear();
      this.#options.addresses.succeeded();
      this.#listener.opened();
    });
  }

  #fail(session: Session, reason: string): void {
    if (this.#session !== session) return;
    session.reason ??= reason;
    session.transport.stream.destroy();
  }

  #ended(session: Session): void {
    if (this.#session !== session) return;
    this.#session = null;
    this.#cancelTimer();
    session.cancelWatch?.();
    this.#stopKeepalive(session, session.fellSilent || session.reason === null);
    const { clock } = this.#components;
    const { addresses } = this.#options;
    const reason = session.reason ?? this.#explain(session);
    if (session.openedAtMs === null) this.#problems.set(addresses.current, reason);
    const next = this.#nextStep(session);
    session.client.end(true);
    if (this.#wanted) this.#cancelTimer = clock.startTimer(next.pauseMs, () => this.#dial());
    const silentMs = clock.elapsedMs() - session.heardAtMs;
    if (session.openedAtMs !== null) this.#listener.closed(reason, silentMs);
    else if (next.isRoundOver) this.#roundFailed(silentMs);
  }

  #nextStep({ openedAtMs, fellSilent, transport }: Session): NextAddress {
    const { addresses } = this.#options;
    if (openedAtMs === null) return addresses.failed(transport.leader());
    if (this.#components.clock.elapsedMs() - openedAtMs < LASTING_MS) return addresses.lostEarly();
    return fellSilent ? addresses.timedOut() : addresses.lost();
  }

  /** Reports the failures in address order, so that identical rounds produce identical reports. */
  #roundFailed(silentMs: number): void {
    const reasons = [...this.#problems]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, reason]) => reason);
    this.#problems.clear();
    this.#listener.closed(reasons.join('; '), silentMs);
  }

  #explain(session: Session): string {
    const why = session.transport.explain();
    const early = session.openedAtMs === null && why.includes('closed the connection');
    return early
      ? `${why} before the session began; most likely it does not accept this certificate`
      : why;
  }
}
