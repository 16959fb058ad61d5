/** The view that the page shows, and the addresses of other views. */
import { computed, signal } from '@preact/signals';
import { formatAddress, parseAddress, parseQuery } from './address.ts';

export const route = signal(parseAddress(''));
/** The filters of the view. Change them with `setQuery`. */
export const query = signal(parseQuery(''));

const clustersText = computed(() => JSON.stringify(route.value.clusters));
/**
 * The path of the cluster that the page shows. It only changes when the user navigates to another
 * orchestrator.
 */
export const clusterPath = computed((): readonly string[] => JSON.parse(clustersText.value));

export function startRouter(): void {
  const read = (): void => {
    route.value = parseAddress(location.hash);
    query.value = parseQuery(location.hash);
  };
  addEventListener('hashchange', read);
  read();
}

/** Replaces the values of one filter, without adding an entry to the browser's history. */
export function setQuery(key: string, values: readonly string[]): void {
  const next = new URLSearchParams(query.peek());
  next.delete(key);
  for (const value of values) if (value !== '') next.append(key, value);
  query.value = next;
  history.replaceState(
    null,
    '',
    `${formatAddress(route.peek())}${next.size > 0 ? `?${next}` : ''}`,
  );
}

/**
 * Builds the link to a view, as in `href('services', 'web')`. `below` is a path of clusters
 * relative to the current one.
 */
export function href(view: string, name = '', below: readonly string[] = []): string {
  return formatAddress({ clusters: [...clusterPath.value, ...below], view, name });
}
