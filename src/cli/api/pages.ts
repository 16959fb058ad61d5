/** Reads a long list page by page. The dashboard uses it too. */

const PAGE_ITEMS = 500;

export interface ListPage {
  readonly next?: string | undefined;
}

/** Reads all pages of a list, calling `get` with the path of each page. */
export async function readPages<Page extends ListPage>(
  path: string,
  get: (path: string) => Promise<Page>,
): Promise<readonly Page[]> {
  const first = `${path}${path.includes('?') ? '&' : '?'}limit=${PAGE_ITEMS}`;
  let page = await get(first);
  const pages = [page];
  // Stop if the cursor does not advance, because the loop would otherwise never end.
  for (let after = ''; page.next !== undefined && page.next > after; pages.push(page)) {
    after = page.next;
    page = await get(`${first}&after=${encodeURIComponent(after)}`);
  }
  return pages;
}

export type NamedItem = { readonly name: string } | { readonly id: string };

/**
 * Merges the pages and sorts the items in numeric order, because the API's order puts `web-10`
 * before `web-2`.
 */
export function joinPages<Item extends NamedItem>(
  pages: readonly { readonly items: Item[] }[],
): Item[] {
  const items = pages.flatMap((page) => page.items);
  if (pages.length === 1) return items;
  return sortByName(items, (item) => ('id' in item ? item.id : item.name));
}

/**
 * Sorts `web-2` before `web-10`. Avoids `Intl.Collator`, which takes longer to load than to sort.
 */
export function sortByName<Item>(items: readonly Item[], nameOf: (item: Item) => string): Item[] {
  const padNumbers = (name: string) => name.replace(/\d+/g, (digits) => digits.padStart(20, '0'));
  return items
    .map((item) => ({ item, key: padNumbers(nameOf(item)) }))
    .sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key))
    .map(({ item }) => item);
}

/** The items and the unanswered clusters of all pages. */
export function joinNodePages<Node extends NamedItem, Unanswered>(
  pages: readonly { readonly items: Node[]; readonly unanswered: Unanswered[] }[],
): { items: Node[]; unanswered: Unanswered[] } {
  return {
    items: joinPages(pages),
    unanswered: pages.flatMap(({ unanswered }) => unanswered),
  };
}
