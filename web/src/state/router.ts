/** The view that the page shows, and the addresses of other views. */
import { computed, signal } from '@preact/signals';
import { formatAddress, parseAddress } from './address.ts';

export const route = signal(parseAddress(''));

const clustersText = computed(() => JSON.stringify(route.value.clusters));
/** Changes only when the page goes to another orchestrator. */
export const clusterPath = computed((): readonly string[] => JSON.parse(clustersText.value));

export function startRouter(): void {
  const read = (): void => {
    route.value = parseAddress(location.hash);
  };
  addEventListener('hashchange', read);
  read();
}

/** `href('services', 'web')`. `below`: clusters below the current cluster. */
export function href(view: string, name = '', below: readonly string[] = []): string {
  return formatAddress({ clusters: [...clusterPath.value, ...below], view, name });
}

/** `path`: such as `n2` or `garching/n2`. The orchestrator of the node shows it. */
export function nodeHref(path: string): string {
  const names = path.split('/');
  return href('nodes', names.at(-1), names.slice(0, -1));
}

/** `path`: such as `garching` or `eu/garching`. */
export function clusterHref(path: string): string {
  return href('', '', path.split('/'));
}
