/**
 * Streams: logs, events, watches, and forwarded responses from clusters. Their number is limited.
 * They end when the client disconnects, when the user loses a permission, and when the API closes.
 */

import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Principal } from '../core/access/principal.ts';
import { CodedError } from '../core/model/errors.ts';
import type { Clock } from '../ports/clock.ts';
import { bearerToken, refuseLostRights } from './access/authentication.ts';

export interface StreamLimits {
  readonly openStreams: number;
  readonly openStreamsPerUser: number;
  readonly streamRightsMs: number;
}

/**
 * Children and instances choose the type and content of their responses, and this origin holds the
 * dashboard's token. No browser may therefore execute a response, and no cache may store it.
 */
const INERT_HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "sandbox; default-src 'none'",
  'x-content-type-options': 'nosniff',
};

export interface OpenStreamsComponents {
  readonly clock: Clock;
  /**
   * Returns the sender with its current permissions. Throws a CodedError if its token is no longer
   * valid.
   */
  readonly identify: (request: FastifyRequest) => Principal;
}

export class OpenStreams {
  readonly #components: OpenStreamsComponents;
  readonly #limits: StreamLimits;
  /** The open streams, each with its `ownerOf`. */
  readonly #open = new Map<AbortController, string | undefined>();

  constructor(components: OpenStreamsComponents, limits: StreamLimits) {
    this.#components = components;
    this.#limits = limits;
  }

  get count(): number {
    return this.#open.size;
  }

  /**
   * Returns a signal that aborts when the stream has to end. Throws `unavailable` if too many
   * streams are open, in total or for one user.
   */
  enter(reply: FastifyReply): AbortSignal {
    // No `close` event would free the slot.
    if (reply.raw.destroyed) throw new CodedError('invalid_request', 'the client has disconnected');
    const { openStreams, openStreamsPerUser } = this.#limits;
    const owner = ownerOf(reply.request);
    if (this.#open.size >= openStreams)
      throw new CodedError('unavailable', `${openStreams} streams are open, which is the limit`);
    if (owner !== undefined && this.#countOf(owner) >= openStreamsPerUser)
      throw new CodedError(
        'unavailable',
        `${openStreamsPerUser} streams are open for this user or token, which is the limit`,
      );
    const controller = new AbortController();
    this.#open.set(controller, owner);
    let cancelTimer = () => {};
    const checkLater = () => {
      cancelTimer = this.#components.clock.startTimer(this.#limits.streamRightsMs, () => {
        if (!refuseLostRights(reply.request, this.#components.identify)) checkLater();
        else controller.abort();
      });
    };
    checkLater();
    controller.signal.addEventListener('abort', () => cancelTimer());
    reply.raw.once('close', () => {
      this.#open.delete(controller);
      controller.abort();
    });
    return controller.signal;
  }

  #countOf(owner: string): number {
    return [...this.#open.values()].filter((other) => other === owner).length;
  }

  closeAll(): void {
    for (const controller of this.#open.keys()) controller.abort();
  }
}

/**
 * Whose share a stream counts against. Users can create tokens for themselves, so theirs count
 * together. The parent presents no token, because it counts the streams of its own users.
 */
function ownerOf({ headers, principal: { identity, token } }: FastifyRequest): string | undefined {
  const text = bearerToken(headers.authorization);
  if (text === undefined) return undefined;
  // Several strings are valid for one token.
  return identity ? `user ${identity.level} ${identity.name}` : (token?.id ?? text);
}

/**
 * Sends `source` as the response. The headers are sent immediately, because the first byte may take
 * long. If the client disconnects, the source is ended. If the source fails, the connection is
 * closed, which after the headers is the only way to signal an incomplete response.
 */
export async function sendStream(
  reply: FastifyReply,
  status: number,
  headers: Readonly<Record<string, string | string[]>>,
  source: Readable,
  signal: AbortSignal,
): Promise<void> {
  reply.hijack();
  // Replace a status below 200 with 502. A child may send any status, but Node throws for one below
  // 100, and 101 is not a final response.
  reply.raw.writeHead(status < 200 ? 502 : status, { ...headers, ...INERT_HEADERS });
  reply.raw.flushHeaders();
  // `pipeline` alone adds seven listeners for `close`, and Node reports a leak above ten.
  reply.raw.setMaxListeners(20);
  try {
    await pipeline(source, reply.raw, { signal });
  } catch {
    source.destroy();
    reply.raw.destroy();
  }
}
