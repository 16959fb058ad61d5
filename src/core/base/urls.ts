/**
 * Parses the URLs that Tendril validates, shows or connects to (ADR 0020). It uses the WHATWG
 * parser, as Node's HTTP clients do, so the host that is checked is the host that is called.
 */

export interface ParsedUrl {
  /** The scheme with its colon, such as `https:`. */
  readonly protocol: string;
  readonly username: string;
  readonly password: string;
  /** The host without the port. An IPv6 address keeps its brackets. */
  readonly hostname: string;
  /** The protocol, the host, and the port unless it is the default. */
  readonly origin: string;
  readonly pathname: string;
  readonly search: string;
  readonly hash: string;
}

/** Node and browsers both have this pure class, but the core is compiled without their types. */
declare const URL: new (text: string) => ParsedUrl;

/**
 * Characters that the URL parser drops or reinterprets, so that a person would read a different
 * host than the parser does.
 */
const MISLEADING = /[\s\\\p{Cc}]/u;

/**
 * Parses an absolute URL. Returns null if it is invalid, or does not begin with `scheme://host` or
 * `scheme://user@`.
 */
export function parseUrl(text: string): ParsedUrl | null {
  if (MISLEADING.test(text) || !/^[a-z]+:\/\/[^/]/i.test(text)) return null;
  try {
    return new URL(text);
  } catch {
    return null;
  }
}

export function hasLogin({ password, username }: ParsedUrl): boolean {
  return username !== '' || password !== '';
}

/**
 * The rough form of a server's address. Messages between nodes check only this, so that one replica
 * with an invalid host does not make them unreadable.
 */
export const SERVER_ADDRESS_FORM = /^https:\/\/[^\s/\\?#@]+$/;

/** Enough for the longest DNS name. Replicas reject a membership with a longer address. */
export const SERVER_ADDRESS_LENGTH = 300;

/**
 * Whether `text` is `https://HOST` or `https://HOST:PORT`, so that a path can be appended. The host
 * must be in ASCII, because addresses also travel in HTTP headers.
 */
export function isServerAddress(text: string): boolean {
  const isPlain = text.length <= SERVER_ADDRESS_LENGTH && /^https:\/\/[\w.:[\]-]+$/.test(text);
  return isPlain && parseUrl(text) !== null;
}

/** Removes the brackets that an IPv6 address has in a URL. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[|\]$/g, '');
}
