/**
 * Calls the API of the orchestrator that the page shows. Paths are those of the OpenAPI document,
 * such as `/v1/services`. A cluster is reached through its parents.
 */
import { ACCEPT_HEADER } from '../../../src/changes/core/change.ts';
import { findClusterRoute } from '../../../src/core/access/cluster-route.ts';
import { observeServerTime } from '../state/clock.ts';
import { clusterPath } from '../state/router.ts';
import { RequestError, readError, toRequestError } from './error.ts';
import { credential, signOut } from './session.ts';

interface RequestOptions {
  /** Default: GET, or POST with a body. */
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  /** The harms that the user has seen and accepted. The page asks about any others. */
  readonly accepted?: readonly { readonly field: string }[];
  /** The path of the cluster to call. Defaults to the cluster that the page shows. */
  readonly clusters?: readonly string[];
}

/** The orchestrator serves this path without contacting its children. */
const STATUS_PATH = '/v1/status';

/** Returns the parsed response. Throws a `RequestError`. */
export async function request<T>(path: string, options: RequestOptions = {}): Promise<T> {
  const response = await send(path, options);
  return response.json().catch((error: unknown) => Promise.reject(toRequestError(error)));
}

/** Yields the text of a response as it arrives. Throws a `RequestError`. */
export async function* streamText(
  path: string,
  options: RequestOptions = {},
): AsyncIterable<string> {
  const { body } = await send(path, options);
  if (body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let part = await reader.read(); !part.done; part = await reader.read()) yield part.value;
  } catch (error) {
    throw toRequestError(error);
  } finally {
    reader.cancel().catch(() => undefined);
  }
}

/**
 * Opens an authenticated WebSocket. The credential is sent as a subprotocol, because browsers
 * cannot set WebSocket headers.
 */
export function openWebSocket(path: string, clusters = clusterPath.peek()): WebSocket {
  const url = new URL(addressOf(path, clusters), location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const base64 = btoa(credential.peek() ?? '');
  const encoded = base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  return new WebSocket(url, ['tendril', `bearer.${encoded}`]);
}

async function send(path: string, options: RequestOptions): Promise<Response> {
  const { accepted = [], body, signal = null, clusters = clusterPath.peek() } = options;
  const { method = body === undefined ? 'GET' : 'POST' } = options;
  const sent = credential.peek();
  const response = await fetch(addressOf(path, clusters), {
    method,
    signal,
    cache: 'no-store',
    headers: {
      authorization: `Bearer ${sent}`,
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...(accepted[0] && { [ACCEPT_HEADER]: accepted.map(({ field }) => field).join() }),
    },
    body: body === undefined ? null : JSON.stringify(body),
  }).catch((error: unknown) => Promise.reject(toRequestError(error)));
  if (response.ok) {
    if (clusters === clusterPath.peek()) observeServerTime(response.headers.get('date'));
    return response;
  }
  const error = await readError(response);
  const facts = error.details.map(({ message }) => message);
  if (error.code === 'needs_consent' && confirm([...facts, 'Continue?'].join('\n')))
    return send(path, { ...options, accepted: [...accepted, ...error.details] });
  if (response.status !== 401 || sent !== credential.peek()) throw error;
  if (path === STATUS_PATH && clusters.length === 0) signOut(error);
  // Confirm the refusal with the orchestrator that serves the page. The response may have come from
  // a cluster or node, which must not be able to put text on the sign-in page.
  else await request(STATUS_PATH, { clusters: [] });
  throw error;
}

/**
 * Builds the URL for an API path. It is relative to the page, because a reverse proxy may serve the
 * page under a prefix.
 */
function addressOf(path: string, clusters: readonly string[]): string {
  const route = findClusterRoute(clusters, path);
  if (route !== null) return route.slice('/'.length);
  throw new RequestError({
    code: 'invalid_request',
    message: 'The request was not sent, because a name in its path is . or ..',
    hint: 'If a site has reported this name, the site may be compromised.',
    details: [],
  });
}
