/** The texts that show a span. */
import { formatAge } from '../../../cli/output/age.ts';
import type { Span } from '../core/records.ts';

export function describeSpan({ endMs, error, kind, name, startMs, status, subject }: Span): string {
  if (kind === 'request') return `${name}: ${error ?? status}, ${Math.round(endMs - startMs)} ms`;
  return `${subject} ${name}`;
}

/** The time from the start of the trace. It is negative at a site whose clock is behind. */
export function formatOffset({ endMs, kind, startMs }: Span, traceStartMs: number): string {
  const offsetMs = (kind === 'request' ? startMs : endMs) - traceStartMs;
  const sizeMs = Math.abs(offsetMs);
  const size = sizeMs < 100_000 ? `${(sizeMs / 1000).toFixed(2)} s` : formatAge(sizeMs);
  return `${offsetMs < 0 ? '-' : '+'}${size}`;
}
