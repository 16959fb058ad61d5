/**
 * The address of a view, in the fragment: `#/@eu/@munich/services/web` shows the service web of the
 * cluster munich, which is a child of eu.
 */

export interface ViewAddress {
  /** From the orchestrator that serves the page down to the current cluster. */
  readonly clusters: readonly string[];
  /** Empty for the overview. */
  readonly view: string;
  /** Empty for the view's list. */
  readonly name: string;
}

export function parseAddress(fragment: string): ViewAddress {
  const parts = fragment.startsWith('#/') ? fragment.slice(2).split('/').filter(Boolean) : [];
  const clusters = parts
    .filter((part) => part.startsWith('@'))
    .map((part) => decode(part.slice(1)));
  const [view = '', name = ''] = parts.filter((part) => !part.startsWith('@')).map(decode);
  return { clusters, view, name };
}

export function formatAddress({ clusters, view, name }: ViewAddress): string {
  const above = clusters.map((cluster) => `@${encode(cluster)}`);
  return `#/${[...above, view, encode(name)].filter(Boolean).join('/')}`;
}

/** A cluster can report a name with a lone surrogate, on which `encodeURIComponent` throws. */
function encode(name: string): string {
  return encodeURIComponent(name.replace(/\p{Cs}/gu, '-'));
}

/** Names become segments of request paths, where a name of only dots would lead elsewhere. */
function decode(part: string): string {
  try {
    return decodeURIComponent(part).replace(/^\.+$/, '-');
  } catch {
    return part;
  }
}
