/** What the members of one level of the tree have done, and the links between two levels. */
import { decode, encode, newCounters } from '../../src/adapters/mqtt/payload.ts';
import { assert, must } from '../../src/core/base/assert.ts';
import {
  type DownMessage,
  downMessageSchema,
  type UpMessage,
  upMessageSchema,
} from '../../src/core/model/messages/messages.ts';

export const LEVEL_NAMES = ['root', 'region', 'cluster'] as const;
export type LevelName = (typeof LEVEL_NAMES)[number];

/** A message as it travels. */
export interface Payload {
  readonly type: string;
  readonly bytes: Buffer;
}

export interface LevelTotals {
  readonly cpuMs: number;
  /** On the links to the children, in both directions. */
  readonly messages: number;
  readonly bytes: number;
}

/** Messages are encoded and checked as on a real link, so the same limits apply. */
export class Level {
  readonly #counters = newCounters();
  #cpuMs = 0;
  largestMessageBytes = 0;

  get totals(): LevelTotals {
    const { bytesOut: bytes, messagesOut: messages } = this.#counters;
    return { cpuMs: this.#cpuMs, messages, bytes };
  }

  /** Counts the CPU time of `work` for this level. */
  measure(work: () => void): void {
    const before = process.cpuUsage();
    work();
    const { system, user } = process.cpuUsage(before);
    this.#cpuMs += (system + user) / 1_000;
  }

  encode(message: UpMessage | DownMessage): Payload {
    const bytes = must(encode(message, this.#counters), 'the message fits the link');
    this.largestMessageBytes = Math.max(this.largestMessageBytes, bytes.length);
    return { type: message.type, bytes };
  }

  decodeUp({ bytes, type }: Payload): UpMessage {
    return must(decode(upMessageSchema, type, bytes, this.#counters, fail), 'a message');
  }

  decodeDown({ bytes, type }: Payload): DownMessage {
    return must(decode(downMessageSchema, type, bytes, this.#counters, fail), 'a message');
  }
}

function fail(problem: string): void {
  assert(false, `a message is not valid: ${problem}`);
}
