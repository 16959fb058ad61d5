/**
 * Forwards requests to the leader, and its answers back, including streams. The leader checks the
 * user's token. The number of hops is limited, so a request never runs in a circle. A learner's
 * voter may have to forward once more.
 *
 * The connection to the leader shows the certificate of this replica, and any stranger can send a
 * request over it. So each request on it has to arrive with `FORWARDED_HEADER`.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import { FORWARDED_HEADER, LEADER_HEADER } from '../../core/model/messages/leadership.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { completeUpgrade, upgradeHeaders } from '../../io/web-socket-proxy.ts';
import { CLIENT_HEADER, clientAddressOf } from './client-address.ts';
import { type ChildIdentity, dialReplicaOptions } from './dial.ts';

/**
 * The headers of a single connection, besides those that `connection` names (RFC 9110, section
 * 7.6.1).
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
const HOPS_MAX = 2;
/** The longest time until a valid answer begins. A change of leaders ends the request earlier. */
const ANSWER_TIMEOUT_MS = 35_000;

export interface LeaderAddress {
  readonly id: ReplicaId;
  readonly name: string;
  readonly url: string;
}

export class LeaderForwarding {
  readonly #self: string;
  readonly #identity: () => ChildIdentity;
  /** By replica, whose certificate was checked. */
  readonly #agents = new Map<string, Agent>();

  constructor(self: string, identity: () => ChildIdentity) {
    this.#self = self;
    this.#identity = identity;
  }

  /** `dialUrl`: where this replica connects to the leader. Clients get `url`. */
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
    if (hops.length >= HOPS_MAX || hops.includes(this.#self)) {
      refuse(response, 'not_leading', leader.url);
      return;
    }
    const { hostname, port } = new URL(dialUrl);
    const outgoing = httpsRequest(
      {
        ...dialReplicaOptions(this.#identity(), leader.id),
        host: hostname.replace(/^\[|\]$/g, ''),
        port: port || 443,
        method: request.method,
        path: request.url,
        agent: this.#agentTo(leader.id, dialUrl),
        headers: {
          ...passedOn(request.headers),
          ...framingOf(request),
          ...upgradeHeaders(request),
          [CLIENT_HEADER]: clientAddressOf(request),
          [FORWARDED_HEADER]: [...hops, this.#self].join(','),
        },
        timeout: ANSWER_TIMEOUT_MS,
      },
      (answer) => {
        outgoing.setTimeout(0); // a watch may be silent for long
        response.writeHead(answer.statusCode ?? 502, passedOn(answer.headers));
        answer.pipe(response);
        answer.once('error', () => response.destroy());
      },
    );
    outgoing.once('upgrade', (answer, socket, head) => {
      socket.setTimeout(0).unshift(head);
      completeUpgrade(request, answer);
    });
    outgoing.once('timeout', () => outgoing.destroy());
    outgoing.once('error', () => {
      if (response.headersSent) response.destroy();
      else refuse(response, 'unavailable', leader.url);
    });
    response.once('close', () => outgoing.destroy());
    request.pipe(outgoing);
  }

  /** Ends all forwarded requests: the leader has changed, or this replica stops. */
  reset(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }

  #agentTo(id: ReplicaId, dialUrl: string): Agent {
    const key = `${id} ${dialUrl}`;
    // The number of connections has no limit here: each watch needs one, and the port limits the
    // requests.
    const agent = this.#agents.get(key) ?? new Agent({ keepAlive: true });
    this.#agents.set(key, agent);
    return agent;
  }
}

/** Refuses a request that this replica cannot handle. `leader`: where to send it, if known. */
export function refuse(response: ServerResponse, code: ErrorCode, leader: string | null): void {
  const { status, message, hint } = ERRORS[code];
  response.writeHead(status, {
    'content-type': 'application/json; charset=utf-8',
    ...(leader === null ? {} : { [LEADER_HEADER]: leader }),
  });
  response.end(JSON.stringify({ error: { code, message, hint, details: [] } }));
}

/**
 * Without one of these headers, Node sends the body of a GET or a DELETE as it is, and the leader
 * takes it for the next request (RFC 9112, section 11.2).
 */
function framingOf({ headers }: IncomingMessage): IncomingMessage['headers'] {
  if (headers['transfer-encoding'] !== undefined) return { 'transfer-encoding': 'chunked' };
  const length = headers['content-length'];
  return length === undefined ? {} : { 'content-length': length };
}

function passedOn(headers: IncomingMessage['headers']): IncomingMessage['headers'] {
  const named = new Set((headers.connection ?? '').toLowerCase().split(/[\s,]+/));
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => !HOP_BY_HOP.has(name) && !named.has(name)),
  );
}
