/**
 * Builds the API route that reaches a cluster through its parents, for the CLI and the dashboard.
 *
 * Invariant:
 *  - access/requests-stay-in-cluster: No name or id that a cluster has reported can turn a request
 *    to that cluster into a request to another orchestrator.
 */

/**
 * URL parsers also accept `%2e` for a dot and a backslash for a slash (WHATWG URL, 4.1), and a
 * reverse proxy may decode slashes before it resolves the path.
 */
const DOT_SEGMENT = /([/\\]|%2f|%5c)(\.|%2e){1,2}([/\\]|%2f|%5c|$)/i;

/**
 * Returns the route that forwards to `route` in the cluster. Both begin with `/v1/`. Returns null
 * if the path has a segment such as `..`, which URL resolution would apply to the cluster's prefix.
 */
export function findClusterRoute(cluster: readonly string[], route: string): string | null {
  const way = cluster.map((name) => `/clusters/${encodeURIComponent(name)}/api`).join('');
  const full = route.replace(/^\/v1/, () => `/v1${way}`);
  // Parsers drop tabs and line breaks anywhere, and other blanks at the end.
  const [path = ''] = full.replace(/[\p{Cc} ]/gu, '').split(/[?#]/, 1);
  return DOT_SEGMENT.test(path) ? null : full;
}
