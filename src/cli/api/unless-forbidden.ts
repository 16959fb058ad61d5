/** For a command's optional requests, which some roles are not allowed to send. */
import { CodedError } from '../../core/model/errors.ts';

/** Resolves to `fallback` if the user lacks the permission. */
export function unlessForbidden<T, F>(answer: Promise<T>, fallback: F): Promise<T | F> {
  return answer.catch((error: unknown) => {
    if (error instanceof CodedError && error.code === 'forbidden') return fallback;
    throw error;
  });
}
