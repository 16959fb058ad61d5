/** Forwards requests and streams to the API of a cluster. */

import type { Readable } from 'node:stream';
import { ACCEPT_HEADER } from '../../changes/core/change.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { tolerant } from '../../core/model/compatibility.ts';
import { CodedError } from '../../core/model/errors.ts';
import { parseBounded } from '../../core/model/validation.ts';
import {
  completeUpgrade,
  isUpgrade,
  pickHeaders,
  upgradeHeaders,
} from '../../io/web-socket-proxy.ts';
import { type Api, callSignal, type RouteContext } from '../context.ts';
import type { ForwardedRequest } from '../feature.ts';
import { readBodyText } from '../request-body.ts';
import { labelNodeBodySchema } from '../schemas.ts';
import { sendStream } from '../streams.ts';
import { superviseWebSocket } from '../web-sockets.ts';
import { confirmForwarded, isLabelPath } from './forwarded-labels.ts';

/**
 * The cluster may take long to begin its response, because it receives a body over a slow link or
 * waits up to 30 s for a run to finish. A client that gives up earlier aborts the call.
 */
const RESPONSE_TIMEOUT_MS = 60_000;

/**
 * The request headers that are passed to the cluster. The token and hop-by-hop headers (RFC 9110,
 * 7.6.1) are left out.
 */
const FORWARDED_REQUEST_HEADERS = [
  'accept',
  'content-type',
  'content-length',
  'idempotency-key',
  'last-event-id',
  ACCEPT_HEADER,
] as const;
const FORWARDED_RESPONSE_HEADERS = [
  'content-type',
  'content-length',
  // Pass on the date, because the dashboard computes ages by the cluster's clock.
  'date',
  'retry-after',
  'tendril-missing-images',
  'x-accel-buffering',
] as const;

/**
 * Adds the routes that forward to a cluster's API. They need their own Fastify scope, because they
 * forward bodies without parsing them.
 */
export function clusterApiRoutes(api: Api, context: RouteContext): void {
  api.removeAllContentTypeParsers();
  api.addContentTypeParser('*', (_request, payload, done) => done(null, payload));

  for (const method of ['GET', 'POST', 'PUT', 'DELETE'] as const)
    api.route({
      method,
      url: '/v1/clusters/:name/api/*',
      schema: {
        operationId: `clusterApi${method[0]}${method.slice(1).toLowerCase()}`,
        summary: 'Calls the API of a cluster: /v1/clusters/NAME/api/services is its /v1/services',
        tags: ['clusters'],
      },
      config: {
        // The cluster checks the permission of its own route.
        permission: 'any',
        errors: ['not_found', 'unreachable'],
      },
      handler: async (request, reply) => {
        const { name, '*': rest } = request.params as {
          readonly name: string;
          readonly '*': string;
        };
        if (rest.startsWith('..')) throw new CodedError('not_found', rest);
        const isLabelling = method === 'POST' && isLabelPath(rest);
        const labelling = isLabelling && (await readBodyText(request, context, 'the request'));
        const body = labelling || (await bodyOf({ request, cluster: name, path: rest }, context));
        const isDebug = isUpgrade(request.raw);
        const streaming = isDebug
          ? superviseWebSocket(context, reply)
          : context.streams.enter(reply);
        const { signal, settle } = callSignal(reply, context.clock, RESPONSE_TIMEOUT_MS);
        const answer = await request.backend
          .callCluster({
            child: name,
            method,
            path: `/v1/${pathBelow(request.raw.url ?? '')}`,
            headers: {
              ...pickHeaders(request.headers, FORWARDED_REQUEST_HEADERS),
              ...upgradeHeaders(request.raw),
            },
            body,
            signal,
          })
          .finally(settle);
        if (isDebug && answer.statusCode === 101) {
          completeUpgrade(reply.hijack().request.raw, answer);
          return;
        }
        const labels =
          labelling && parseBounded(tolerant(labelNodeBodySchema), parseJson(labelling)).data;
        if (labels && answer.statusCode === 200)
          await confirmForwarded(request, name, labels).catch((error: unknown) => {
            answer.destroy();
            throw error;
          });
        await sendStream(
          reply,
          answer.statusCode ?? 502,
          pickHeaders(answer.headers, FORWARDED_RESPONSE_HEADERS),
          answer,
          streaming,
        );
      },
    });
}

/**
 * Returns the body to forward: the unread request stream, unless a feature has to read the body
 * first.
 */
async function bodyOf(
  forwarded: ForwardedRequest,
  context: RouteContext,
): Promise<Readable | string | undefined> {
  for (const feature of context.features) {
    const body = feature.readForwardedBody?.(forwarded, context);
    if (body) return body;
  }
  return forwarded.request.body as Readable | undefined;
}

/**
 * Extracts the path within the cluster's API from the URL, still URL-encoded and including the
 * query.
 */
function pathBelow(url: string): string {
  return /^\/v1\/clusters\/[^/]+\/api\/(.*)$/s.exec(url)?.[1] ?? '';
}
