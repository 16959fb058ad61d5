/** Rejects invalid selectors in manifests and requests, and reports the position of the mistake. */
import type * as z from 'zod/mini';
import { boundedString } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import { parseSelector } from './selector.ts';

export const selectorSchema = boundedString(limits.selectorLength).check((context) => {
  const selector = parseSelector(context.value);
  if (selector.ok) return;
  context.issues.push({ code: 'custom', message: selector.error, input: context.value });
});

/** Validates `select` in specs whose own schema cannot depend on selectors. */
export function checkSelect(context: z.core.ParsePayload<{ select?: string | undefined }>): void {
  const { select = '' } = context.value;
  const selector = parseSelector(select);
  if (!selector.ok)
    context.issues.push({
      code: 'custom',
      path: ['select'],
      message: selector.error,
      input: select,
    });
}
