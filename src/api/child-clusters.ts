/**
 * Requests about the nodes of clusters below this orchestrator. Each level adds a prefix to their
 * names: the node n2 of the cluster garching is `garching/n2` here.
 */

import type { IncomingMessage } from 'node:http';
import type * as z from 'zod/mini';
import { limits } from '../core/base/limits/limits.ts';
import { describeAbsence, isConnected } from '../core/model/child-state.ts';
import { tolerant } from '../core/model/compatibility.ts';
import { CodedError } from '../core/model/errors.ts';
import { validate } from '../core/model/validation.ts';
import type { ChildView } from '../core/model/views/views.ts';
import { parseApiError, readJsonText } from '../io/api-responses.ts';
import { viewsOf } from './access/listings.ts';
import type { UserBackend } from './access/user-backend.ts';
import type { RouteContext } from './context.ts';
import { type NodeList, nodeListSchema } from './schemas.ts';

/**
 * A cluster gets a shorter timeout for its own clusters, so that it can still respond if one of
 * them does not.
 */
const SHARE_BELOW = 0.8;

export type ChildContext = Pick<RouteContext, 'clock' | 'limits'> & {
  readonly backend: UserBackend;
};

type Unanswered = NodeList['unanswered'];

interface ListRequest<L> {
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly schema: z.core.$ZodType<L>;
  readonly withinMs: number;
  readonly signal: AbortSignal;
}

interface ListsBelow<L> {
  readonly lists: readonly { readonly cluster: string; readonly list: L }[];
  readonly unanswered: Unanswered;
}

export async function nodesBelow(
  context: ChildContext,
  clusters: readonly ChildView[],
  withinMs: number,
  signal: AbortSignal,
): Promise<NodeList> {
  const request = { path: '/v1/nodes', schema: nodeListSchema, withinMs, signal };
  const { lists, unanswered } = await listsBelow(context, request, clusters);
  // Rejects overlong node paths. Clients build a tree from the paths, so one with thousands of
  // levels would break the view of all clusters.
  const isPossible = ({ name }: ChildView) => name.length <= limits.nodePathLength;
  return {
    items: lists.flatMap(({ cluster, list }) => inCluster(cluster, list.items.filter(isPossible))),
    unanswered,
  };
}

/** Prefixes the names with the name of the cluster. */
export function inCluster<T extends { readonly name: string }>(
  cluster: string,
  items: readonly T[],
): T[] {
  return items.map((item) => ({ ...item, name: `${cluster}/${item.name}` }));
}

/** Requests a list from each cluster, including the items of the clusters below it. */
export async function listsBelow<L extends { readonly unanswered: Unanswered }>(
  context: ChildContext,
  request: ListRequest<L>,
  clusters: readonly ChildView[] = [...viewsOf(context.backend.listings.children('cluster'))],
): Promise<ListsBelow<L>> {
  const answers = await Promise.all(
    clusters.map(async (child) => ({
      cluster: child.name,
      answer: await listOf(context, child, request),
    })),
  );
  return {
    lists: answers.flatMap(({ answer, cluster }) =>
      typeof answer === 'string' ? [] : { cluster, list: answer },
    ),
    unanswered: answers.flatMap(({ answer, cluster }) =>
      typeof answer === 'string'
        ? { cluster, reason: answer }
        : answer.unanswered.map((other) => ({ ...other, cluster: `${cluster}/${other.cluster}` })),
    ),
  };
}

/**
 * Requests a list from one cluster. If the cluster does not respond, resolves to the reason
 * instead.
 */
export async function listOf<L>(
  context: ChildContext,
  child: ChildView,
  { path, query, schema, signal, withinMs }: ListRequest<L>,
): Promise<L | string> {
  if (!isConnected(child)) return describeAbsence(child);
  const parameters = new URLSearchParams({
    ...query,
    recursive: 'true',
    withinMs: String(Math.floor(withinMs * SHARE_BELOW)),
  });
  try {
    const { status, body } = await callWithin(context, {
      child: child.name,
      method: 'GET',
      path: `${path}?${parameters}`,
      withinMs,
      signal,
    });
    if (status >= 400)
      return (
        parseApiError(body)?.message ?? `it responded with HTTP status ${status}; check its log`
      );
    const list = validate(tolerant(schema), body);
    return list.ok ? list.value : 'this version cannot parse its response';
  } catch (error) {
    if (error instanceof CodedError) return error.message;
    throw error;
  }
}

interface ChildRequest {
  readonly child: string;
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly withinMs: number;
  readonly signal: AbortSignal;
}

/**
 * Resolves to the complete response. Rejects with a CodedError, including when `withinMs` has
 * passed.
 */
async function callWithin(
  context: ChildContext,
  request: ChildRequest,
): Promise<{ status: number; body: unknown }> {
  const { child, method, path, body, withinMs } = request;
  const controller = new AbortController();
  const abort = () => controller.abort();
  request.signal.addEventListener('abort', abort, { once: true });
  let cancelTimer = () => {};
  // Race the call against a timeout, because `dialChild` cannot be aborted and the child may never
  // open the connection.
  const late = new Promise<never>((_, reject) => {
    cancelTimer = context.clock.startTimer(withinMs, () => {
      abort();
      reject(new CodedError('unreachable', `site ${child} did not respond within ${withinMs} ms`));
    });
  });
  const headers = {
    ...request.headers,
    ...(body === undefined ? {} : { 'content-type': 'application/json' }),
  };
  const call = async () => {
    const text = body === undefined ? undefined : JSON.stringify(body);
    const answer = await context.backend.callCluster({
      child,
      method,
      path,
      headers,
      body: text,
      signal: controller.signal,
    });
    return { status: answer.statusCode ?? 502, body: await readJson(answer, child) };
  };
  try {
    return await Promise.race([call(), late]);
  } finally {
    cancelTimer();
    request.signal.removeEventListener('abort', abort);
  }
}

/** Resolves to the parsed JSON. Rejects if the body exceeds `limits.responseBodyBytes`. */
async function readJson(answer: IncomingMessage, child: string): Promise<unknown> {
  try {
    return JSON.parse(await readJsonText(answer, `site ${child}`, limits.responseBodyBytes));
  } catch (error) {
    if (error instanceof CodedError && error.code === 'too_large') throw error;
    throw new CodedError('unreachable', `the response from site ${child} is incomplete`, [], error);
  }
}

/**
 * Splits `garching/n2` into the cluster and the rest. Returns null for a direct child of this
 * orchestrator.
 */
export function splitBelow(name: string): { readonly child: string; readonly rest: string } | null {
  const slash = name.indexOf('/');
  return slash === -1 ? null : { child: name.slice(0, slash), rest: name.slice(slash + 1) };
}

/**
 * Forwards a request to the cluster `child`. `path` contains the name as that cluster knows it, and
 * the name in the response gets its prefix back. Rejects with the cluster's error.
 */
export async function forwardBelow(
  context: ChildContext,
  request: Omit<ChildRequest, 'child' | 'withinMs'>,
  child: string,
): Promise<Record<string, unknown>> {
  const { status, body } = await callWithin(context, {
    ...request,
    child,
    withinMs: context.limits.childResponseMs,
  });
  if (status >= 400)
    throw (
      parseApiError(body) ??
      new CodedError(
        'unreachable',
        `site ${child} responded with HTTP status ${status}; check its log`,
      )
    );
  if (typeof body !== 'object' || body === null || !('name' in body))
    throw new CodedError(
      'unreachable',
      `this version cannot parse the response from site ${child}`,
    );
  return { ...body, name: `${child}/${String(body.name)}` };
}
