/**
 * Forwards requests to the leader and relays its responses, including streams. The leader checks
 * the user's token.
 *
 * The connection to the leader presents this replica's certificate, yet any unauthenticated client
 * can have a request sent over it. Every request on that connection must therefore carry
 * `FORWARDED_HEADER`.
 */

import type { Agent, IncomingMessage, ServerResponse } from 'node:http';
import { finished } from 'node:stream';
import { ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import {
  FORWARDED_HEADER,
  LEADER_HEADER,
  mayForward,
} from '../../core/model/messages/leadership.ts';
import type { LeaderAddress, ReplicaId } from '../../core/raft/membership.ts';
import { createAgent, sendRequest } from '../../io/http-client.ts';
import { completeUpgrade, isUpgrade, upgradeHeaders } from '../../io/web-socket-proxy.ts';
import { CLIENT_HEADER, clientAddressOf } from './client-address.ts';
import { type ChildIdentity, dialReplicaOptions } from './dial.ts';

/**
 * The hop-by-hop headers, in addition to those that `connection` names (RFC 9110, section 7.6.1).
 */
const HOP_BY_HOP = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);
/**
 * How long the leader may take to begin its response. A change of leader aborts the request
 * earlier.
 */
const RESPONSE_TIMEOUT_MS = 35_000;

export class LeaderForwarding {
  readonly #self: string;
  readonly #identity: () => ChildIdentity;
  /** One agent per replica, because each agent has verified that replica's certificate. */
  readonly #agents = new Map<string, Agent>();

  constructor(self: string, identity: () => ChildIdentity) {
    this.#self = self;
    this.#identity = identity;
  }

  /**
   * Forwards a request to the leader and relays the response. This replica connects to `dialUrl`,
   * while clients receive `leader.url`.
   */
  forward(
    request: IncomingMessage,
    response: ServerResponse,
    leader: LeaderAddress,
    dialUrl: string = leader.url,
  ): void {
    const hops = [request.headers[FORWARDED_HEADER] ?? []]
      .flat()
      .join(',')
      .split(',')
      .filter(Boolean);
    if (!mayForward(this.#self, hops)) {
      refuse(response, 'not_leading', leader.url);
      return;
    }
    const closed = new AbortController();
    // Pass a reason, so that `abort` does not create an exception for every request.
    response.once('close', () => closed.abort(null));
    const framing = framingOf(request);
    sendRequest({
      to: new URL(dialUrl),
      method: request.method,
      path: request.url,
      headers: {
        ...passedOn(request.headers),
        ...framing,
        ...upgradeHeaders(request),
        [CLIENT_HEADER]: clientAddressOf(request),
        [FORWARDED_HEADER]: [...hops, this.#self].join(','),
      },
      body: framing === null ? undefined : request,
      tls: dialReplicaOptions(this.#identity(), leader.id),
      agent: this.#agentTo(leader.id, dialUrl),
      signal: closed.signal,
      idleTimeoutMs: RESPONSE_TIMEOUT_MS,
    })
      .then((answer) => {
        if (isUpgrade(answer)) return completeUpgrade(request, answer);
        answer.setTimeout(0); // a watch may be silent for long
        response.writeHead(answer.statusCode ?? 502, passedOn(answer.headers));
        finished(answer, (error) => error && response.destroy());
        answer.pipe(response);
      })
      .catch(() => {
        if (response.headersSent) response.destroy();
        else refuse(response, 'unavailable', leader.url);
      });
  }

  /** Aborts all forwarded requests, because the leader has changed or this replica is stopping. */
  reset(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }

  #agentTo(id: ReplicaId, dialUrl: string): Agent {
    const key = `${id} ${dialUrl}`;
    // The number of connections is not limited here, because each watch needs one and the port
    // already limits the requests.
    const agent = this.#agents.get(key) ?? createAgent('https:', { keepAlive: true });
    this.#agents.set(key, agent);
    return agent;
  }
}

/**
 * Refuses a request that this replica cannot handle. `leader` is the URL to which the client should
 * send it, if known.
 */
export function refuse(response: ServerResponse, code: ErrorCode, leader: string | null): void {
  const { status, message, hint } = ERRORS[code];
  response.writeHead(status, {
    'content-type': 'application/json; charset=utf-8',
    ...(leader === null ? {} : { [LEADER_HEADER]: leader }),
  });
  response.end(JSON.stringify({ error: { code, message, hint, details: [] } }));
}

/** The header that delimits the body of the request, or null if the request has no body. */
function framingOf({ headers }: IncomingMessage): IncomingMessage['headers'] | null {
  if (headers['transfer-encoding'] !== undefined) return { 'transfer-encoding': 'chunked' };
  const length = headers['content-length'];
  return length === undefined ? null : { 'content-length': length };
}

function passedOn(headers: IncomingMessage['headers']): IncomingMessage['headers'] {
  const named = new Set((headers.connection ?? '').toLowerCase().split(/[\s,]+/));
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => !HOP_BY_HOP.has(name) && !named.has(name)),
  );
}
