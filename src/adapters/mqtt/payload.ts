/** Encodes and decodes messages as JSON, and counts them. */
import type * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import {
  type DownMessage,
  encodeMessage,
  type UpMessage,
} from '../../core/model/messages/messages.ts';
import { isTooDense } from './density.ts';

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
 * Parse options that make zod stop at the first issue. Otherwise a message with a hundred thousand
 * invalid instances has a million issues, and zod throws a RangeError. `abortEarly` is
 * undocumented, but zod's own `validate` sets it. `reportInput` is at its default, and is only
 * there because the type requires a documented option. `async` is preset because zod copies this
 * object and sets that field for each message, and adding a new field would take longer than
 * validating a heartbeat.
 */
const FIRST_ISSUE = { reportInput: false, abortEarly: true, async: false };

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
  if (isTooDense(payload)) return refuse('it has too many arrays and objects');
  let json: unknown;
  try {
    json = JSON.parse(payload.toString('utf8'));
  } catch {
    return refuse('it is not JSON');
  }
  const parsed = schema.safeParse(json, FIRST_ISSUE);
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
export function encode(message: UpMessage | DownMessage, counters: UplinkCounters): Buffer | null {
  const payload = Buffer.from(encodeMessage(message));
  if (payload.length > limits.uplinkMessageBytes) {
    counters.droppedInvalid += 1;
    return null;
  }
  counters.messagesOut += 1;
  counters.bytesOut += payload.length;
  return payload;
}
