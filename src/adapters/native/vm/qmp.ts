/**
 * A client for the QEMU Machine Protocol (docs/interop/qmp-spec of QEMU). QEMU serves one client at
 * a time on each socket while others wait, so close a connection as soon as it is no longer needed.
 */
import { closeSync, constants, fstatSync, openSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { dial } from '../../../io/dial.ts';
import type { Clock } from '../../../ports/clock.ts';

/** See open(2). Node does not define this constant. */
const O_PATH = 0o1000_0000;

const messageSchema = z.object({
  id: z.optional(z.number()),
  return: z.optional(z.unknown()),
  error: z.optional(z.object({ desc: z.string() })),
  event: z.optional(z.string()),
  data: z.optional(z.unknown()),
});
type QmpMessage = z.output<typeof messageSchema>;

export type QmpEventListener = (name: string, data: unknown) => void;

/** Connects, calls `use`, and closes the connection. */
export async function withQmp<T>(
  clock: Clock,
  path: string,
  use: (qmp: QmpClient) => Promise<T>,
): Promise<T> {
  const qmp = await QmpClient.connect(clock, path);
  try {
    return await use(qmp);
  } finally {
    qmp.close();
  }
}

export class QmpClient {
  /** Resolves when QEMU has exited, or after `close`. */
  readonly closed: Promise<void>;
  readonly #clock: Clock;
  readonly #socket: Socket;
  readonly #onEvent: QmpEventListener;
  readonly #waiting = new Map<number, (message: QmpMessage) => void>();
  #lastId = 0;
  #unread = '';

  /**
   * Connects to QEMU's control socket. Rejects with `runtime_failed`, including when QEMU has not
   * created the socket yet.
   */
  static async connect(
    clock: Clock,
    path: string,
    onEvent: QmpEventListener = () => undefined,
  ): Promise<QmpClient> {
    const file = openSocket(path);
    // Connect through the verified descriptor. This also keeps the path within the length limit for
    // sockets, wherever the data directory is.
    const client = new QmpClient(clock, dial({ path: `/proc/self/fd/${file}` }), onEvent);
    try {
      await client.execute('qmp_capabilities');
      return client;
    } catch (error) {
      client.close();
      throw error;
    } finally {
      closeSync(file);
    }
  }

  private constructor(clock: Clock, socket: Socket, onEvent: QmpEventListener) {
    this.#clock = clock;
    this.#socket = socket;
    this.#onEvent = onEvent;
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
    socket.setEncoding('utf8').on('data', (text: string) => this.#receive(text));
    // A `close` event always follows.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      for (const answer of [...this.#waiting.values()]) answer(CLOSED);
    });
  }

  /**
   * Runs a QMP command and returns its result without validating it. Rejects with `runtime_failed`.
   */
  async execute(command: string, parameters: object = {}): Promise<unknown> {
    const reply = this.#socket.destroyed ? CLOSED : await this.#request(command, parameters);
    if (reply.error)
      throw new CodedError('runtime_failed', `QEMU: ${command}: ${reply.error.desc}`);
    return reply.return;
  }

  close(): void {
    this.#socket.destroy();
  }

  #request(command: string, parameters: object): Promise<QmpMessage> {
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      const answer = (message: QmpMessage) => {
        cancelTimer();
        this.#waiting.delete(id);
        resolve(message);
      };
      const cancelTimer = this.#clock.startTimer(limits.qmpReplyTimeoutMs, () => answer(LATE));
      this.#waiting.set(id, answer);
      this.#socket.write(`${JSON.stringify({ execute: command, arguments: parameters, id })}\n`);
    });
  }

  #receive(text: string): void {
    const lines = (this.#unread + text).split('\n');
    this.#unread = lines.pop() ?? '';
    if (this.#unread.length > limits.qmpMessageBytes) this.close();
    for (const line of lines) {
      const { data: message } = messageSchema.safeParse(parseJson(line));
      if (message === undefined) this.close();
      else if (message.id !== undefined) this.#waiting.get(message.id)?.(message);
      else if (message.event !== undefined) this.#onEvent(message.event, message.data);
    }
  }
}

const CLOSED: QmpMessage = { error: { desc: 'the connection was closed' } };
const LATE: QmpMessage = { error: { desc: 'no response' } };

/**
 * Opens a descriptor for a socket file, and verifies that it is a socket owned by the instance's
 * user. That user owns the folder and could otherwise plant a link to another program's socket.
 */
export function openSocket(path: string): number {
  let file: number | undefined;
  try {
    file = openSync(path, O_PATH | constants.O_NOFOLLOW);
    const stats = fstatSync(file);
    if (stats.isSocket() && stats.uid === statSync(dirname(path)).uid) return file;
    throw new Error(`${path} is not a socket of the instance`);
  } catch (error) {
    if (file !== undefined) closeSync(file);
    throw new CodedError('runtime_failed', 'QEMU has no control socket', [], error);
  }
}
