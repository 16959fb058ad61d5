/**
 * The stream from which the broker reads a child's packets. aedes handles all packets that it can
 * read at once, and one WebSocket message can hold two million of them (ADR 0020).
 *
 *  - broker/paced-input: Each connection gets a few packets in a turn of the event loop. The socket
 *    is paused while more are waiting.
 */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import { PacketSplitter } from './packet-splitter.ts';
import { streamOf } from './web-socket-stream.ts';

interface PacedStream {
  /** Fails if a packet is too large, or the child never reads the responses. */
  readonly stream: Duplex;
  /** Call this once CONNECT is accepted. aedes would refuse a packet that it reads before that. */
  readonly onConnected: () => void;
}

export function pacedStreamOf(webSocket: WebSocket, maxBytes: number): PacedStream {
  // With this mark, `_read` is called only when aedes has taken all earlier packets.
  const stream = streamOf(webSocket, { readableHighWaterMark: 1 });
  const push = stream.push.bind(stream);
  const splitter = new PacketSplitter(maxBytes);
  /** WebSocket messages. Null is the end of the stream. */
  const waiting: (Buffer | null)[] = [];
  let isWanted = true;
  /** Packets so far, at the end of this turn, and when the child had last read everything. */
  let [count, turnEnd, drainedAt] = [0, 1, 0];

  const beginTurn = () => {
    turnEnd += limits.uplinkTurnPackets;
    deliver();
  };
  const deliver = (): void => {
    try {
      while (isWanted && count < turnEnd && !stream.destroyed) {
        const chunk = waiting.shift();
        if (chunk === undefined) return void webSocket.resume();
        if (chunk === null) return void push(null);
        const read = splitter.read(chunk);
        if (read?.rest.length) waiting.unshift(read.rest);
        if (read) pass(read.packet);
      }
    } catch (error) {
      stream.destroy(error as Error);
    }
  };
  // After a read with several packets, aedes would not read again until a slow link has drained.
  const pass = (packet: Buffer) => {
    if (!stream.writableNeedDrain) drainedAt = count;
    count += 1;
    if (count - drainedAt > limits.uplinkUnreadPackets)
      throw new Error('the client is not reading its messages');
    if (count === turnEnd && count > 1) setImmediate(beginTurn);
    isWanted = false;
    push(packet);
  };
  // ws pushes each message, and pauses the socket if this returns false.
  stream.push = (chunk: Buffer | null) => {
    waiting.push(chunk);
    deliver();
    return waiting.length === 0;
  };
  stream._read = () => {
    isWanted = true;
    // Bytes that are pushed during a read would join the bytes being read.
    process.nextTick(deliver);
  };
  return { stream, onConnected: beginTurn };
}
