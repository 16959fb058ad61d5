/** Published ports, as an orchestrator sends them to its clusters and as they report them. */
import * as z from 'zod/mini';
import { NAME_HINT } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { FULL_NAME_SOURCE } from '../../base/namespaces.ts';
import {
  hostSchema,
  placeSchema,
  portNumber,
  routePathSchema,
  trustedProxiesSchema,
} from '../spec/publish.ts';

/** A pending HTTP-01 challenge (RFC 8555, section 8.3). Neither part is secret. */
const challengeSchema = z.strictObject({
  token: boundedString(limits.challengeLength),
  /** The key authorisation. */
  response: boundedString(limits.challengeLength),
});
export type HttpChallenge = z.output<typeof challengeSchema>;

const portIdentitySchema = z.strictObject({
  /**
   * The path from this orchestrator to the cluster that opens the port. Empty if this orchestrator
   * opens the port itself.
   */
  at: z.union([z.literal(''), placeSchema]),
  port: portNumber,
  host: z.optional(hostSchema),
  proxyProtocol: z._default(z.boolean(), false),
  /** Users reach only instances at the site that opens the port (ADR 0040). */
  staysInSite: z.optional(z.literal(true)),
  /** Set for a route. */
  path: z.optional(routePathSchema),
  /**
   * The only site that a route reaches, as a path from the orchestrator that opens the port. Empty
   * for that orchestrator's own nodes.
   */
  site: z.optional(z.union([z.literal(''), placeSchema])),
  /** Set for a plain HTTP port: the port of the route to which it redirects. */
  redirectTo: z.optional(portNumber),
  /**
   * The name of the service, prefixed with `../` for each level between this orchestrator and the
   * one where the service is declared.
   */
  service: boundedString(limits.nodePathLength).check(
    z.regex(new RegExp(`^(\\.\\./)*${FULL_NAME_SOURCE}$`), `expected ${NAME_HINT}`),
  ),
});

/** A published port, as an orchestrator keeps it and sends it to its clusters. */
export const publishedPortSchema = z.extend(portIdentitySchema, {
  /** The sealed `certificate` and `key` of a route, like the values of a secret. */
  certificate: z.optional(z.strictObject({ digest: z.string(), texts: z.array(z.string()) })),
  trustedProxies: z.optional(trustedProxiesSchema),
  /** Only on a port with `redirectTo`. */
  challenges: z.optional(z.array(challengeSchema).check(maxItems(limits.hostChallenges))),
});
export type PublishedPort = z.output<typeof publishedPortSchema>;

/** The port without the fields that reports must not contain. */
export function identityOf(published: PublishedPort): PublishedPort {
  const { certificate, challenges, trustedProxies, ...port } = published;
  return port;
}

/** A published port that could not be opened. */
export const closedPortSchema = z.extend(portIdentitySchema, {
  /** A human-readable reason why the port could not be opened. */
  reason: boundedString(limits.reasonLength),
});
export type PortFailure = z.output<typeof closedPortSchema>;
