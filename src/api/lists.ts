/**
 * Paginates long lists, and sends them without delaying heartbeats (ADR 0012).
 *
 * Invariants:
 *  - paging/stable-cursor: The cursor is a name, so each item that exists throughout appears on
 *    exactly one page, whatever is created or deleted between pages.
 *  - paging/filter-before-limit: Filters and permissions apply before the limit. A cursor is a name
 *    that the user may read.
 *  - paging/one-part-per-turn: All lists together write one part in each turn of the event loop.
 *    Users take turns.
 */
import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import * as z from 'zod/mini';
import { boundedString } from '../core/base/length-checks.ts';
import { limits } from '../core/base/limits/limits.ts';
import type { Listing } from './access/listings.ts';
import type { RouteContext } from './context.ts';
import { integerText } from './schemas.ts';

export const pageFields = {
  limit: z.optional(integerText(limits.pageItems, 1)),
  after: z.optional(boundedString(limits.nodePathLength)),
};

export const PAGES_DESCRIPTION =
  'With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.';

interface PageQuery {
  readonly limit?: number | undefined;
  readonly after?: string | undefined;
}

interface ListingPage<View> extends Listing<View> {
  readonly next: string | undefined;
}

/**
 * Selects the items with the next names in alphabetical order. Within the page they keep the order
 * of the list. `sizeOf`: how many items a name stands for. A page has at least one name.
 */
export function pageOf<View>(
  listing: Listing<View>,
  { after = '', limit }: PageQuery,
  sizeOf: (name: string) => number = () => 1,
): ListingPage<View> {
  if (limit === undefined)
    return { ...listing, names: listing.names.filter((name) => name > after), next: undefined };
  const first = firstNames(listing, after, limit + 1);
  const chosen = new Set<string>();
  let size = 0;
  for (const name of first) {
    size += Math.max(1, sizeOf(name));
    if (size > limit && chosen.size > 0) break;
    chosen.add(name);
  }
  const next = chosen.size < first.length ? first[chosen.size - 1] : undefined;
  return { ...listing, names: listing.names.filter((name) => chosen.has(name)), next };
}

/** The first `count` names after `after`, sorted. Most names are skipped without sorting. */
function firstNames({ includes, names }: Listing<unknown>, after: string, count: number): string[] {
  let first: string[] = [];
  let last: string | undefined;
  for (const name of names) {
    if (name <= after || (last !== undefined && name > last) || !includes(name)) continue;
    if (first.push(name) < 2 * count) continue;
    first = first.sort().slice(0, count);
    last = first.at(-1);
  }
  return first.sort().slice(0, count);
}

/** Responds with `{ items, ...rest }`. */
export async function sendList(
  { clock, defect, listTurns }: RouteContext,
  reply: FastifyReply,
  items: Iterable<unknown>,
  rest: object,
): Promise<void> {
  const texts = textsOf(items, rest);
  const writePart = (): void => {
    const endMs = clock.elapsedMs() + limits.listPartMs;
    let part = '';
    for (let next = texts.next(); !next.done; next = texts.next()) {
      part += next.value;
      if (clock.elapsedMs() >= endMs) {
        stream.push(part);
        return;
      }
    }
    stream.push(part);
    stream.push(null);
  };
  const stream = new Readable({
    read: () =>
      void listTurns.run(() => {
        try {
          if (!stream.destroyed) writePart();
        } catch (error) {
          defect(error, `GET ${reply.request.routeOptions.url}`);
          reply.raw.destroy();
        }
      }, reply.request.principal.name),
  });
  await reply.type('application/json; charset=utf-8').send(stream);
}

function* textsOf(items: Iterable<unknown>, rest: object): Generator<string, void> {
  yield '{"items":[';
  let comma = '';
  for (const item of items) {
    yield `${comma}${JSON.stringify(item)}`;
    comma = ',';
  }
  const fields = JSON.stringify(rest).slice(1);
  yield fields === '}' ? ']}' : `],${fields}`;
}
