/** Events, and changes to everything else, as lists and streams. */

import { permissionsOfKind } from '../../core/access/kind-permissions.ts';
import { isCustomKind, kindsWith } from '../../core/kinds/registry.ts';
import type { EventView, ViewChange } from '../../core/model/views/views.ts';
import { viewsOf } from '../access/listings.ts';
import type { UserBackend } from '../access/user-backend.ts';
import type { Api, RouteContext } from '../context.ts';
import { EventStream, type OutgoingEvent } from '../event-stream.ts';
import { eventListSchema, eventsQuerySchema, WATCH_KINDS, watchQuerySchema } from '../schemas.ts';

const tags = ['watching'];

export function watchRoutes(api: Api, context: RouteContext): void {
  const { streams } = context;

  api.get(
    '/v1/events',
    {
      schema: {
        operationId: 'listEvents',
        summary: 'Lists the stored events after a sequence number, oldest first',
        description:
          'With `Accept: text/event-stream`, new events follow as server-sent events. Their id is the sequence number. Last-Event-ID resumes the stream.',
        tags,
        querystring: eventsQuerySchema,
        response: { 200: eventListSchema },
      },
      config: { permission: 'any' },
    },
    (request, reply) => {
      const { backend } = request;
      const after = request.query.after ?? 0;
      if (!request.headers.accept?.includes('text/event-stream')) {
        void reply.send({ items: [...backend.events(after)] });
        return;
      }
      const resumed = Number(request.headers['last-event-id'] ?? after);
      const signal = streams.enter(reply);
      const stored = backend.events(Number.isSafeInteger(resumed) ? resumed : after);
      const stream = new EventStream(reply, signal, map(stored, eventMessage), context);
      follow(backend, signal, (change) => {
        if (change.kind === 'event') stream.put(change.name, eventMessage(change.view));
      });
      stream.open();
    },
  );

  api.get(
    '/v1/watch',
    {
      schema: {
        operationId: 'watch',
        summary: 'Sends the current state, then its changes, as server-sent events',
        description:
          'First a `put` for each existing object, then `synced`, then a `put` or `delete` for each change. The data is {kind, name, view}. ' +
          'A slow client may miss intermediate states, but never the newest. If it is too slow, the stream ends with an `error` event. ' +
          'Resources of a custom kind are sent only if `kind` names it, as in `kind=PriceTag`.',
        tags,
        querystring: watchQuerySchema,
        produces: ['text/event-stream'],
      },
      config: { permission: 'any' },
    },
    (request, reply) => {
      const { backend } = request;
      const kinds = request.query.kind ?? new Set(WATCH_KINDS.filter((kind) => kind !== 'event'));
      for (const kind of kinds)
        if (isCustomKind(kind)) backend.requireCustomKind(kind, permissionsOfKind(kind).read);
      const signal = streams.enter(reply);
      const stream = new EventStream(reply, signal, currentState(backend, kinds), context);
      follow(backend, signal, (change) => {
        const kind = kindOf(change);
        if (kinds.has(kind)) stream.put(`${kind}/${change.name}`, changeMessage(change));
      });
      stream.open();
    },
  );
}

function follow(
  backend: UserBackend,
  signal: AbortSignal,
  listener: (change: ViewChange) => void,
): void {
  const unsubscribe = backend.subscribe(listener);
  signal.addEventListener('abort', unsubscribe, { once: true });
}

/**
 * Yields the initial state of a watch. The names are read immediately, but each view is built only
 * when it is sent. Later changes follow as separate events.
 */
function currentState(backend: UserBackend, kinds: ReadonlySet<string>): Iterable<OutgoingEvent> {
  const { listings } = backend;
  const resources = kindsWith(kinds)
    .filter(({ singular }) => kinds.has(singular))
    .map((kind) => ({
      kind: kind.singular,
      views: viewsOf(listings.resources(kind)),
    }));
  const instances = kinds.has('instance') ? viewsOf(listings.instances()) : [];
  const children = kinds.has('child') ? viewsOf(listings.children()) : [];
  const events = kinds.has('event') ? backend.events(0) : [];
  return (function* () {
    for (const { kind, views } of resources)
      for (const view of views) yield { event: 'put', data: { kind, name: view.name, view } };
    for (const view of instances) yield changeMessage({ kind: 'instance', name: view.id, view });
    for (const view of children) yield changeMessage({ kind: 'child', name: view.name, view });
    for (const view of events)
      yield changeMessage({ kind: 'event', name: String(view.sequence), view });
    yield { event: 'synced', data: {} };
  })();
}

function changeMessage(change: ViewChange): OutgoingEvent {
  const { name, view } = change;
  const kind = kindOf(change);
  if (view !== null) return { event: 'put', data: { kind, name, view } };
  return { event: 'delete', data: { kind, name } };
}

/** Returns the entry of `WATCH_KINDS` that the change belongs to. */
function kindOf(change: ViewChange): string {
  return change.kind === 'resource' ? change.resource : change.kind;
}

function eventMessage(view: EventView): OutgoingEvent {
  return { event: 'event', id: view.sequence, data: view };
}

function* map<T, U>(items: Iterable<T>, change: (item: T) => U): Iterable<U> {
  for (const item of items) yield change(item);
}
