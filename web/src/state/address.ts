/**
 * The address of a view, in the fragment: `#/@eu/@munich/services/web` shows the service web of the
 * cluster munich, which is a child of eu. A view keeps its filters in a query after the path, as in
 * `#/sites?label=tier=gold`.
 */

export interface ViewAddress {
  /** The cluster path from the orchestrator that serves the page down to the current cluster. */
  readonly clusters: readonly string[];
  /** The name of the view, or empty for the first page. */
  readonly view: string;
  /** The name of the resource shown, or empty for the view's list. */
  readonly name: string;
}

export function parseAddress(fragment: string): ViewAddress {
  const [path = ''] = fragment.split('?', 1);
  const parts = path.startsWith('#/') ? path.slice(2).split('/').filter(Boolean) : [];
  const clusters = parts
    .filter((part) => part.startsWith('@'))
    .map((part) => decode(part.slice(1)));
  const [view = '', name = ''] = parts.filter((part) => !part.startsWith('@')).map(decode);
  return { clusters, view, name };
}

export function parseQuery(fragment: string): URLSearchParams {
  return new URLSearchParams(/\?(.*)/s.exec(fragment)?.[1]);
}

export function formatAddress({ clusters, view, name }: ViewAddress): string {
  const above = clusters.map((cluster) => `@${encode(cluster)}`);
  return `#/${[...above, view, encode(name)].filter(Boolean).join('/')}`;
}

/**
 * URL-encodes a name. It must handle lone surrogates, which a cluster can report and on which
 * `encodeURIComponent` throws.
 */
function encode(name: string): string {
  return encodeURIComponent(name.replace(/\p{Cs}/gu, '-'));
}

/**
 * Decodes a name from the address. Names that consist only of dots are replaced with `-`, because
 * they become segments of request paths and would allow path traversal.
 */
function decode(part: string): string {
  try {
    return decodeURIComponent(part).replace(/^\.+$/, '-');
  } catch {
    return part;
  }
}
