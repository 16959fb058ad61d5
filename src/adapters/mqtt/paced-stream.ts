/**
 * The stream from which the broker reads a child's packets. aedes handles all packets that it can
 * read at once, and one WebSocket message can hold two million of them (ADR 0126).
 *
 *  - broker/paced-input: Each connection gets a few packets in a turn of the event loop. The socket
 *    is paused while more are waiting.
 */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import { PacketLimit } from './packet-limit.ts';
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
  const packets = new PacketLimit(maxBytes);
  /** Null is the end of the stream. */
  const waiting: (Buffer | null)[] = [];
  let isWanted = true;
  /** Values of `packets.count`: where this turn ends, and when the child had read everything. */
  let [turnEnd, drainedAt] = [1, 0];

  const beginTurn = () => {
    turnEnd += limits.uplinkTurnPackets;
    deliver();
  };
  const deliver = (): void => {
    const [chunk] = waiting;
    if (!isWanted || packets.count === turnEnd || stream.destroyed) return;
    if (chunk === undefined) return void webSocket.resume();
    if (chunk === null) return void push(waiting.shift());
    if (!stream.writableNeedDrain) drainedAt = packets.count;
    // After a read with several packets, aedes would not read again until a slow link has drained.
    const length = packets.scan(chunk);
    if (length === null)
      stream.destroy(new Error(`it sent a packet of more than ${maxBytes} bytes`));
    else if (packets.count - drainedAt > limits.uplinkUnreadPackets)
      stream.destroy(new Error('the client is not reading its messages'));
    else pass(chunk, length);
  };
  const pass = (chunk: Buffer, length: number) => {
    if (length === chunk.length) waiting.shift();
    else waiting[0] = chunk.subarray(length);
    if (packets.count === turnEnd && turnEnd > 1) setImmediate(beginTurn);
    isWanted = false;
    push(chunk.subarray(0, length));
  };
  // ws pushes each message, and pauses the socket if this returns false.
  stream.push = (chunk: Buffer | null) => {
    if (chunk?.length !== 0) waiting.push(chunk);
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
