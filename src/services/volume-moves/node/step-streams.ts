/** Each step of a move is one stream through the tunnels between its coordinator and a node. */
import type { Duplex } from 'node:stream';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { moveLimits } from '../core/limits.ts';
import {
  type MoveOrder,
  moveOrderSchema,
  type StepResponse,
  stepResponseSchema,
} from '../core/schema.ts';

export function formatMoveOrder(order: MoveOrder): string {
  return Buffer.from(JSON.stringify(order)).toString('base64url');
}

export function parseMoveOrder(header: unknown): MoveOrder {
  const json = Buffer.from(String(header), 'base64url').toString();
  const order = parseBounded(moveOrderSchema, parseJson(json));
  if (order.success) return order.data;
  throw new CodedError('invalid_request', 'this version of tendril does not know the step');
}

/** Whether the step may succeed once a link or a node is back. */
export function isTransient(error: unknown): boolean {
  return error instanceof CodedError && ['unreachable', 'unavailable'].includes(error.code);
}

export function describeStepError(error: unknown): string {
  if (!(error instanceof CodedError)) return error instanceof Error ? error.message : String(error);
  return error.code === 'disk_full' ? error.message : withoutTitle(error.code, error.message);
}

export function formatStepResponse(response: StepResponse): string {
  return `${JSON.stringify(response)}\n`;
}

/** Rejects with the node's error, or with `unreachable` if the stream ends without a response. */
export function readStepResponse(stream: Duplex, node: string): Promise<StepResponse> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new CodedError('unreachable', `the connection to ${node} was lost`));
    if (stream.destroyed) fail();
    let text = '';
    stream.setEncoding('utf8').once('close', fail).once('end', fail);
    stream.on('data', (chunk) => {
      text += chunk;
      if (text.length > moveLimits.responseBytes) stream.destroy();
      if (!text.endsWith('\n')) return;
      const response = stepResponseSchema.safeParse(parseJson(text)).data;
      if (!response) return fail();
      if (!response.error) return resolve(response);
      const { isTransient, message } = response.error;
      reject(new CodedError(isTransient ? 'unreachable' : 'volume_failed', `${node}: ${message}`));
    });
  });
}
