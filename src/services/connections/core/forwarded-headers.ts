/**
 * The headers that a route passes on (RFC 9110, section 7.6.1).
 *
 *  - https/own-forwarded-headers: What a program reads about the client comes from the
 *    orchestrator, never from the client.
 */

export type HeaderFields = Record<string, string | string[] | undefined>;

const HOP_BY_HOP = new Set([
  'connection',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

/** CGI turns `Proxy` into HTTP_PROXY, and does not tell `_` from `-`. */
const SET_BY_ROUTE =
  /^(x[-_]forwarded([-_].*)?|x[-_]real[-_]ip|forwarded|proxy|expect|host|content[-_]length|transfer_encoding)$/;

export interface ForwardedClient {
  readonly address: string;
  /** The `Host` of the request. */
  readonly authority: string;
  readonly port: number;
}

/** The headers for the program. The caller adds those that frame the body. */
export function requestHeaders(received: HeaderFields, client: ForwardedClient): HeaderFields {
  const headers: HeaderFields = { host: client.authority };
  copyEndToEnd(received, headers, SET_BY_ROUTE);
  headers['x-forwarded-for'] = client.address.replace(/^::ffff:(?=\d+\.)/, '');
  headers['x-forwarded-host'] = client.authority;
  headers['x-forwarded-port'] = String(client.port);
  headers['x-forwarded-proto'] = 'https';
  return headers;
}

export function responseHeaders(received: HeaderFields): HeaderFields {
  const headers: HeaderFields = {};
  copyEndToEnd(received, headers, null);
  return headers;
}

function copyEndToEnd(from: HeaderFields, to: HeaderFields, dropped: RegExp | null): void {
  const named = String(from.connection ?? '')
    .toLowerCase()
    .split(',')
    .map((name) => name.trim());
  for (const name of Object.keys(from)) {
    const isLocal = HOP_BY_HOP.has(name) || named.includes(name);
    if (!isLocal && !dropped?.test(name)) to[name] = from[name];
  }
}
