/** Turns requests, events and assignments into spans, and keeps the latest ones. */
import { randomBytes } from 'node:crypto';
import { RecordFile } from '../../../adapters/file-store/record-file.ts';
import type { TracedRequest } from '../../../api/tracing.ts';
import { LatestByOwner } from '../../../core/base/collections/latest-by-owner.ts';
import { remember } from '../../../core/base/collections/remember.ts';
import type { EventView } from '../../../core/model/views/views.ts';
import type { OpenTrace, TraceHop } from '../../../core/orchestrator/state/open-traces.ts';
import type { Clock } from '../../../ports/clock.ts';
import { telemetryLimits } from '../core/limits.ts';
import { headlineOf, type Span, spanSchema } from '../core/records.ts';

const { keptSpans, stepsPerRequest } = telemetryLimits;
/** A user with fewer spans loses one only if no user has more. */
const SPANS_PER_USER = 100;
const REMEMBERED_REQUESTS = 100;

export interface SpanRecorderComponents {
  readonly clock: Clock;
  readonly onSpan: (span: Span) => void;
}

interface StepHistory {
  count: number;
  /** When the last step of each subject ended. */
  readonly endsMs: Map<string, number>;
}

export class SpanRecorder {
  readonly #components: SpanRecorderComponents;
  readonly #replica: string;
  readonly #spans = new LatestByOwner<Span>(keptSpans, SPANS_PER_USER);
  readonly #file: RecordFile<Span>;
  /** By parent span, the most recently used last. */
  readonly #histories = new Map<string, StepHistory>();
  /** The spans from before the file was read, or null afterwards. */
  #early: Span[] | null = [];

  constructor(
    components: SpanRecorderComponents,
    { directory, replica }: { readonly directory: string; readonly replica: string },
  ) {
    this.#components = components;
    this.#replica = replica;
    const file = { directory, name: 'spans.jsonl', schema: spanSchema, maxLines: 2 * keptSpans };
    this.#file = new RecordFile(file, () => this.all());
  }

  async start(): Promise<void> {
    for (const span of await this.#file.read()) this.#spans.push(span.user, span);
    const early = this.#early ?? [];
    this.#early = null;
    for (const span of early) this.#keep(span);
  }

  flush(): Promise<void> {
    return this.#file.flush();
  }

  /** Oldest first. */
  all(): Span[] {
    return this.#spans.all().sort((a, b) => a.endMs - b.endMs);
  }

  requestEnded(request: TracedRequest, status: number): void {
    const { children, context, error, method, parentSpan, route, startMs } = request;
    // Recording what a rate limit refuses would let its sender write to the disk without limit.
    if (error === 'rate_limited') return;
    this.#add({
      trace: context.id,
      id: context.span,
      parent: parentSpan,
      kind: 'request',
      name: `${method} ${route}`,
      startMs,
      endMs: Math.max(startMs, this.#components.clock.nowMs()),
      user: context.user,
      children: children.size > 0 ? [...children] : undefined,
      status,
      error,
    });
  }

  hopped({ context, isWarning, name, parentSpan, subject, to }: TraceHop): void {
    const kindHere = name === undefined ? 'received' : 'step';
    const nowMs = this.#components.clock.nowMs();
    this.#add({
      trace: context.id,
      id: context.span,
      parent: parentSpan,
      kind: to === null ? kindHere : 'assigned',
      name: name ?? (to === null ? 'received from the parent' : `assigned to ${to}`),
      startMs: nowMs,
      endMs: nowMs,
      user: context.user,
      subject,
      children: to === null ? undefined : [to],
      error: isWarning ? 'warning' : undefined,
    });
  }

  /**
   * Records an event as a step that lasts from the previous step of its subject. Returns the id of
   * the span, or undefined if the request has too many steps.
   */
  step(event: EventView, { context, sinceMs }: OpenTrace): string | undefined {
    const { atMs, level, message, subject } = event;
    const history = this.#historyOf(context.span);
    if (++history.count > stepsPerRequest) return undefined;
    const id = randomBytes(8).toString('hex');
    const isLast = history.count === stepsPerRequest;
    this.#add({
      trace: context.id,
      id,
      parent: context.span,
      kind: 'step',
      name: isLast ? 'further steps are not recorded' : headlineOf(message),
      startMs: Math.min(atMs, history.endsMs.get(subject) ?? sinceMs),
      endMs: atMs,
      user: context.user,
      subject,
      error: level === 'warning' ? level : undefined,
    });
    history.endsMs.set(subject, atMs);
    return id;
  }

  #historyOf(span: string): StepHistory {
    const history = this.#histories.get(span) ?? { count: 0, endsMs: new Map() };
    remember(this.#histories, span, history, REMEMBERED_REQUESTS);
    return history;
  }

  #add(fields: Omit<Span, 'replica'>): void {
    const span = { ...fields, replica: this.#replica };
    if (this.#early) this.#early.push(span);
    else this.#keep(span);
    this.#components.onSpan(span);
  }

  #keep(span: Span): void {
    this.#spans.push(span.user, span);
    this.#file.add(span);
  }
}
