/**
 * The messages and headers with which nodes and orchestrators relay connections between services
 * (ADR 0040).
 */
import * as z from 'zod/mini';

/** The endpoint that opens a tunnel. */
export const TUNNEL_PATH = '/v1/tunnel';

/**
 * The headers of a stream: the connecting instance, the service that it uses, and the target
 * instance that it has chosen. If no target is chosen, the response lists the instances.
 */
export const INSTANCE = 'tendril-instance';
export const SERVICE = 'tendril-service';
export const TARGET = 'tendril-target';
/**
 * The header that carries the `scope` of a `uses` entry that was declared in a cluster, and is
 * therefore unknown to its parent.
 */
export const SCOPE = 'tendril-scope';
/**
 * From an orchestrator to a cluster: a slash and the path, from that cluster, of the only site that
 * may be reached (https/own-site-only).
 */
export const SITE = 'tendril-site';
/** The fingerprint of the key of the node at the other end. */
export const KEY = 'tendril-key';
/**
 * From an orchestrator to a node: the entry of `sharedWith` that allows this session
 * (connections/revoke-on-unshare).
 */
export const SHARED_WITH = 'tendril-shared-with';

/**
 * The headers that select the instance's target port: its protocol, and its name unless it is the
 * first port.
 */
export const PROTOCOL = 'tendril-protocol';
export const PORT = 'tendril-port';
/** Selects the target port by the number on which the program listens, instead of by its name. */
export const PORT_NUMBER = 'tendril-port-number';
/** The host name requested by a user whose stream carries TLS. */
export const HOST = 'tendril-host';
/** Marks a connection that a route reuses for several requests. */
export const POOLED = 'tendril-pooled';
/** The origin of the connection: an address, and the round-trip time from there to the session. */
export const ORIGIN = 'tendril-origin';
export const ORIGIN_MS = 'tendril-origin-ms';

/** The origin of a connection. */
export interface Origin {
  /** The address of the node that uses the service, or of the user of a published port. */
  readonly address: string;
  /** The round-trip time from `address` to the node or orchestrator that opened the session. */
  readonly roundTripMs: number;
}

/** A port of an instance. Without a name, it is the first port with this protocol. */
export interface TargetPort {
  readonly protocol: 'tcp' | 'udp';
  readonly name?: string | undefined;
  /** Takes precedence over the name: the port's `containerPort`, or else its `hostPort`. */
  readonly number?: number | undefined;
  /** The host name that the user requested, if the user connects with TLS. */
  readonly host?: string | undefined;
  /** A withdrawn instance accepts no such connection (https/drain-before-stop). */
  readonly isPooled?: boolean | undefined;
  /** If absent, the connection does not count as a user's connection. */
  readonly origin?: Origin | undefined;
}

/** The name of the port on which a service exposes Prometheus metrics. */
export const METRICS_PORT = 'metrics';

export const TARGET_CHOICES = ['any', 'round-robin', 'nearest'] as const;
export type TargetChoice = (typeof TARGET_CHOICES)[number];

/** Lets connections to a `per-site` or `per-node` service leave their site (ADR 0040). */
export const connectionScopeSchema = z.optional(
  z.literal('anywhere', 'expected "anywhere", or omit the field'),
);
export type ConnectionScope = z.output<typeof connectionScopeSchema>;

/** Errors that cross a tunnel unchanged, and are not retried. All others become `unavailable`. */
export const FINAL_REFUSALS = ['not_found', 'no_local_instance'] as const;

/**
 * The prefix that marks a service name or an instance id as belonging to the parent orchestrator.
 */
export const ABOVE = '../';

/** A ready instance of a used service. */
const serviceTargetSchema = z.object({
  /**
   * The instance's id at the orchestrator that lists it or, if prefixed with `ABOVE`, at that
   * orchestrator's parent.
   */
  id: z.string(),
  /** Whether the instance runs on the requesting child. */
  isHere: z.boolean(),
  /**
   * The orchestrator has lost contact with the instance's node or cluster. A direct connection may
   * still work.
   */
  isSilent: z.optional(z.boolean()),
});
export type ServiceTarget = z.output<typeof serviceTargetSchema>;
export const serviceTargetsSchema = z.array(serviceTargetSchema);

/** How an instance on a node reaches an instance of a service that it uses. */
export const connectionViewSchema = z.strictObject({
  instance: z.string(),
  service: z.string(),
  target: z.string(),
  /**
   * The route of the connection: within the same node through the kernel or the proxy (`node`),
   * directly to another node, or relayed through the orchestrators.
   */
  way: z.enum(['kernel', 'node', 'direct', 'relayed']),
  /** How long the last connection took to open. 0 if the kernel carries it. */
  openedInMs: z.number(),
  /** Connections that are open now. */
  open: z.int(),
  /** Why the last connection to the service failed. If set, `target` is empty. */
  problem: z.optional(z.string()),
});
export type ConnectionView = z.output<typeof connectionViewSchema>;
