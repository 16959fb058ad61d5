/**
 * An engine gives a container the node's name servers once, when the container starts. They are
 * wrong after a new router, so its queries are redirected (ADR 0039).
 */

/** Queries for a loopback address do not leave from the container, and few containers have IPv6. */
function canRedirect(server: string): boolean {
  return /^\d+(\.\d+){3}$/.test(server) && !/^(127|0)\./.test(server);
}

/**
 * Maps each of the `given` servers that the node no longer has to a current one. Returns null if
 * redirects cannot help.
 */
export function planRedirects(
  given: readonly string[],
  current: readonly string[],
): ReadonlyMap<string, string> | null {
  const former = given.filter((server) => !current.includes(server));
  if (former.length === 0) return new Map();
  const targets = current.filter(canRedirect);
  if (targets.length === 0 || !given.some(canRedirect)) return null;
  return new Map(
    former.filter(canRedirect).map((server, at) => [server, targets[at % targets.length] ?? '']),
  );
}
