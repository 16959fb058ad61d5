import type * as z from 'zod/mini';
import { tolerant } from '../../core/model/compatibility.ts';
import { CodedError } from '../../core/model/errors.ts';
import { validate } from '../../core/model/validation.ts';

/** Validates a response from the orchestrator, which may run a newer release. */
export function accept<S extends z.core.$ZodType>(schema: S, value: unknown): z.output<S> {
  const outcome = validate(tolerant(schema), value);
  if (outcome.ok) return outcome.value;
  throw new CodedError(
    'unavailable',
    "this version cannot parse the orchestrator's response; compare `tendril version` and `tendril status`",
    outcome.error,
  );
}
