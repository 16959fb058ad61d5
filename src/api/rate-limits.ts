/** Responds with 429 if a namespace has too many requests (RFC 6585, section 4). */
import type { FastifyRequest } from 'fastify';
import { RateLimits } from '../core/access/rate-limits.ts';
import { namespaceOf, namespaceOfId, namespaceOfKey } from '../core/base/namespaces.ts';
import { CodedError } from '../core/model/errors.ts';
import type { Api, ApiComponents } from './context.ts';

export function addRateLimits(api: Api, { backend, clock }: ApiComponents): void {
  const limits = new RateLimits((namespace) => backend.rateLimitOf(namespace));
  api.addHook('preValidation', async (request, reply) => {
    const refusal = limits.take(request.principal, () => namedIn(request), clock.elapsedMs());
    if (refusal === null) return;
    const { namespace, requestsPerSecond, waitMs } = refusal;
    reply.header('retry-after', Math.ceil(waitMs / 1_000));
    throw new CodedError(
      'rate_limited',
      `namespace ${namespace} allows ${requestsPerSecond} requests per second`,
    );
  });
}

/** The namespaces in the path, the query or the body, which are not validated yet. */
function namedIn({ body, params, query }: FastifyRequest): string[] {
  const itemsOf = (list: string) => [fieldOf(body, list) ?? []].flat();
  const metadata = itemsOf('resources').map((resource) => fieldOf(resource, 'metadata'));
  return [params, query, ...metadata, ...itemsOf('runs'), ...itemsOf('objects')].flatMap((part) => {
    const [namespace, key, id, name] = ['namespace', 'key', 'id', 'name'].map((field) => {
      const value = fieldOf(part, field);
      return typeof value === 'string' ? value : undefined;
    });
    if (namespace !== undefined) return namespace;
    if (key !== undefined) return namespaceOfKey(key);
    if (id !== undefined) return namespaceOfId(id);
    if (name === undefined) return [];
    return name.includes('_') ? namespaceOfId(name) : namespaceOf(name);
  });
}

function fieldOf(value: unknown, field: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, field) : undefined;
}
