/**
 * The headers that a route passes on (RFC 9110, section 7.6.1). They keep their order, their
 * repetitions and their spelling.
 *
 *  - https/own-forwarded-headers: What a program reads about the client comes from the
 *    orchestrator or from a proxy that the route trusts, never from the client.
 *  - https/no-requests-in-upgrades: A connection switches only to a protocol that the client has
 *    offered, and never to one that carries HTTP requests, which would bypass the route's rules.
 */

/** Each character of a value stands for one byte. */
export type HeaderField = [name: string, value: string];

/** Headers that concern one connection, or the framing of a message on it. */
const HOP_BY_HOP = new Set([
  'connection',
  'content-length',
  'expect',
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
  /^(x[-_]forwarded([-_].*)?|x[-_]real[-_]ip|forwarded|proxy|host|content_length|transfer_encoding)$/i;

const CARRIES_REQUESTS = /^(h2|http\b|tls\b)/i;

export interface ForwardedClient {
  readonly address: string;
  /** The `Host` of the request. */
  readonly authority: string;
  readonly port: number;
  readonly isTrustedProxy: boolean;
}

/** The headers or trailers that concern the recipient. `raw` alternates names and values. */
export function endToEndFields(raw: readonly string[]): HeaderField[] {
  const fields: HeaderField[] = [];
  for (let at = 0; at < raw.length; at += 2) fields.push([raw[at] ?? '', raw[at + 1] ?? '']);
  const named = new Set(itemsOf(valuesOf(fields, 'connection').join().toLowerCase()));
  return fields.filter(([written]) => {
    const name = written.toLowerCase();
    return !HOP_BY_HOP.has(name) && !named.has(name);
  });
}

/** The headers for the program. The caller adds those that frame the body. */
export function requestHeaders(raw: readonly string[], client: ForwardedClient): HeaderField[] {
  const fields = endToEndFields(raw);
  const fromProxy = (name: string) => (client.isTrustedProxy ? valuesOf(fields, name) : []);
  const keptOr = (name: string, own: string): HeaderField => [name, fromProxy(name).at(-1) ?? own];
  return [
    ['host', client.authority],
    ...fields.filter(isClientsOwn),
    ['x-forwarded-for', [...fromProxy('x-forwarded-for'), client.address].join(', ')],
    keptOr('x-forwarded-host', client.authority),
    keptOr('x-forwarded-port', String(client.port)),
    keptOr('x-forwarded-proto', 'https'),
  ];
}

export function requestTrailers(raw: readonly string[]): HeaderField[] {
  return endToEndFields(raw).filter(isClientsOwn);
}

/** The protocols of a request's `Upgrade` that the program is offered. */
export function offeredProtocols(upgrade: string): string[] {
  return itemsOf(upgrade).filter((protocol) => !CARRIES_REQUESTS.test(protocol));
}

/** Whether the `Upgrade` of a response names only offered protocols, in any version. */
export function isOffered(upgrade: string, offered: readonly string[]): boolean {
  const nameOf = (protocol: string) => protocol.toLowerCase().split('/', 1)[0];
  const [chosen, names] = [itemsOf(upgrade), new Set(offered.map(nameOf))];
  return chosen.length > 0 && chosen.every((protocol) => names.has(nameOf(protocol)));
}

function isClientsOwn([name]: HeaderField): boolean {
  return !SET_BY_ROUTE.test(name);
}

function valuesOf(fields: readonly HeaderField[], name: string): string[] {
  return fields.flatMap((field) => (field[1] && field[0].toLowerCase() === name ? field[1] : []));
}

/** The items of a list of tokens. */
function itemsOf(list: string): string[] {
  return list.match(/[^\t ,]+/g) ?? [];
}
