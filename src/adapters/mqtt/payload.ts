/** Encodes and decodes messages as JSON, compressed on a metered link, and counts them. */
import { deflateSync, inflateSync } from 'node:zlib';
import type * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import {
  type DownMessage,
  encodeMessage,
  type UpMessage,
} from '../../core/model/messages/messages.ts';
import { parseBounded } from '../../core/model/validation.ts';
import { isTooDense, padIfDense } from '../../formats/json-density.ts';

/** Totals since the start, for metrics. Byte counts cover only the payloads. */
export interface UplinkCounters {
  messagesIn: number;
  messagesOut: number;
  bytesIn: number;
  bytesOut: number;
  /** Invalid messages that were received, and messages that were too large to send. */
  droppedInvalid: number;
}

export function newCounters(): UplinkCounters {
  return { messagesIn: 0, messagesOut: 0, bytesIn: 0, bytesOut: 0, droppedInvalid: 0 };
}

/** Logs a warning for the operator. The warning must not contain secrets. */
export type Warn = (message: string, details: Readonly<Record<string, string | number>>) => void;

/**
 * Only the first error is reported, so even a small message stops there. `reportInput` is at its
 * default, because the type requires a documented option. `async` is preset because zod would add
 * it to a copy of this object, which takes longer than validating a heartbeat.
 */
const FIRST_ISSUE = { reportInput: false, abortEarly: true, async: false };

/** The first byte of zlib's format (RFC 1950). A message in JSON begins with `{`. */
const ZLIB_HEADER = 0x78;

function inflate(payload: Buffer): Buffer | null {
  try {
    return inflateSync(payload, { maxOutputLength: limits.uplinkInflatedBytes });
  } catch {
    return null;
  }
}

function compress(text: Buffer): Buffer {
  const compressed = text.length <= limits.uplinkInflatedBytes ? deflateSync(text) : text;
  return compressed.length < text.length ? compressed : text;
}

/**
 * Returns the message, or null if it does not match `schema` or `type`. Invalid messages are
 * counted and passed to `warn`.
 */
export function decode<T extends { readonly type: string }>(
  schema: z.ZodMiniType<T>,
  type: string,
  payload: Buffer,
  counters: UplinkCounters,
  warn: (problem: string) => void,
): T | null {
  counters.messagesIn += 1;
  counters.bytesIn += payload.length;
  const refuse = (problem: string): null => {
    counters.droppedInvalid += 1;
    warn(problem);
    return null;
  };
  if (payload.length > limits.uplinkMessageBytes)
    return refuse(`${payload.length} bytes exceed the limit of ${limits.uplinkMessageBytes}`);
  const text = payload[0] === ZLIB_HEADER ? inflate(payload) : payload;
  if (text === null) return refuse('it is compressed, and damaged or too large');
  if (isTooDense(text)) return refuse('it has too many arrays and objects');
  let json: unknown;
  try {
    json = JSON.parse(text.toString('utf8'));
  } catch {
    return refuse('it is not JSON');
  }
  const parsed = parseBounded(schema, json, FIRST_ISSUE);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    return refuse(
      issue ? `${issue.path.join('.')}: ${issue.message}` : 'it does not match the schema',
    );
  }
  return parsed.data.type === type
    ? parsed.data
    : refuse(`a ${parsed.data.type} message arrived on the topic for ${type} messages`);
}

/**
 * Encodes a message as JSON. If it is larger than the receiver accepts, counts it as dropped and
 * returns null.
 */
export function encode(
  message: UpMessage | DownMessage,
  counters: UplinkCounters,
  isMetered = message.type === 'desired' && message.isMetered === true,
): Buffer | null {
  const text = padIfDense(Buffer.from(encodeMessage(message)));
  const payload = isMetered ? compress(text) : text;
  if (payload.length > limits.uplinkMessageBytes) {
    counters.droppedInvalid += 1;
    return null;
  }
  counters.messagesOut += 1;
  counters.bytesOut += payload.length;
  return payload;
}
