/** The state of a request that the user starts. */
import { useState } from 'preact/hooks';
import { type RequestError, toRequestError } from '../api/error.ts';

export function useAttempt() {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<RequestError | null>(null);
  /** Does nothing during another attempt, so that a double click sends one request. */
  const attempt = async (work: () => Promise<void>): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setError(null);
    await work().catch((cause: unknown) => setError(toRequestError(cause)));
    setBusy(false);
  };
  /** For an edit, after which the error may no longer apply. */
  const clearError = () => setError(null);
  return { attempt, clearError, error, isBusy };
}
