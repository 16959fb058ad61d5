/** Requests and responses as lines of JSON: between the two agents, and on an agent's socket. */
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import * as z from 'zod/mini';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { problemOf } from './box/run.ts';

const responseSchema = z.object({
  value: z.optional(z.unknown()),
  refusal: z.optional(z.string()),
});

export function writeLine(socket: Socket, value: unknown): void {
  socket.write(`${JSON.stringify(value)}\n`);
}

/** Calls `onLine` with each parsed line. Errors of the socket only end the lines. */
export function readLines(socket: Socket, onLine: (value: unknown) => void): void {
  createInterface({ input: socket.on('error', () => undefined) })
    .on('line', (line) => onLine(parseJson(line)))
    .on('error', () => socket.destroy());
}

export async function respond(socket: Socket, work: () => unknown): Promise<void> {
  const response = await Promise.try(work).then(
    (value) => ({ value }),
    (error: unknown) => ({ refusal: problemOf(error) }),
  );
  socket.end(`${JSON.stringify(response)}\n`);
}

/** Rejects with `conflict` if the other side refuses, and with `unavailable` without a response. */
export async function exchange(socket: Socket, request: object, peer: string): Promise<unknown> {
  const line = await new Promise((resolve) => {
    readLines(socket, resolve);
    socket.once('close', () => resolve(null));
    writeLine(socket, request);
  });
  socket.destroy();
  const { data } = responseSchema.safeParse(line);
  if (!data) throw new CodedError('unavailable', `${peer} does not respond`);
  if (data.refusal !== undefined) throw new CodedError('conflict', data.refusal);
  return data.value;
}
