/** Ports that orchestrators open for users of a service (docs/how-to/connections.md, https.md). */
import * as z from 'zod/mini';
import { NAME_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { isAddress, isSubnet } from '../../base/subnets.ts';
import { forManifests } from '../compatibility.ts';
import { connectionScopeSchema } from '../messages/connections.ts';
import { fullNameSchema } from '../names.ts';

const NAME = NAME_PATTERN.source.slice(1, -1);
export const portNumber = z.int().check(z.minimum(1), z.maximum(65535));

export const placeSchema = boundedString(limits.nodePathLength).check(
  z.regex(
    new RegExp(`^${NAME}(/${NAME})*$`),
    'expected the name of an orchestrator, or a path such as region/munich',
  ),
);

const HOST_PATTERN = new RegExp(`^${NAME}(\\.${NAME})+$`);
const HOST_HINT = 'expected a host such as shop.example.org, in lower case';
export const hostSchema = boundedString(253).check(z.regex(HOST_PATTERN, HOST_HINT));

// biome-ignore lint/suspicious/noTemplateCurlyInString: it is a template of manifests
const SITE_NAME = '${site.name}';
/** The value of `at` that opens a port at every site that runs the service. */
export const PER_SITE = 'per-site';
export const HTTPS_PORT = 443;
const HTTP_PORT = 80;

/** Only characters that need no escaping, so that a path has one spelling. */
export const routePathSchema = boundedString(limits.routePathLength).check(
  z.regex(
    /^(\/|(\/(?!\.\.?(\/|$))[\w.~-]+)+)$/,
    'expected a path such as /api, without wildcards or a final slash',
  ),
);

export const trustedProxiesSchema = z
  .array(
    boundedString(43).check(
      z.refine(
        (range) => isAddress(range) || isSubnet(range),
        'expected an address, or a range such as 192.0.2.0/24',
      ),
    ),
  )
  .check(maxItems(limits.trustedProxies));

const entrySchema = z.strictObject({
  /**
   * Where the port is opened: at the orchestrator where the service is declared, at clusters below
   * it, or at every site that runs the service.
   */
  at: z._default(
    z.union(
      [z.array(placeSchema).check(maxItems(limits.publishedPlaces)), z.literal(PER_SITE)],
      'expected per-site, or a list of orchestrators such as [region/munich]',
    ),
    [],
  ),
  /** Optional for a route. See `portOf`. */
  port: z.optional(portNumber),
  /** For TLS: the server name that the client sends. */
  host: z.optional(
    boundedString(253).check(
      z.refine(
        (host) => HOST_PATTERN.test(hostAtSite(host, 'a')),
        `${HOST_HINT}, with no wildcard and no variable but ${SITE_NAME}`,
      ),
    ),
  ),
  /** Makes the entry a route whose certificate is obtained by ACME. */
  tls: z.optional(z.literal('auto', 'expected auto, or omit the field')),
  /** Makes the entry a route, for the requests at or below this path. */
  path: z.optional(routePathSchema),
  /** The port that redirects to a route and serves HTTP-01 responses. See `httpPortOf`. */
  httpPort: z.optional(z.union([portNumber, z.literal('none')], 'expected a port number, or none')),
  /**
   * A secret with `certificate` and `key` for the host. Without it or `tls`, the program
   * terminates TLS itself.
   */
  certificate: z.optional(fullNameSchema),
  /** Whether the user's address is passed to the program in a PROXY protocol header. */
  proxyProtocol: z._default(z.boolean(), false),
  /** The addresses and ranges of proxies whose X-Forwarded headers a route keeps. */
  trustedProxies: z.optional(trustedProxiesSchema),
  scope: connectionScopeSchema,
});
export type PublishEntry = z.output<typeof entrySchema>;

/** The `publish` field of a service's spec. */
export const publishSchema = z
  .array(
    // Only in manifests, because the specs that children get lack the names of certificates.
    entrySchema.check(
      forManifests(
        z.superRefine((entry, { issues }) => {
          const [field, message] = findProblem(entry) ?? [];
          if (field) issues.push({ code: 'custom', path: [field], message, input: entry });
        }),
      ),
    ),
  )
  .check(maxItems(limits.servicePublishedPorts));

function findProblem(entry: PublishEntry): [keyof PublishEntry, string] | null {
  const { certificate, host, httpPort, port, proxyProtocol, scope, tls } = entry;
  if (host === undefined && certificate !== undefined)
    return ['host', 'a certificate requires a host'];
  if (!isRoute(entry)) {
    const needsRoute = 'needs a route: add tls: auto, or a path and a certificate';
    if (hasSiteName(host)) return ['host', `${SITE_NAME} ${needsRoute}`];
    if (httpPort !== undefined) return ['httpPort', needsRoute];
    if (entry.trustedProxies) return ['trustedProxies', needsRoute];
    return port === undefined ? ['port', 'is required, unless the entry has tls or path'] : null;
  }
  if (host === undefined) return ['host', 'is required with tls or path'];
  if (!tls && !certificate) return ['path', 'needs tls: auto, or a certificate'];
  if (tls && certificate) return ['certificate', 'cannot be combined with tls; remove one of them'];
  if (proxyProtocol)
    return ['proxyProtocol', "a route passes the client's address in X-Forwarded-For instead"];
  if (httpPortOf(entry) === portOf(entry)) return ['httpPort', 'must differ from port'];
  return scope && hasSiteName(host)
    ? ['scope', `a host with ${SITE_NAME} reaches only its own site; remove scope`]
    : null;
}

/** Whether the orchestrator terminates TLS and routes each HTTP request (ADR 0042). */
export function isRoute({ path, tls }: PublishEntry): boolean {
  return tls !== undefined || path !== undefined;
}

export function portOf({ port }: PublishEntry): number {
  return port ?? HTTPS_PORT;
}

/** The port that redirects to the entry, or null if there is none. */
export function httpPortOf(entry: PublishEntry): number | null {
  const { httpPort = HTTP_PORT } = entry;
  return isRoute(entry) && httpPort !== 'none' ? httpPort : null;
}

export function hasSiteName(host: string | undefined): boolean {
  return host?.includes(SITE_NAME) === true;
}

export function hostAtSite(host: string, site: string): string {
  return host.replace(SITE_NAME, site);
}

export function isValidHost(host: string): boolean {
  return z.safeParse(hostSchema, host).success;
}

/** Where a replica opens published ports. */
const publishedAddressSchema = z.strictObject({
  at: z.union([z.literal(''), placeSchema]),
  /** An IP address or a host name. */
  address: boundedString(253).check(z.regex(/^[\w.:%-]+$/)),
});
export const publishedAddressesSchema = z
  .array(publishedAddressSchema)
  .check(maxItems(limits.publishedAddresses));
export type PublishedAddress = z.output<typeof publishedAddressSchema>;

/** A published port that is open at one replica. */
export const openPortSchema = z.strictObject({
  ...publishedAddressSchema.shape,
  port: portNumber,
  host: z.optional(hostSchema),
  /** Set for a route. */
  path: z.optional(routePathSchema),
});
export type OpenPort = z.output<typeof openPortSchema>;
