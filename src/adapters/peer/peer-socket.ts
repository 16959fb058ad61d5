/**
 * One established WebSocket to a replica.
 *
 *  - peer-socket/close-once: The close is reported once, and no frame is received after it.
 *  - peer-socket/ping-on-silence: Silence counts only after something was sent. If no sign of life
 *    follows, one ping is sent, and if that gets no response either, the connection is closed. TCP
 *    alone would retry for a quarter of an hour, and would wait up to two minutes for its next
 *    attempt after the link has recovered. A quiesced group sends nothing, so it also exchanges no
 *    pings.
 *  - peer-socket/tcp-keep-alive: TCP keep-alive keeps the NAT mapping open without waking the
 *    process, and detects a lost machine.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import { ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { DialRank } from './dial-rank.ts';

/**
 * Many NATs forget an idle connection after two to five minutes. A lost machine is detected after
 * this time and ten probes, one second apart (libuv): half a minute in all. The price is three
 * packets a minute.
 */
const KEEPALIVE_MS = 20_000;
/** How long the peer may take to respond to a close. */
const CLOSE_TIMEOUT_MS = 1_000;

export interface PeerSocketEvents {
  /** Handles a text message. Returns false if it is invalid. */
  receivedText(text: string): boolean;
  received(frame: Uint8Array): void;
  /**
   * Called when the connection has closed. `reason` is for the log, and `silentMs` is how long the
   * peer had been silent.
   */
  ended(reason: string, silentMs: number): void;
}

export interface PeerSocketInit {
  readonly webSocket: WebSocket;
  readonly socket: Socket | null;
  readonly rank: DialRank;
  /**
   * After this much silence the peer is pinged, and after as much again the connection is closed.
   */
  readonly patienceMs: number;
}

export class PeerSocket {
  readonly rank: DialRank;
  readonly #clock: Clock;
  readonly #webSocket: WebSocket;
  readonly #events: PeerSocketEvents;
  readonly #patienceMs: number;
  #isEnded = false;
  /**
   * The time at which the oldest unanswered frame was sent, or null if the peer has shown a sign of
   * life since the last one.
   */
  #unansweredSinceMs: number | null = null;
  #cancelTimer: (() => void) | null = null;
  #isPinged = false;
  #sentBytes = 0;
  #acceptedBytes = 0;

  constructor(
    clock: Clock,
    { webSocket, socket, rank, patienceMs }: PeerSocketInit,
    events: PeerSocketEvents,
  ) {
    this.rank = rank;
    this.#clock = clock;
    this.#webSocket = webSocket;
    this.#events = events;
    this.#patienceMs = patienceMs;
    // Disable Nagle's algorithm, so that heartbeats and acknowledgements, which are only about 30
    // bytes, are not held back until earlier packets are acknowledged.
    socket?.setNoDelay();
    socket?.setKeepAlive(true, KEEPALIVE_MS);
    webSocket.on('message', (data, isBinary) => {
      this.#heard();
      if (this.#isEnded) return;
      if (isBinary && data instanceof Uint8Array) events.received(data);
      else if (isBinary || !events.receivedText(data.toString()))
        this.#fail('it sent an invalid frame', 'invalid_request', 0);
    });
    webSocket.on('ping', () => this.#heard());
    webSocket.on('pong', () => this.#heard());
    webSocket.on('close', (code, reason) =>
      this.#ended(`closed by the other end (${code} ${reason.toString()})`),
    );
    webSocket.on('error', (error) => this.#ended(error.message));
  }

  /** Sends a frame, or drops it if too many bytes are already queued (peer-link/bounded-queue). */
  send(frame: Uint8Array): void {
    if (this.#webSocket.bufferedAmount + frame.length <= limits.peerOutgoingBytes)
      this.#write(frame);
  }

  /**
   * Sends a control message. These are never repeated, so they may exceed the limit for frames by a
   * margin, beyond which the connection is closed.
   */
  sendText(text: string): void {
    const maxBytes = limits.peerOutgoingBytes + limits.peerFrameBytes;
    if (this.#webSocket.bufferedAmount > maxBytes) this.#webSocket.terminate();
    else this.#write(text);
  }

  #write(message: Uint8Array | string): void {
    if (this.#isEnded) return;
    this.#webSocket.send(message);
    this.#sentBytes += message.length;
    this.#unansweredSinceMs ??= this.#clock.elapsedMs();
    if (this.#cancelTimer === null) this.#startTimer(this.#patienceMs);
  }

  /** Closes the connection and tells the other end why. `ended` is not called. */
  end(code: ErrorCode): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#cancelTimer?.();
    closeWithError(this.#clock, this.#webSocket, code);
  }

  #startTimer(delayMs: number): void {
    this.#cancelTimer = this.#clock.startTimer(delayMs, () => {
      this.#cancelTimer = null;
      this.#checkSilence();
    });
  }

  #checkSilence(): void {
    // Bytes that the peer's TCP stack accepts count as a sign of life, because over a slow link the
    // response to a large batch takes long.
    const acceptedBytes = this.#sentBytes - this.#webSocket.bufferedAmount;
    const isMoving = this.#webSocket.bufferedAmount > 0 && acceptedBytes > this.#acceptedBytes;
    this.#acceptedBytes = acceptedBytes;
    if (isMoving) {
      this.#isPinged = false;
      this.#unansweredSinceMs = this.#clock.elapsedMs();
    }
    if (this.#unansweredSinceMs === null) return;
    const silentMs = this.#clock.elapsedMs() - this.#unansweredSinceMs;
    if (silentMs < this.#patienceMs) {
      this.#startTimer(this.#patienceMs - silentMs);
    } else if (!this.#isPinged) {
      this.#isPinged = true;
      this.#webSocket.ping();
      this.#startTimer(this.#patienceMs);
    } else this.#fail('it stopped responding', 'timed_out', silentMs);
  }

  #heard(): void {
    this.#unansweredSinceMs = null;
    this.#isPinged = false;
  }

  #fail(reason: string, code: ErrorCode, silentMs: number): void {
    if (this.#isEnded) return;
    this.end(code);
    this.#events.ended(reason, silentMs);
  }

  #ended(reason: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#cancelTimer?.();
    this.#webSocket.terminate();
    this.#events.ended(reason, 0);
  }
}

/**
 * Closes with a code of the error table. WebSockets reserve the numbers from 4000 on for
 * applications (RFC 6455, 7.4.2).
 */
export function closeWithError(
  clock: Clock,
  webSocket: WebSocket,
  code: ErrorCode,
  detail = '',
): void {
  const cancel = clock.startTimer(CLOSE_TIMEOUT_MS, () => webSocket.terminate());
  webSocket.once('close', cancel);
  webSocket.close(4000 + ERRORS[code].status, `${code}${detail}`);
}
