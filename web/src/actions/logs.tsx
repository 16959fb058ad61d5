/**
 * Follows the output of an instance or a task, scrolling automatically until the user scrolls up.
 */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { logsPath } from '../../../src/core/model/views/log-options.ts';
import { streamText } from '../api/client.ts';
import { type RequestError, toRequestError } from '../api/error.ts';
import { ErrorNotice } from '../components/states.tsx';
import { connectionError } from '../state/live.ts';
import { appendOutput, TAIL_CHARACTERS, TAIL_LINES } from './output-tail.ts';

const DRAW_MS = 100;
const RETRY_MS = 3_000;
const AT_END_PX = 8;

interface LogsProps {
  /** The id of an instance or of a task attempt. */
  readonly id: string;
  /** For a finished task, the path to its node. */
  readonly node?: string | undefined;
  /** The stream is reopened when this value changes, because it ends when its process exits. */
  readonly revision?: string;
}

interface ShownOutput {
  readonly text: string;
  readonly error: RequestError | null;
}

export function Logs({ id, node, revision }: LogsProps) {
  const [{ text, error }, setOutput] = useState<ShownOutput>({ text: '', error: null });
  const path = logsPath(id, { follow: true, tail: TAIL_LINES, node });
  const isVisible = useIsVisible();
  // Track the connection so that the stream is reopened after an outage. A stopping orchestrator
  // may close it as if the process had exited.
  const isConnected = connectionError.value === null;
  useEffect(() => {
    // Do not stream in a hidden tab, because a browser allows only six connections per host across
    // all tabs.
    if (!isVisible || !isConnected) return;
    const stopped = new AbortController();
    void follow(path, stopped.signal, (change) => setOutput((last) => ({ ...last, ...change })));
    return () => stopped.abort();
  }, [path, revision, isVisible, isConnected]);
  const box = useRef<HTMLElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  const onScroll = ({ currentTarget: it }: { readonly currentTarget: Element }): void => {
    isAtEnd.current = it.scrollHeight - it.scrollTop - it.clientHeight < AT_END_PX;
  };
  return (
    <>
      <ErrorNotice error={error} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it */}
      <section ref={box} class="logs" aria-label="Output" tabIndex={0} onScroll={onScroll}>
        <pre>{text || <span class="muted">No output yet</span>}</pre>
      </section>
    </>
  );
}

/**
 * Streams the output into `show`. Each stream starts with the stored lines and replaces the
 * previous text (dashboard/reconnect-equals-reload).
 */
async function follow(
  path: string,
  signal: AbortSignal,
  show: (change: Partial<ShownOutput>) => void,
): Promise<void> {
  let text = '';
  let pending = '';
  let timer: number | undefined;
  const draw = (): void => {
    clearTimeout(timer);
    timer = undefined;
    text = appendOutput(text, pending);
    pending = '';
    if (!signal.aborted) show({ text, error: null });
  };
  try {
    for await (const more of streamText(path, { signal })) {
      pending = (pending + more).slice(-TAIL_CHARACTERS);
      timer ??= setTimeout(draw, DRAW_MS);
    }
    draw();
  } catch (cause) {
    if (pending !== '') draw();
    if (signal.aborted) return;
    show({ error: toRequestError(cause) });
    setTimeout(() => void follow(path, signal, show), RETRY_MS);
  }
}

function useIsVisible(): boolean {
  const [isVisible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const update = () => setVisible(!document.hidden);
    document.addEventListener('visibilitychange', update);
    return () => document.removeEventListener('visibilitychange', update);
  }, []);
  return isVisible;
}
