/**
 * The state of the orchestrator that the page shows, kept current by one watch. A browser opens
 * only six connections to a host, so views share it.
 *
 *  - dashboard/reconnect-equals-reload: Each watch starts from nothing, and replaces the state when
 *    it is complete.
 */

import { batch, computed, effect, type ReadonlySignal, signal } from '@preact/signals';
import { scopeOfEvent, scopeOfInstance, scopeOfName } from '../../../src/core/access/scopes.ts';
import { backOffMs } from '../../../src/core/base/back-off.ts';
import type {
  ChildView,
  EventView,
  InstanceView,
  ServiceView,
  StatusView,
} from '../../../src/core/model/views/views.ts';
import type { ApplicationView } from '../../../src/services/applications/core/view-schema.ts';
import { streamText } from '../api/client.ts';
import { type RequestError, toRequestError } from '../api/error.ts';
import { EventParser } from '../api/server-sent-events.ts';
import { credential } from '../api/session.ts';
import { poll } from '../api/use-polling.ts';
import { claimDrafts } from './draft.ts';
import { isChosen } from './namespace.ts';
import { clusterPath } from './router.ts';
import { readUser, user } from './user.ts';

const KINDS = [
  'service',
  'instance',
  'child',
  'event',
  'site',
  'application',
  'task',
  'topology',
] as const;
type WatchedKind = (typeof KINDS)[number];
type ViewsByName = Map<string, unknown>;

/** Changes within this time are drawn together. */
const DRAW_MS = 100;
/**
 * The watch counts as broken after this long without data. The orchestrator sends a heartbeat every
 * 15 s.
 */
const SILENCE_MS = 40_000;
const RETRY_MS = { min: 250, max: 4_000 };
const STATUS_MS = 5_000;
const EVENTS_MAX = 2_000;

const lists = signal<Partial<Record<WatchedKind, readonly unknown[]>>>({});

/** Whether the initial state has arrived. Remains true if the connection is lost later. */
export const isLoaded = signal(false);
/** Why the connection failed, or null while the state is current or loading. */
export const connectionError = signal<RequestError | null>(null);
export const status = signal<StatusView | null>(null);

/** The views of one kind, in the order of their names. */
export function watched<T>(kind: WatchedKind): ReadonlySignal<readonly T[]> {
  return computed(() => (lists.value[kind] ?? []) as readonly T[]);
}

export const services = watched<ServiceView>('service');
/** Their phases are stale, because the watch does not resend them when a service changes. */
export const applications = watched<ApplicationView>('application');
export const instances = watched<InstanceView>('instance');
/** The nodes and clusters of this orchestrator itself. */
export const children = watched<ChildView>('child');
/** The orchestrator's events, oldest first. */
export const events = watched<EventView>('event');

/** The same lists, filtered by the chosen namespace. */
export const chosen = {
  services: computed(() => services.value.filter(({ name }) => isChosen(scopeOfName(name)))),
  instances: computed(() => instances.value.filter(({ id }) => isChosen(scopeOfInstance(id)))),
  events: computed(() => events.value.filter((event) => isChosen(scopeOfEvent(event)))),
};

/** Compares names in natural order, so that `web-2` comes before `web-10`. */
export const compareNames = new Intl.Collator('en', { numeric: true }).compare;

export function startLiveState(): void {
  const isHidden = signal(document.hidden);
  document.addEventListener('visibilitychange', () => {
    isHidden.value = document.hidden;
  });
  clusterPath.subscribe(forgetState);
  credential.subscribe(forgetState);
  effect(() => {
    const clusters = clusterPath.value;
    // Do not watch in a hidden tab, because six such tabs would use up all connections that the
    // browser allows.
    if (credential.value === null || isHidden.value) return;
    const stopped = new AbortController();
    void keepWatching(clusters, stopped.signal);
    // Poll the status to detect an expired token, because a watch that is already open keeps
    // running after the token expires.
    const stopPolling = poll<StatusView>('/v1/status', STATUS_MS, ({ value }) => {
      status.value = value;
    });
    return () => {
      stopped.abort();
      stopPolling();
    };
  });
}

function forgetState(): void {
  lists.value = {};
  status.value = null;
  user.value = null;
  isLoaded.value = false;
  connectionError.value = null;
}

async function keepWatching(clusters: readonly string[], stopped: AbortSignal): Promise<void> {
  let failures = 0;
  while (!stopped.aborted) {
    const cause = await watch(clusters, stopped).catch((error: unknown) => error);
    if (stopped.aborted) return;
    failures = connectionError.peek() === null ? 0 : failures + 1;
    connectionError.value = toRequestError(cause);
    const pauseMs = backOffMs(failures, RETRY_MS.min, RETRY_MS.max);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

async function watch(clusters: readonly string[], stopped: AbortSignal): Promise<void> {
  const views = new Map(KINDS.map((kind): [WatchedKind, ViewsByName] => [kind, new Map()]));
  const changed = new Set<WatchedKind>(KINDS);
  const parser = new EventParser();
  const silent = new AbortController();
  const signal = AbortSignal.any([stopped, silent.signal]);
  const expectText = () => setTimeout(() => silent.abort(), SILENCE_MS);
  const draw = (): void => {
    isDrawPlanned = false;
    if (!signal.aborted) publish(views, changed);
  };
  let silenceTimer = expectText();
  let isDrawPlanned = false;
  let isSynced = false;
  // A watch closes when its user loses a permission, so each new watch reads the user again.
  const asked = readUser(clusters, signal);
  asked.catch(() => undefined);
  try {
    for await (const text of streamText(`/v1/watch?kind=${KINDS}`, { signal, clusters })) {
      clearTimeout(silenceTimer);
      silenceTimer = expectText();
      for (const { event, data } of parser.push(text)) {
        const { kind, name, view } = data as { kind: WatchedKind; name: string; view?: object };
        if (event === 'put') views.get(kind)?.set(name, view);
        if (event === 'delete') views.get(kind)?.delete(name);
        if (views.has(kind)) changed.add(kind);
        if (event !== 'synced') continue;
        const present = await asked;
        if (!signal.aborted) user.value = present;
        if (!signal.aborted && present) claimDrafts(present);
        isSynced = true;
        draw();
      }
      if (!isSynced || isDrawPlanned || changed.size === 0) continue;
      isDrawPlanned = true;
      setTimeout(draw, DRAW_MS);
    }
  } finally {
    clearTimeout(silenceTimer);
    silent.abort();
  }
}

function publish(views: ReadonlyMap<WatchedKind, ViewsByName>, changed: Set<WatchedKind>): void {
  const next = { ...lists.peek() };
  for (const [kind, byName] of views) {
    if (!changed.delete(kind)) continue;
    const names = [...byName.keys()].sort(compareNames);
    if (kind === 'event')
      for (const name of names.splice(0, names.length - EVENTS_MAX)) byName.delete(name);
    next[kind] = names.map((name) => byName.get(name));
  }
  batch(() => {
    lists.value = next;
    isLoaded.value = true;
    connectionError.value = null;
  });
}
