/**
 * The frames of a debug session: one byte for the channel, then the payload
 * (docs/how-to/debugging.md). A WebSocket carries one frame in each message. In a stream, its
 * length precedes it in four bytes.
 */

import type { Writable } from 'node:stream';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { ChunkReader } from '../../../formats/chunk-reader.ts';
import {
  type DebugControl,
  type DebugOrder,
  debugControlSchema,
  debugOrderSchema,
} from '../core/schema.ts';

/** Indexed by channel number. An empty frame on the `input` channel closes the input. */
const CHANNELS = ['input', 'output', 'errors', 'control'] as const;
const LENGTH_BYTES = 4;

export type DataChannel = Exclude<(typeof CHANNELS)[number], 'control'>;
export type DebugFrame = { readonly type: DataChannel; readonly bytes: Buffer } | DebugControl;

export const END_OF_INPUT = Buffer.of(CHANNELS.indexOf('input'));

export function* dataFrames(channel: DataChannel, bytes: Uint8Array): Generator<Buffer> {
  const step = limits.debugFrameBytes - 1;
  for (let at = 0; at < bytes.length; at += step)
    yield Buffer.concat([Buffer.of(CHANNELS.indexOf(channel)), bytes.subarray(at, at + step)]);
}

export function controlFrame(control: DebugControl): Buffer {
  const json = Buffer.from(JSON.stringify(control));
  return Buffer.concat([Buffer.of(CHANNELS.indexOf('control')), json]);
}

export function failureFrame({ code, details, message }: CodedError): Buffer {
  const problem = [withoutTitle(code, message), ...details.map((one) => one.message)].join('; ');
  return controlFrame({ type: 'failed', code, problem });
}

/**
 * Parses a frame. Returns null for a frame that this release does not recognise, which receivers
 * ignore (ADR 0005).
 */
export function parseFrame(frame: Buffer): DebugFrame | null {
  const channel = CHANNELS[frame[0] ?? CHANNELS.length];
  if (channel === undefined) return null;
  const bytes = frame.subarray(1);
  if (channel !== 'control') return { type: channel, bytes };
  return parseBounded(debugControlSchema, parseJson(bytes.toString())).data ?? null;
}

/** Encodes an order as the value of `DEBUG_HEADER`. */
export function formatOrder(order: DebugOrder): string {
  return Buffer.from(JSON.stringify(order)).toString('base64url');
}

export function parseOrder(header: unknown): DebugOrder {
  const json = Buffer.from(String(header), 'base64url').toString();
  const order = parseBounded(extensible(debugOrderSchema), parseJson(json));
  if (order.success) return order.data;
  throw new CodedError(
    'node_unsuitable',
    'its version of tendril does not support this kind of session',
  );
}

/**
 * Splits a stream into frames. Rejects if the stream fails, or if a frame is too large or
 * incomplete.
 */
export async function* readFrames(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const incomplete = () => new CodedError('unreachable', 'the connection to the node was lost');
  const reader = new ChunkReader(stream, incomplete);
  while (await reader.hasMore()) {
    const length = (await reader.take(LENGTH_BYTES)).readUInt32BE();
    if (length > limits.debugFrameBytes)
      throw new CodedError('too_large', 'a frame of the debug session exceeds the size limit');
    yield await reader.take(length);
  }
}

export function writeFrame(stream: Writable, frame: Buffer): Promise<void> {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(frame.length);
  return writeBytes(stream, Buffer.concat([length, frame]));
}

/** Sends a heartbeat frame, unless the stream's buffer is full. */
export function sendHeartbeat(stream: Writable): void {
  if (!stream.writableNeedDrain) void writeFrame(stream, controlFrame({ type: 'heartbeat' }));
}

/**
 * Writes the bytes, and resolves when the stream can accept more. If the stream is closed, the
 * bytes are discarded.
 */
export async function writeBytes(stream: Writable, bytes: Uint8Array): Promise<void> {
  if (!stream.writable || stream.write(bytes)) return;
  await new Promise<void>((resolve) => {
    const done = (): void => {
      stream.off('drain', done).off('close', done);
      resolve();
    };
    stream.on('drain', done).on('close', done);
  });
}
