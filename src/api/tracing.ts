/**
 * Gives an authenticated request its span (ADR 0043). Writes are always traced. Reads and frequent
 * writes are traced only on request, so that a dashboard or a batch of runs causes no spans.
 */
import { randomBytes } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ownerKeyOf } from '../core/access/access-index.ts';
import { parseJson } from '../core/base/parse-json.ts';
import { tolerant } from '../core/model/compatibility.ts';
import type { ErrorCode } from '../core/model/errors.ts';
import {
  contextFromParent,
  spanIdSchema,
  type TraceContext,
  traceContextSchema,
  traceIdSchema,
} from '../core/model/trace.ts';
import { TRACE_ID_HEADER } from '../core/model/trace-header.ts';
import type { RouteContext } from './context.ts';

/** The header in which the parent passes on a whole context. No other sender is trusted with it. */
const CONTEXT_HEADER = 'tendril-trace-context';
/** W3C Trace Context, section 3.2. Later versions may append fields. */
const TRACEPARENT = /^(?!ff)[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(?:-|$)/;
/** These get no span, or a user without any permission could wear out the disk with them. */
const REFUSED_STATUSES = [403, 429];

/** A traced request. It holds nothing that the client wrote apart from ids, so it has no secret. */
export interface TracedRequest {
  readonly context: TraceContext;
  readonly parentSpan: string | undefined;
  readonly method: string;
  /** The pattern of the route, such as `/v1/services/:name`. */
  readonly route: string;
  readonly startMs: number;
  /** The children that were called on behalf of the request. */
  readonly children: Set<string>;
  error?: ErrorCode;
}

/** Call it once the sender is known. Returns undefined if the request is not traced. */
export function beginTrace(
  { clock, features }: Pick<RouteContext, 'clock' | 'features'>,
  { headers, method, principal, routeOptions, url }: FastifyRequest,
  reply: FastifyReply,
  isFromParent: boolean,
): TracedRequest | undefined {
  const { config, url: route } = routeOptions;
  const caller = isFromParent ? parentOf(headers) : callerOf(headers);
  const isChange = method !== 'GET' && !config.isFrequent && !url.includes('dryRun=true');
  if (route === undefined || !(caller?.isSampled || isChange)) return undefined;
  const id = caller?.id ?? randomBytes(16).toString('hex');
  const span = randomBytes(8).toString('hex');
  const trace: TracedRequest = {
    context: { id, span, user: caller?.user ?? ownerKeyOf(principal) },
    parentSpan: caller?.span,
    method,
    route,
    startMs: clock.nowMs(),
    children: new Set(),
  };
  reply.raw.setHeader(TRACE_ID_HEADER, id); // streamed responses bypass `reply.header`
  reply.raw.once('close', () => {
    if (REFUSED_STATUSES.includes(reply.raw.statusCode)) return;
    for (const feature of features) feature.requestEnded?.(trace, reply.raw.statusCode);
  });
  return trace;
}

/** Returns the headers that continue the trace at a child, and notes the call in the trace. */
export function continueTraceAt(
  trace: TracedRequest | undefined,
  child: string,
): Record<string, string> {
  if (!trace) return {};
  trace.children.add(child);
  return { [CONTEXT_HEADER]: encodeURIComponent(JSON.stringify(trace.context)) };
}

interface CallerTrace extends Partial<TraceContext> {
  /** Whether the caller wants the request to be recorded. */
  readonly isSampled: boolean;
}

/** An invalid header is ignored, as the standard requires. */
function callerOf(headers: IncomingHttpHeaders): CallerTrace | undefined {
  const { traceparent, [TRACE_ID_HEADER]: chosen } = headers;
  if (traceparent === undefined && chosen === undefined) return undefined;
  const [, id = '', span = '', flags = ''] = TRACEPARENT.exec(String(traceparent)) ?? [];
  if (traceIdSchema.safeParse(id).success && spanIdSchema.safeParse(span).success)
    return { id, span, isSampled: Number.parseInt(flags, 16) % 2 === 1 };
  const { data } = traceIdSchema.safeParse(chosen);
  return data === undefined ? undefined : { id: data, isSampled: true };
}

function parentOf({ [CONTEXT_HEADER]: text }: IncomingHttpHeaders): CallerTrace | undefined {
  if (typeof text !== 'string') return undefined;
  try {
    const sent = tolerant(traceContextSchema).parse(parseJson(decodeURIComponent(text)));
    return { ...contextFromParent(sent), isSampled: true };
  } catch {
    return undefined;
  }
}
