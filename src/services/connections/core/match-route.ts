/**
 * Chooses the route of an HTTP request by the longest prefix of its path (ADR 0042).
 *
 *  - https/unambiguous-paths: A request is forwarded only if its path belongs to the same
 *    route however a program decodes it. The path itself is never rewritten.
 */

import { limits } from '../../../core/base/limits/limits.ts';

/** Returns `ambiguous` for a target that must be refused, and undefined if no route matches. */
export function matchRoute<Route extends { readonly path?: string | undefined }>(
  routes: readonly Route[],
  target: string,
): Route | 'ambiguous' | undefined {
  const [path = ''] = target.split('?', 1);
  if (!path.startsWith('/') || path.includes('#')) return 'ambiguous';
  if (!/[%\\;]|\/[./]/.test(path)) return longestMatch(routes, path);
  const max = limits.routePathSegments;
  if (path.slice(1).split(/[/\\]|%2f|%5c/i, max + 1).length > max) return 'ambiguous';
  // Servers differ in whether they decode `%2f`, merge slashes, take `\` for a slash, or drop
  // parameters after `;`, before or after decoding. These are the readings of one that does it all.
  const route = longestMatch(routes, decode(path, /[\w.~-]/));
  for (const reading of [path, path.replace(/;[^/]*/g, '')]) {
    const segments = decode(reading, /./s)
      .split(/[/\\]/)
      .map((segment) => segment.split(';', 1)[0])
      .filter((segment) => segment !== '');
    if (segments.some((segment) => segment === '.' || segment === '..')) return 'ambiguous';
    if (route !== longestMatch(routes, `/${segments.join('/')}`)) return 'ambiguous';
  }
  return route;
}

function decode(path: string, characters: RegExp): string {
  return path.replace(/%([\da-f]{2})/gi, (escaped, digits: string) => {
    const character = String.fromCharCode(Number.parseInt(digits, 16));
    return characters.test(character) ? character : escaped;
  });
}

function longestMatch<Route extends { readonly path?: string | undefined }>(
  routes: readonly Route[],
  path: string,
): Route | undefined {
  let best: Route | undefined;
  for (const route of routes) {
    const { path: prefix = '/' } = route;
    const matches = prefix === '/' || path === prefix || path.startsWith(`${prefix}/`);
    if (matches && prefix.length > (best?.path?.length ?? 0)) best = route;
  }
  return best;
}

/** The host in a `Host` header, without its port. Null if the header is not a host name. */
export function hostOfAuthority(authority: string): string | null {
  return /^([a-z\d.-]*[a-z\d])\.?(?::\d{1,5})?$/i.exec(authority)?.[1]?.toLowerCase() ?? null;
}
