/**
 * Spans and log records, as orchestrators store them and pass them up the tree.
 *
 *  - telemetry/no-secrets: A span or an exported event contains ids, names, route patterns, codes
 *    and the `headlineOf` an event. It never contains a part of a request, a spec or a reason.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { redact } from '../../../core/model/redact.ts';
import { spanIdSchema, traceIdSchema } from '../../../core/model/trace.ts';
import { telemetryLimits } from './limits.ts';

const text = boundedString(telemetryLimits.spanTextLength);
/** OTLP has 64 bits for nanoseconds, which last until the year 2554. */
const time = z.number().check(z.minimum(0), z.maximum(1.8e13));

export const spanSchema = z.strictObject({
  trace: traceIdSchema,
  id: spanIdSchema,
  parent: z.optional(spanIdSchema),
  /** A `step` is an event. The last two kinds are the ends of an assignment's way to a site. */
  kind: z.enum(['request', 'step', 'assigned', 'received']),
  name: text,
  startMs: time,
  endMs: time,
  /** The sender of the request that caused the span. */
  user: text,
  /** The name of the replica that recorded the span. */
  replica: text,
  /** As in an event, such as `instance/web-3`. */
  subject: z.optional(text),
  /** The children at which the trace continues. */
  children: z.optional(z.array(text).check(maxItems(limits.children))),
  /** The HTTP status of a request. */
  status: z.optional(z.int().check(z.minimum(0), z.maximum(999))),
  /** The error code of a request, or `warning` for a step. */
  error: z.optional(text),
});
export type Span = z.output<typeof spanSchema>;

export const eventRecordSchema = z.strictObject({
  atMs: time,
  level: z.enum(['info', 'warning']),
  subject: text,
  message: text,
  replica: text,
  trace: z.optional(traceIdSchema),
  span: z.optional(spanIdSchema),
});
export type EventRecord = z.output<typeof eventRecordSchema>;

export const outputRecordSchema = z.strictObject({
  atMs: time,
  /** The full name of the service. */
  service: text,
  instance: text,
  node: text,
  line: boundedString(telemetryLimits.exportedLineLength),
});
export type OutputRecord = z.output<typeof outputRecordSchema>;

/** The beginnings of events whose next clause is Tendril's own wording, and not a reason. */
const SAFE_CLAUSE = /^(?:alert|alert resolved|changed|stops): /;
/** The event of a debug session quotes the program or the path from its request. */
const DEBUG_ARGUMENT = /^(exec|shell|cp from|cp to) .*(?=, by )/s;
const EXIT_CODE = /: (exited with code \d+)/;

/**
 * Returns an event's message without its reason, which follows a colon and can quote a program's
 * output, a health check or a container engine (telemetry/no-secrets).
 */
export function headlineOf(message: string): string {
  const [start = ''] = SAFE_CLAUSE.exec(message) ?? [];
  const rest = message.slice(start.length).replace(DEBUG_ARGUMENT, '$1');
  const [clause = ''] = rest.split(/: |["`]/, 1);
  const exit = EXIT_CODE.exec(rest);
  const end = exit?.index === clause.length ? `: ${exit[1]}` : '';
  return redact(start + clause.trimEnd() + end).slice(0, telemetryLimits.spanTextLength);
}
