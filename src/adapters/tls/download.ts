/** Streams a large response over HTTPS. All failures are `CodedError`s. */

import type { Agent } from 'node:http';
import { limits } from '../../core/base/limits/limits.ts';
import { asCoded, chunksOf, readResponse } from '../../io/api-responses.ts';
import { createAgent, sendRequest } from '../../io/http-client.ts';
import { type HttpsCall, parseUrl, tlsOf } from './call.ts';

/**
 * Connections are reused, because a folder can have thousands of small files. By default, Node
 * would probe an unused one every second. Each expected replica has its own pool, because only a
 * new connection checks the server.
 */
const agents = new Map<string | undefined, Agent>();

export type Download = Pick<HttpsCall, 'url' | 'path' | 'trust'>;

/** Resolves when the response begins. Throws the API's error, or `unreachable`. */
export async function download(wanted: Download): Promise<AsyncIterable<Uint8Array>> {
  const to = parseUrl(wanted.url);
  const { host } = to;
  const replica = wanted.trust?.replica;
  const agent =
    agents.get(replica) ?? createAgent('https:', { keepAlive: true, keepAliveMsecs: 20_000 });
  agents.set(replica, agent);
  const response = await sendRequest({
    to,
    path: wanted.path,
    tls: tlsOf(wanted.trust),
    agent,
    idleTimeoutMs: limits.blobIdleMs,
  }).catch((error: unknown) => Promise.reject(asCoded(error, host)));
  if (response.statusCode !== 200) await readResponse(response, host); // throws
  return chunksOf(response, host);
}
