/** Polls the data that `/v1/watch` does not send. */
import { useEffect, useState } from 'preact/hooks';
import type { NodeList } from '../../../src/api/schemas.ts';
import { joinNodePages, readPages } from '../../../src/cli/api/pages.ts';
import { clusterPath } from '../state/router.ts';
import { may, user } from '../state/user.ts';
import { request } from './client.ts';
import { type RequestError, toRequestError } from './error.ts';

export interface PolledResponse<T> {
  /** The last response, or null if none has arrived yet. */
  readonly value: T | null;
  /** Null unless the last request failed. */
  readonly error: RequestError | null;
}

type Getter<T> = (path: string, options: { readonly signal: AbortSignal }) => Promise<T>;

const EVERY_MS = 3_000;
/**
 * A large response is polled less often: the interval is at least this multiple of its duration.
 */
const PAUSE_FACTOR = 10;
const PAUSE_MAX_MS = 30_000;
const TIMEOUT_MS = 60_000;

/** Polls `path` while the component is shown. A null `path` disables polling. */
export function usePolling<T>(
  path: string | null,
  everyMs = EVERY_MS,
  get: Getter<T> = request,
): PolledResponse<T> {
  const key = `${clusterPath.value.join('/')} ${path}`;
  const [answer, setAnswer] = useState<PolledResponse<T> & { readonly key: string }>();
  useEffect(() => {
    if (path === null) return;
    return poll<T>(path, everyMs, (next) => setAnswer({ ...next, key }), get);
  }, [key, everyMs]);
  return answer?.key === key ? answer : { value: null, error: null };
}

/** The nodes of this orchestrator and of the clusters below it, page by page. */
export function useAllNodes(everyMs: number): PolledResponse<NodeList> {
  const isAllowed = may('nodes.read') || user.value?.roles.some(({ clusters }) => clusters.length);
  return usePolling(isAllowed ? '/v1/nodes?recursive=true' : null, everyMs, async (path, options) =>
    joinNodePages(await readPages(path, (paged) => request<NodeList>(paged, options))),
  );
}

/** Polls `path`, and returns a function that stops the polling. A hidden tab only fetches once. */
export function poll<T>(
  path: string,
  everyMs: number,
  listener: (answer: PolledResponse<T>) => void,
  get: Getter<T> = request,
): () => void {
  const stopped = new AbortController();
  let value: T | null = null;
  let timer = 0;
  const read = async (): Promise<void> => {
    const startMs = performance.now();
    let error: RequestError | null = null;
    try {
      const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(TIMEOUT_MS)]);
      value = await get(path, { signal });
    } catch (cause) {
      error = toRequestError(cause);
    }
    if (stopped.signal.aborted) return;
    listener({ value, error });
    const pauseMs = Math.min((performance.now() - startMs) * PAUSE_FACTOR, PAUSE_MAX_MS);
    timer = setTimeout(readIfVisible, Math.max(everyMs, error === null ? pauseMs : 0));
  };
  const readIfVisible = (): void => {
    if (!document.hidden) void read();
    else
      document.addEventListener('visibilitychange', readIfVisible, {
        once: true,
        signal: stopped.signal,
      });
  };
  void read();
  return () => {
    stopped.abort();
    clearTimeout(timer);
  };
}
