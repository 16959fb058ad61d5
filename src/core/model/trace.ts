/** The context that connects a request with its effects at each level of the tree (ADR 0043). */
import * as z from 'zod/mini';
import { boundedString } from '../base/length-checks.ts';

/** The ids have the forms of W3C Trace Context, which forbids ids that are all zeros. */
export const traceIdSchema = z.string().check(z.regex(/^(?!0{32})[0-9a-f]{32}$/));
export const spanIdSchema = z.string().check(z.regex(/^(?!0{16})[0-9a-f]{16}$/));

export const traceContextSchema = z.strictObject({
  id: traceIdSchema,
  /** The span below which further spans belong. */
  span: spanIdSchema,
  /** The sender of the request, by its name at the orchestrator that holds this context. */
  user: boundedString(1_000),
});
export type TraceContext = z.output<typeof traceContextSchema>;

/** Converts a context that has arrived from the parent, whose users have other names here. */
export function contextFromParent({ id, span, user }: TraceContext): TraceContext {
  return { id, span, user: `${user} of the parent` };
}
