/**
 * A watch that resumes after its connection breaks, for example when the orchestrator restarts or
 * changes its leader. It then yields only what was changed or deleted since, and misses anything
 * that was both created and deleted in between. Events are not missed, because the orchestrator
 * stores them.
 */
import type { ViewChange } from '../../core/model/views/views.ts';
import type { ApiClient } from './api-client.ts';
import { Reopening, type ReopeningOptions } from './reopening.ts';
import { ShownEvents } from './shown-events.ts';
import type { WatchMessage } from './watch-messages.ts';

export async function* follow(
  client: ApiClient,
  kinds: readonly string[],
  options: ReopeningOptions,
): AsyncGenerator<WatchMessage> {
  const known = new Map<
    string,
    { readonly change: Exclude<ViewChange, { kind: 'event' }>; readonly text: string }
  >();
  const events = new ShownEvents();
  const reopening = new Reopening(client.transport.ended, options);
  let synced = false;
  for (let again = false; ; again = true) {
    const seen = new Set<string>();
    let catchingUp = true;
    let end: unknown = null;
    events.restart();
    try {
      for await (const message of client.watch(kinds, { again })) {
        reopening.alive();
        if (message.kind === 'synced') {
          for (const [key, { change }] of known)
            if (!seen.has(key)) {
              known.delete(key);
              yield { ...change, view: null };
            }
          catchingUp = false;
          if (!synced) yield message;
          synced = true;
          continue;
        }
        if (message.kind === 'event') {
          if (catchingUp && events.isRepeated(message.view)) continue;
          events.add(message.view);
          yield message;
          continue;
        }
        const kind = message.kind === 'resource' ? message.resource : message.kind;
        const key = `${kind} ${message.name}`;
        seen.add(key);
        const text = JSON.stringify(message.view);
        if (catchingUp && known.get(key)?.text === text) continue;
        if (message.view === null) known.delete(key);
        else known.set(key, { change: message, text });
        yield message;
      }
    } catch (error) {
      end = error;
    }
    await reopening.pause(end);
  }
}

/**
 * How long a command waits for the current state, however short its timeout is. On a slow link, it
 * would otherwise time out without a reason, even if the awaited state had been reached.
 */
export const FIRST_SYNC_MS = 10_000;

/** Like `follow`, but ends after `timeoutMs`. Used by commands that wait for a state. */
export async function* followFor(
  client: ApiClient,
  kinds: readonly string[],
  timeoutMs: number,
): AsyncGenerator<WatchMessage> {
  const messages = follow(client, kinds, { lost: () => {} });
  const startedMs = performance.now();
  let limitMs = Math.max(timeoutMs, FIRST_SYNC_MS);
  try {
    for (let leftMs = limitMs; leftMs > 0; leftMs = startedMs + limitMs - performance.now()) {
      const next = await orDue(messages.next(), leftMs);
      if (next === 'due' || next.done) return;
      if (next.value.kind === 'synced') limitMs = timeoutMs;
      yield next.value;
    }
  } finally {
    // Do not await this, because the generator may be blocked on the network. It ends when the
    // client closes.
    messages.return(undefined).catch(() => {});
  }
}

/** Resolves like `arriving`, or with `due` after `afterMs`. */
export function orDue<T>(arriving: Promise<T>, afterMs: number): Promise<T | 'due'> {
  let timer: NodeJS.Timeout | undefined;
  const due = new Promise<'due'>((resolve) => {
    timer = setTimeout(resolve, afterMs, 'due');
  });
  return Promise.race([arriving, due]).finally(() => clearTimeout(timer));
}
