/** Traces as users see them. */
import * as z from 'zod/mini';
import { scopeOfEvent } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { type Span, spanSchema } from './records.ts';

/** The number of digits by which lists name a trace. */
export const SHORT_ID_LENGTH = 12;

/** `site` is the path to the orchestrator that recorded the span, and empty for this one. */
const placedSpanSchema = z.extend(spanSchema, { site: z.string() });
export type PlacedSpan = z.output<typeof placedSpanSchema>;

/** The sites that did not respond, and why. */
export const unansweredSchema = z.array(
  z.strictObject({ cluster: z.string(), reason: z.string() }),
);

export const spanListSchema = z.strictObject({
  items: z.array(placedSpanSchema),
  unanswered: unansweredSchema,
});
export type SpanList = z.output<typeof spanListSchema>;

export const traceViewSchema = z.strictObject({
  id: z.string(),
  /** The first write of the trace at this orchestrator, or else its first span. */
  name: z.string(),
  user: z.string(),
  /** The subject of the first step, such as `service/web`. Empty if there is no step. */
  subject: z.string(),
  namespace: z.optional(z.string()),
  startMs: z.number(),
  endMs: z.number(),
  /** The error code of a failed request, or the last step that was a warning. May be empty. */
  problem: z.string(),
  /** Only for a single trace: its spans at all levels, each after its parent. */
  spans: z.optional(z.array(z.extend(placedSpanSchema, { depth: z.int() }))),
  unanswered: z.optional(unansweredSchema),
});
export type TraceView = z.output<typeof traceViewSchema>;

/** Summarises the traces to which the spans belong, oldest first. */
export function listTraces(spans: readonly Span[]): TraceView[] {
  return [...groupBy(spans, ({ trace }) => trace).values()]
    .map((own) => summarise(own, own))
    .sort(byStart);
}

/** `spans` has at least one span of this orchestrator. */
export function traceView({ items, unanswered }: SpanList): TraceView {
  const own = items.filter(({ site }) => site === '');
  const shown = withoutRepeatedReceipts(items).map((span) =>
    span.subject === undefined ? span : { ...span, subject: showSubject(span.subject) },
  );
  return { ...summarise(own, items), spans: inTreeOrder(shown), unanswered };
}

/**
 * A site receives each instance of a service separately, but its steps follow only the last of
 * these receipts. The others say nothing new.
 */
function withoutRepeatedReceipts(spans: readonly PlacedSpan[]): PlacedSpan[] {
  const parents = new Set(spans.map(({ parent }) => parent));
  const receipts = spans.filter(({ kind }) => kind === 'received');
  const repeated = new Set<PlacedSpan>();
  for (const same of groupBy(receipts, ({ site, subject }) => `${site} ${subject}`).values()) {
    const empty = same.filter(({ id }) => !parents.has(id));
    for (const span of empty.slice(empty.length === same.length ? 1 : 0)) repeated.add(span);
  }
  return spans.filter((span) => !repeated.has(span));
}

/** Shows `service/parent:web.2` as `service/web`. */
function showSubject(subject: string): string {
  const start = subject.indexOf('/') + 1;
  return subject.slice(0, start) + splitServiceKey(subject.slice(start)).name;
}

function summarise(own: readonly Span[], all: readonly Span[]): TraceView {
  const sorted = [...own].sort(byStart);
  const requests = sorted.filter(({ kind }) => kind === 'request');
  const first = must(sorted[0], 'a span');
  const main = requests.find(({ name }) => !name.startsWith('GET ')) ?? requests[0] ?? first;
  const subject = sorted.find((span) => span.subject !== undefined)?.subject ?? '';
  const warning = all.findLast(({ error, kind }) => kind === 'step' && error !== undefined);
  return {
    id: first.trace,
    name: main.name,
    user: main.user,
    subject: showSubject(subject),
    namespace: scopeOfEvent({ subject })?.namespace,
    startMs: first.startMs,
    endMs: all.reduce((latest, { endMs }) => Math.max(latest, endMs), 0),
    problem: (main.kind === 'request' ? main.error : undefined) ?? warning?.name ?? '',
  };
}

/** Leaves out spans that form a cycle, which only a hostile site can send. */
function inTreeOrder(spans: readonly PlacedSpan[]): NonNullable<TraceView['spans']> {
  const ids = new Set(spans.map(({ id }) => id));
  const sorted = [...spans].sort((a, b) => orderOf(a) - orderOf(b));
  const children = groupBy(sorted, ({ parent = '' }) => (ids.has(parent) ? parent : ''));
  const ordered: NonNullable<TraceView['spans']> = [];
  const stack: typeof ordered = [];
  const pushChildren = (parent: string, depth: number) => {
    for (const span of children.get(parent)?.reverse() ?? []) stack.push({ ...span, depth });
    children.delete(parent);
  };
  pushChildren('', 0);
  for (let span = stack.pop(); span; span = stack.pop()) {
    ordered.push(span);
    pushChildren(span.id, span.depth + 1);
  }
  return ordered;
}

/** A step ends with its event, so that is when it happened. */
function orderOf({ endMs, kind, startMs }: Span): number {
  return kind === 'request' ? startMs : endMs;
}

function byStart(a: { readonly startMs: number }, b: { readonly startMs: number }): number {
  return a.startMs - b.startMs;
}

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items)
    if (!groups.get(keyOf(item))?.push(item)) groups.set(keyOf(item), [item]);
  return groups;
}
