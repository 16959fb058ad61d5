/** Flow control and heartbeats, shared by both ends of a debug session's WebSocket. */

import { Readable } from 'node:stream';
import type { WebSocket } from 'ws';
import { limits } from '../core/base/limits/limits.ts';

export const SOCKET_OPTIONS = {
  perMessageDeflate: false,
  maxPayload: limits.debugFrameBytes,
  // Effectively disables the close timeout, because a pager may read the last frames much later.
  // Heartbeats detect a dead peer instead.
  closeTimeout: 2 ** 31 - 1,
};

/** How many frames may wait for a slow reader before the socket stops reading. */
const WAITING_FRAMES = 4;

export class DebugSocket {
  /** Ends when the socket closes, for whatever reason. */
  readonly frames: AsyncIterable<Buffer>;
  readonly #socket: WebSocket;

  /** `socket` must be open. `onHeartbeat` is called regularly while the other end responds. */
  constructor(socket: WebSocket, onHeartbeat: () => void = () => undefined) {
    const highWaterMark = WAITING_FRAMES;
    const frames = new Readable({ objectMode: true, highWaterMark, read: () => socket.resume() });
    this.#socket = socket;
    this.frames = frames;
    let silentMs = 0;
    for (const event of ['message', 'ping', 'pong'])
      socket.on(event, () => {
        silentMs = 0;
      });
    // Both ends send pings, because an end that has paused reading cannot respond to the other's.
    const heartbeats = setInterval(() => {
      silentMs = socket.isPaused ? 0 : silentMs + limits.debugHeartbeatMs;
      if (silentMs >= limits.debugSilenceMs) socket.terminate();
      else {
        socket.ping();
        onHeartbeat();
      }
    }, limits.debugHeartbeatMs);
    socket.on('message', (frame) => frames.push(frame) || socket.pause());
    socket.on('error', () => socket.terminate());
    socket.once('close', () => {
      clearInterval(heartbeats);
      frames.push(null);
    });
  }

  get isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN;
  }

  /** Resolves when the frame is sent. A closed socket discards it. */
  send(frame: Buffer): Promise<void> {
    return new Promise((resolve) => this.#socket.send(frame, () => resolve()));
  }

  /**
   * Closes the socket gracefully, so that the other end still receives all frames that were sent.
   */
  close(): void {
    this.#socket.removeAllListeners('message').resume();
    this.#socket.close(1000);
  }

  terminate(): void {
    this.#socket.terminate();
  }
}
