/** Connections of services, as nodes and orchestrators pass them on (ADR 0031). */
import * as z from 'zod/mini';

/** Where a tunnel is requested. */
export const TUNNEL_PATH = '/v1/tunnel';

/**
 * The headers of a stream: the instance that connects, the service that it uses, and the instance
 * that it has chosen. Without a choice, the answer lists the instances.
 */
export const INSTANCE = 'tendril-instance';
export const SERVICE = 'tendril-service';
export const TARGET = 'tendril-target';
/** The `scope` of a use that a cluster has declared, and its parent therefore does not know. */
export const SCOPE = 'tendril-scope';
/** The fingerprint of the key of the node at the other end. */
export const KEY = 'tendril-key';
/** From an orchestrator to a node: the entry of `sharedWith` that allows this session (U9). */
export const SHARED_WITH = 'tendril-shared-with';
/** In a request, asks for a direct way. In the answer: the URL where the node accepts others. */
export const PEER = 'tendril-peer';
/** Admits the other node there. */
export const TICKET = 'tendril-ticket';

/** Which port of the instance: its protocol, and its name if it is not the first one. */
export const PROTOCOL = 'tendril-protocol';
export const PORT = 'tendril-port';
/** The host that a user has named, who speaks TLS in the stream. */
export const HOST = 'tendril-host';
/** Where the connection begins: an address, and the round trip from there to the session. */
export const ORIGIN = 'tendril-origin';
export const ORIGIN_MS = 'tendril-origin-ms';

/** Where a connection begins. */
export interface Origin {
  /** Of the node that uses the service, or of the user of a published port. */
  readonly address: string;
  /** From there to the node or the orchestrator that has opened the session. */
  readonly roundTripMs: number;
}

/** A port of an instance. Without a name, the first one of this protocol. */
export interface TargetPort {
  readonly protocol: 'tcp' | 'udp';
  readonly name?: string | undefined;
  /** For a user of this host, who speaks TLS. */
  readonly host?: string | undefined;
  /** Missing: the connection does not count as that of a user. */
  readonly origin?: Origin | undefined;
}

/** The name of the port at which a service answers Prometheus. */
export const METRICS_PORT = 'metrics';

export const TARGET_CHOICES = ['any', 'round-robin', 'nearest'] as const;
export type TargetChoice = (typeof TARGET_CHOICES)[number];

/** Lets connections to a `per-cluster` or `per-node` service leave their site (ADR 0052). */
export const connectionScopeSchema = z.optional(
  z.literal('anywhere', 'anywhere, or omit the field'),
);
export type ConnectionScope = z.output<typeof connectionScopeSchema>;

/** Errors that cross a tunnel unchanged, and are not retried. All others become `unavailable`. */
export const FINAL_REFUSALS = ['not_found', 'no_local_instance'] as const;

/** Stands before the name of a service, or the id of an instance, that only the parent knows. */
export const ABOVE = '../';

/** A ready instance of a used service. */
const serviceTargetSchema = z.object({
  /** Its id at the orchestrator that lists it, or after `ABOVE`, at the parent of that one. */
  id: z.string(),
  /** Whether the asking child runs it. */
  isHere: z.boolean(),
  /** The orchestrator does not hear its node or cluster. A direct way may still work. */
  isSilent: z.optional(z.boolean()),
});
export type ServiceTarget = z.output<typeof serviceTargetSchema>;
export const serviceTargetsSchema = z.array(serviceTargetSchema);

/** How an instance of a node reaches one of a service that it uses. */
export const connectionViewSchema = z.strictObject({
  instance: z.string(),
  service: z.string(),
  target: z.string(),
  /** On the same node, directly with another node, or over the orchestrators. */
  way: z.enum(['node', 'direct', 'relayed']),
  /** How long its last connection took to open. */
  openedInMs: z.number(),
  /** Connections that are open now. */
  open: z.int(),
  /** Why the last connection with the service has failed. Then `target` is empty. */
  problem: z.optional(z.string()),
});
export type ConnectionView = z.output<typeof connectionViewSchema>;
