/** Ports that orchestrators open for users of a service (docs/how-to/connections.md). */
import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { FULL_NAME_SOURCE } from '../../base/namespaces.ts';
import { connectionScopeSchema } from '../messages/connections.ts';
import { fullNameSchema } from '../names.ts';

const NAME = NAME_PATTERN.source.slice(1, -1);
const portNumber = z.int().check(z.minimum(1), z.maximum(65535));

const placeSchema = boundedString(limits.nodePathLength).check(
  z.regex(
    new RegExp(`^${NAME}(/${NAME})*$`),
    'expected the name of an orchestrator, or a path such as region/munich',
  ),
);

const hostSchema = boundedString(253).check(
  z.regex(
    new RegExp(`^${NAME}(\\.${NAME})+$`),
    'expected a host such as shop.example.org, in lower case',
  ),
);

/** The `publish` field of a service's spec. */
export const publishSchema = z
  .array(
    z
      .strictObject({
        /**
         * Where the port is opened: at the orchestrator where the service is declared, or at
         * clusters below it.
         */
        at: z._default(z.array(placeSchema).check(maxItems(limits.publishedPlaces)), []),
        port: portNumber,
        /** For TLS: the server name that the client sends. */
        host: z.optional(hostSchema),
        /**
         * A secret with `certificate` and `key` for the host. Without it, the program terminates
         * TLS itself.
         */
        certificate: z.optional(fullNameSchema),
        /** Whether the user's address is passed to the program in a PROXY protocol header. */
        proxyProtocol: z._default(z.boolean(), false),
        scope: connectionScopeSchema,
      })
      .check(
        z.refine(({ certificate, host }) => certificate === undefined || host !== undefined, {
          path: ['host'],
          error: 'a certificate requires a host',
        }),
      ),
  )
  .check(maxItems(limits.servicePublishedPorts));

/** A published port, as an orchestrator keeps it and sends it to its clusters. */
export const publishedPortSchema = z.strictObject({
  /**
   * The path from this orchestrator to the cluster that opens the port. Empty if this orchestrator
   * opens the port itself.
   */
  at: z.union([z.literal(''), placeSchema]),
  port: portNumber,
  host: z.optional(hostSchema),
  proxyProtocol: z._default(z.boolean(), false),
  /** Users reach only instances at the site that opens the port (ADR 0052). */
  staysInSite: z.optional(z.literal(true)),
  /**
   * The name of the service, prefixed with `../` for each level between this orchestrator and the
   * one where the service is declared.
   */
  service: boundedString(limits.nodePathLength).check(
    z.regex(new RegExp(`^(\\.\\./)*${FULL_NAME_SOURCE}$`), `expected ${NAME_HINT}`),
  ),
});
export type PublishedPort = z.output<typeof publishedPortSchema>;

/** A published port that could not be opened. */
export const closedPortSchema = z.extend(publishedPortSchema, {
  /** A human-readable reason why the port could not be opened. */
  reason: boundedString(limits.reasonLength),
});
export type PortFailure = z.output<typeof closedPortSchema>;

/** Where a replica opens published ports. */
const publishedAddressSchema = z.strictObject({
  at: publishedPortSchema.shape.at,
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
});
export type OpenPort = z.output<typeof openPortSchema>;
