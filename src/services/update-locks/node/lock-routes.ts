/**
 * A program's update lock, on its socket (ADR 0026):
 *
 *   PUT /lock?ttl=30s&reason=payment   takes or renews the lease, or responds with 409
 *   DELETE /lock                       releases it
 */
import * as z from 'zod/mini';
import { parseDurationMs } from '../../../core/base/duration.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { lockReasonSchema } from '../../../core/model/messages/update-locks.ts';
import { validate } from '../../../core/model/validation.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { SocketRoutes } from '../../../server/worker/node-feature.ts';
import type { LockRequest } from '../core/node-locks.ts';

type LockingAgent = Pick<AgentDriver, 'core' | 'requestLock'>;

const querySchema = z.strictObject({
  ttl: z._default(z.string(), '1m'),
  reason: z._default(lockReasonSchema, ''),
});

export function lockRoutes(agent: () => LockingAgent): SocketRoutes {
  return {
    isWantedBy: ({ update }) => update?.maxLock !== undefined,
    isEssential: true,
    respond(id, { headers, method, url = '' }, response): boolean {
      if (url !== '/lock' && !url.startsWith('/lock?')) return false;
      if (method !== 'PUT' && method !== 'DELETE')
        throw new CodedError('not_found', `/lock does not support ${method}; use PUT or DELETE`);
      if (headers['transfer-encoding'] || Number(headers['content-length']) > 0)
        throw new CodedError('invalid_request', '/lock takes no body; use /lock?ttl=30s');
      requireLock(agent(), id);
      const wanted = method === 'PUT' ? parseQuery(url) : { ttlMs: 0, reason: '' };
      agent().requestLock({ id, ...wanted });
      const grant = agent().core.locks.grantOf(id);
      if (method === 'DELETE') response.writeHead(204).end();
      else if (!grant) throw new CodedError('lock_closed');
      else
        response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(grant));
      return true;
    },
  };
}

function requireLock({ core }: LockingAgent, id: string): void {
  const [assignment] = core.assignmentsOf(id);
  // The sockets open before the agent has restored its instances.
  if (!assignment) throw new CodedError('unavailable', 'the node is starting');
  if (assignment.spec.update.maxLock === undefined)
    throw new CodedError('invalid_request', 'the service has no update lock; set update.maxLock');
}

function parseQuery(url: string): Omit<LockRequest, 'id'> {
  const parameters = new URLSearchParams(url.slice('/lock'.length));
  const query = validate(querySchema, Object.fromEntries(parameters));
  if (!query.ok) throw new CodedError('invalid_request', 'the query of /lock', query.error);
  const ttlMs = parseDurationMs(query.value.ttl);
  if (!ttlMs) throw new CodedError('invalid_request', 'ttl must be a duration such as 30s');
  return { ttlMs, reason: query.value.reason };
}
