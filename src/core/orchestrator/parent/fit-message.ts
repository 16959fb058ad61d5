/**
 * Keeps a cluster's messages within the limits of the protocol. The cluster adds up and extends
 * what its children report, so valid reports of a hostile child can add up to an invalid message.
 * The parent would drop it and each later hello, which cuts off the other children too.
 */
import type * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { jsonSizeOf } from '../../model/messages/json-size.ts';
import { type UpMessage, upMessageSchema } from '../../model/messages/messages.ts';
import { type SummaryGroup, UNCLEAR } from '../../model/messages/summary.ts';

const TEXT_FIELDS = ['output', 'problem', 'reason', 'verifyProblem'];
const SHORT_TEXT_LENGTH = 32;
/** Room for the public key and the digests, which the link adds to a hello. */
const ADDED_BYTES = 32 * 1024;

/** Returns the same object if the message is valid. */
export function fitMessage<Message extends UpMessage>(message: Message): Message {
  const isTooLarge = jsonSizeOf(message) > limits.uplinkMessageBytes - ADDED_BYTES;
  if (!isTooLarge && upMessageSchema.safeParse(message).success) return message;
  const copy: Message = JSON.parse(JSON.stringify(message, isTooLarge ? shorten : undefined));
  // Validation stops after a number of issues, so one pass may not find them all.
  for (;;) {
    const issues = upMessageSchema.safeParse(copy).error?.issues ?? [];
    if (issues.filter((issue) => clamp(copy, issue)).length === 0) return copy;
  }
}

function shorten(key: string, value: unknown): unknown {
  if (typeof value === 'string')
    return TEXT_FIELDS.includes(key) ? value.slice(0, SHORT_TEXT_LENGTH) : value;
  if (key !== 'groups' || !Array.isArray(value)) return value;
  return value.map((group: SummaryGroup) => ({ ...group, labels: {}, unclearLabels: [UNCLEAR] }));
}

/** Sets the value to the limit that it has passed. Returns whether that has changed it. */
function clamp(message: object, issue: z.core.$ZodIssue): boolean {
  let owner: object | undefined = message;
  for (const key of issue.path.slice(0, -1)) owner &&= Reflect.get(owner, key);
  const key = issue.path.at(-1);
  if (!owner || key === undefined) return false;
  const value: unknown = Reflect.get(owner, key);
  if (typeof value === 'string' || Array.isArray(value)) {
    const length = issue.code === 'too_big' ? Number(issue.maximum) : value.length;
    return value.length > length && Reflect.set(owner, key, value.slice(0, length));
  }
  let clamped = value;
  if (issue.code === 'too_big') clamped = Number(issue.maximum);
  if (issue.code === 'too_small') clamped = Number(issue.minimum);
  // JSON has turned an infinite number into null.
  if (issue.code === 'invalid_type' && issue.expected === 'number') clamped = 0;
  return clamped !== value && Reflect.set(owner, key, clamped);
}
