/**
 * Tells a program on its socket which users should go to another instance (ADR 0047):
 *
 *   GET /moves           the instance's own address, and each moved network with its target
 *   GET /moves?watch     the same, as one line of JSON now and after each change
 *   GET /moves/ADDRESS   the move of one user, or 404 if the user should stay
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { networkOf } from '../../../core/base/networks.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { isAble } from '../../../core/model/spec/runtime-abilities.ts';
import type { SocketRoutes } from '../../../server/worker/node-feature.ts';
import type { MovedUsers } from './moved-users.ts';

export function moveRoutes(moved: MovedUsers): SocketRoutes {
  return {
    isWantedBy: ({ runtime, selfOrganising }) =>
      selfOrganising !== undefined && runtime !== undefined && isAble(runtime, 'useObjects'),
    respond(id: string, { method, url = '' }: IncomingMessage, response: ServerResponse): boolean {
      const [path, address, query] = /^\/moves(?:\/([^?]*))?(?:\?(.*))?$/.exec(url) ?? [];
      if (path === undefined) return false;
      if (method !== 'GET')
        throw new CodedError('not_found', `/moves does not support ${method}; use GET`);
      if (address !== undefined) sendJson(response, moveOf(moved, id, address));
      else if (new URLSearchParams(query).has('watch')) watch(moved, id, response);
      else sendJson(response, moved.of(id));
      return true;
    },
  };
}

function moveOf(moved: MovedUsers, id: string, address: string): object {
  const network = networkOf(address.replaceAll(/%3A/gi, ':'));
  if (network === null)
    throw new CodedError('invalid_request', 'expected an IP address, as in /moves/203.0.113.7');
  const move = moved.of(id).moves.find((one) => one.network === network);
  if (!move) throw new CodedError('not_found', `a move of the users of ${network}`);
  return move;
}

function watch(moved: MovedUsers, id: string, response: ServerResponse): void {
  // Each line replaces the one before, so a program that does not read needs only the latest.
  let isOwed = false;
  const send = () => {
    isOwed = response.writableNeedDrain;
    if (!isOwed) response.write(`${JSON.stringify(moved.of(id))}\n`);
  };
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  response.on('drain', () => isOwed && send());
  response.on('close', moved.watch(id, send));
  send();
}

function sendJson(response: ServerResponse, body: object): void {
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}
