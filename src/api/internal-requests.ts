/**
 * Lets a feature call the API in memory as one of the orchestrator's users. Such a request passes
 * the same checks as one from the network, with a token that is valid only while it is served.
 */
import { randomUUID } from 'node:crypto';
import type { InjectOptions } from 'fastify';
import type { Identity } from '../core/access/principal.ts';
import type { Api } from './context.ts';

export interface InternalRequest {
  readonly method: string;
  readonly path: string;
  /** A Buffer is sent as it is, and anything else as JSON. */
  readonly body: unknown;
}

export interface InternalResponse {
  readonly status: number;
  readonly text: string;
}

export type RequestAsUser = (user: string, request: InternalRequest) => Promise<InternalResponse>;

export class InternalRequests {
  /** By the value of the Authorization header. */
  readonly #identities = new Map<string | undefined, Identity>();

  identityOf(authorization: string | undefined): Identity | undefined {
    return this.#identities.get(authorization);
  }

  async send(api: Api, user: string, { body, method, path }: InternalRequest) {
    const authorization = `Bearer ${randomUUID()}`;
    const type = Buffer.isBuffer(body) && { 'content-type': 'application/octet-stream' };
    this.#identities.set(authorization, { name: user, level: 0 });
    try {
      // The cast is safe, because `inject` validates its options.
      const options = { method, url: path, body, headers: { authorization, ...type } };
      const { payload, statusCode } = await api.inject(options as InjectOptions);
      return { status: statusCode, text: payload };
    } finally {
      this.#identities.delete(authorization);
    }
  }
}
