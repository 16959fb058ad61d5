import * as z from 'zod/mini';
import { boundedString } from '../../base/length-checks.ts';

/** Users read these strings in terminals, where control characters could overwrite other output. */
export function printableString(maxLength: number) {
  return boundedString(maxLength).check(
    z.regex(/^\P{Cc}*$/u, 'must not contain control characters'),
  );
}
