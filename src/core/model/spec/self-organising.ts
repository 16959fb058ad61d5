/**
 * Self-organising services (docs/how-to/self-organising.md): what operators declare, what
 * nodes report about the users, and what a DNS server has to know to answer them.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { NETWORK_PATTERN } from '../../base/networks.ts';
import { handoverReportSchema } from '../messages/handover.ts';
import { durationSchema, isRestricted } from './fields.ts';

const copies = z.int().check(z.minimum(0), z.maximum(limits.replicas));

export const selfOrganisingSchema = z
  .strictObject({
    /** The number of instances that keep running when there are no users. */
    min: z._default(copies, 1),
    max: copies.check(z.minimum(1)),
    /**
     * The round-trip time above which another instance is started for the affected users. If
     * omitted, latency never adds instances.
     */
    latency: z.optional(durationSchema),
    /** An instance is stopped after this long without TCP connections and UDP datagrams. */
    idleAfter: z._default(durationSchema, 600_000),
    /**
     * With `measured`, a round-trip time measured from the same network takes precedence over the
     * distance.
     */
    distance: z.optional(z.literal('measured', 'expected "measured", or omit the field')),
    /**
     * With `close`, the node closes the TCP connections of moved users after a response, so that
     * they resolve the name again. This also cuts WebSockets and streams that pause.
     */
    handover: z.optional(z.literal('close', 'expected "close", or omit the field')),
  })
  .check(
    z.refine(({ max, min }) => min <= max, { path: ['min'], error: 'min is larger than max' }),
  );
export type SelfOrganising = z.output<typeof selfOrganisingSchema>;

/**
 * Checks that a self-organising service has the same TCP ports on every node, because users find it
 * by its DNS name, which carries no port.
 */
export function checkUserPorts(spec: {
  readonly replicas: unknown;
  readonly ports: readonly {
    readonly protocol: string;
    readonly reach?: string | undefined;
    readonly hostPort?: number | undefined;
  }[];
  readonly selfOrganising?: unknown;
}): z.core.$ZodRawIssue[] {
  if (spec.selfOrganising === undefined) return [];
  const refuse = (path: (string | number)[], message: string) =>
    [{ code: 'custom', input: spec, path, message }] satisfies z.core.$ZodRawIssue[];
  if (typeof spec.replicas !== 'number')
    return refuse(
      ['replicas'],
      'a self-organising service needs a fixed initial number of instances',
    );
  const at = spec.ports.findIndex(
    ({ hostPort, protocol }) => protocol === 'tcp' && hostPort === undefined,
  );
  if (at >= 0)
    return refuse(
      ['ports', at, 'hostPort'],
      'required in a self-organising service: users find it through DNS, which does not provide a port',
    );
  return spec.ports.some((port) => port.protocol === 'tcp' && !isRestricted(port))
    ? []
    : refuse(
        ['ports'],
        'a self-organising service needs a TCP port that users connect to, so that it can measure them',
      );
}

/** The resources of a machine whose use is measured. */
export const MEASURED_RESOURCES = ['cpu', 'memory', 'disk', 'gpu'] as const;
export type MeasuredResource = (typeof MEASURED_RESOURCES)[number];

const percent = z.int().check(z.minimum(0), z.maximum(100));
const latencyMs = z.number().check(z.minimum(0), z.maximum(600_000));
const network = boundedString(64).check(z.regex(NETWORK_PATTERN));
const latitude = z.number().check(z.minimum(-90), z.maximum(90));
const longitude = z.number().check(z.minimum(-180), z.maximum(180));
const address = boundedString(253).check(z.regex(/^\P{Cc}*$/u));

/** The users of an instance in one network. */
const usersOfNetworkSchema = z.strictObject({
  network,
  /** The number of connected addresses. */
  users: z.int().check(z.minimum(1), z.maximum(1_000_000)),
  /** The mean of the users' median round-trip times. */
  latencyMs,
  /** Set if the latency exceeds the service's limit. */
  isSlow: z.optional(z.literal(true)),
});
export type UsersOfNetwork = z.output<typeof usersOfNetworkSchema>;

/** The resources in use, in percent. A machine without a GPU reports none. */
export const resourceUseSchema = z.strictObject({
  cpu: percent,
  memory: percent,
  disk: percent,
  gpu: z.optional(percent),
});
export type ResourceUse = z.output<typeof resourceUseSchema>;

const position = z.strictObject({ latitude, longitude });
const port = z.int().check(z.minimum(1), z.maximum(65535));
const freeSum = z.int().check(z.minimum(0), z.maximum(100_000_000));

/**
 * A cell of a capacity grid: a square of 360 / 2^bits degrees (core/capacity/grid.ts). The free
 * resources are sums over its instances, in percent of a machine, so that merging is exact.
 */
export const gridCellSchema = z.strictObject({
  row: z.int().check(z.minimum(0)),
  column: z.int().check(z.minimum(0)),
  instances: z.int().check(z.minimum(1), z.maximum(1_000_000)),
  free: z.strictObject({ cpu: freeSum, memory: freeSum, disk: freeSum, gpu: freeSum }),
  /** Where users of this cell are sent: the instance with the most free CPU. */
  best: z.strictObject({ address, port, position, freeCpu: percent }),
});
export type GridCell = z.output<typeof gridCellSchema>;

export const capacityGridSchema = z.strictObject({
  bits: z.int().check(z.minimum(0), z.maximum(24)),
  cells: z.array(gridCellSchema).check(maxItems(limits.gridCells)),
});
export type CapacityGrid = z.output<typeof capacityGridSchema>;

/**
 * The usage that a node reports for an instance of a self-organising service, or a cluster for all
 * of its instances. The figures change only in coarse steps, because each change costs a message.
 */
export const instanceUsageSchema = z.strictObject({
  /**
   * The networks with slow users, plus other networks if the machine is overloaded or distances are
   * measured. Slow networks come first, then those with the most users. A cluster lists the users
   * for which it has found no better instance.
   */
  users: z.array(usersOfNetworkSchema).check(maxItems(limits.reportedNetworks)),
  resources: resourceUseSchema,
  /** The resource that is above its limit on this machine. */
  overload: z.optional(z.enum(MEASURED_RESOURCES)),
  /** The instance has had no connection and no datagram for `idleAfter`. */
  isIdle: z.optional(z.literal(true)),
  /** Sent by a cluster: how many instances it runs for this assignment, and where they are. */
  copies: z.optional(copies.check(z.minimum(1))),
  grid: z.optional(capacityGridSchema),
  /**
   * Sent by a cluster: the user networks that it has redirected, and the address to which each is
   * now sent.
   */
  moves: z.optional(
    z.array(z.strictObject({ network, address, port })).check(maxItems(limits.reportedNetworks)),
  ),
  /** Present while users should leave this instance, or arrive at it. */
  handover: z.optional(handoverReportSchema),
});
export type InstanceUsage = z.output<typeof instanceUsageSchema>;

/** An instance, or the instances of one cell of a grid, to which users can be sent. */
const destinationSchema = z.strictObject({
  instance: z.string(),
  address: z.string(),
  port: z.int(),
  /** All ports of the instance. If absent, only `port` is known, and it is a TCP port. */
  ports: z.optional(
    z.array(z.strictObject({ name: z.string(), protocol: z.enum(['tcp', 'udp']), port: z.int() })),
  ),
  position: z.optional(position),
});
export type Destination = z.output<typeof destinationSchema>;

/** All that is needed to tell a user which instance of a service to use. */
export const serviceDirectorySchema = z.strictObject({
  service: z.string(),
  /** The ready instances, if there are any. */
  destinations: z.array(destinationSchema),
  /** Published ports, for users who cannot reach an instance directly. Absent if there are none. */
  published: z.optional(z.array(destinationSchema)),
  /** The networks whose users were moved to `destinations[destination]`. */
  moves: z.array(z.strictObject({ network, destination: z.int() })),
  /** With `distance: measured`: the round trips from a network to `destinations[destination]`. */
  measured: z.array(z.strictObject({ network, destination: z.int(), latencyMs })),
  /**
   * Whether the service can scale to zero and currently has no ready instance. A query then starts
   * one.
   */
  startsOnDemand: z.boolean(),
  /** The service runs at each site, so no other server of the zone may answer for this one. */
  staysInSite: z.optional(z.literal(true)),
  /**
   * Set while a new leader has not heard from all children, so an earlier directory may list
   * instances that this one lacks.
   */
  isIncomplete: z.optional(z.literal(true)),
});
export type ServiceDirectory = z.output<typeof serviceDirectorySchema>;

/** Why moved users have not arrived, and what to do about it. */
export const MOVE_FAILURES = {
  connection:
    'they keep their connection to the old instance; redirect them in the program, or set selfOrganising.handover: close',
  resolver:
    'they open new connections to the old instance; their DNS resolver probably sends no client subnet, or they cache the address',
} as const;
export type MoveFailureCause = keyof typeof MOVE_FAILURES;

const move = { network, from: z.string(), to: z.string(), atMs: z.number() };

/** What an operator sees of the users of a service. */
export const serviceUsersViewSchema = z.strictObject({
  instances: z.array(
    z.strictObject({
      id: z.string(),
      node: z.string(),
      /** For a cluster: how many instances it runs, and how many it is allowed to run. */
      copies,
      mostCopies: copies,
      resources: resourceUseSchema,
      overload: z.nullable(z.enum(MEASURED_RESOURCES)),
      isIdle: z.boolean(),
    }),
  ),
  /** Users with long round trips, by position. */
  groups: z.array(
    z.strictObject({
      instance: z.string(),
      networks: z.array(network),
      users: z.int(),
      position,
      latencyMs,
    }),
  ),
  /** The most recent moves of user networks between instances, oldest first. */
  moves: z.array(
    z.strictObject({
      ...move,
      /** `unconfirmed` means that the users were seen at neither instance, or have moved again. */
      state: z.enum(['moving', 'arrived', 'failed', 'unconfirmed']),
    }),
  ),
  /** The most recent moves whose users have not arrived. `atMs` is the time of the failure. */
  failedMoves: z.array(
    z.strictObject({
      ...move,
      cause: z.enum(['connection', 'resolver']),
      /** The likely cause in words, and what to do. */
      reason: z.string(),
      /** When Tendril acts for these users again. Null if some of them have arrived. */
      retryAtMs: z.nullable(z.number()),
    }),
  ),
  grid: capacityGridSchema,
  /** The instances outside this cluster, as its parent last described them. */
  siblings: z.nullable(capacityGridSchema),
});
export type ServiceUsersView = z.output<typeof serviceUsersViewSchema>;

export interface UserRoundTrip {
  /** The address of the user. */
  readonly address: string;
  /** The round-trip time, as smoothed by the kernel. */
  readonly latencyMs: number;
  /** Set on the first measurement of a connection. */
  readonly isNew?: true;
}

/** The kernel's view of a TCP connection, from the side of the instance. */
export interface ConnectionActivity {
  /** The time since data was last sent and received, and since any acknowledgement arrived. */
  readonly sentAgoMs: number;
  readonly receivedAgoMs: number;
  readonly acknowledgedAgoMs: number;
  readonly roundTripMs: number;
  readonly hasReceived: boolean;
  /** Whether data is unread, unsent or unacknowledged. */
  readonly hasQueuedData: boolean;
}

export interface UserConnections {
  /** The users with an open connection. Each address appears once. */
  readonly connected: readonly string[];
  /**
   * The latest round-trip time of each connection that has a new measurement since the last read,
   * or has closed.
   */
  readonly roundTrips: readonly UserRoundTrip[];
  /** The users who have just sent UDP datagrams. */
  readonly senders?: readonly string[];
  /** Why UDP traffic is not measured. The instance may then have users that are not listed. */
  readonly datagramProblem?: string;
  /** Why the node cannot close connections, although the service has `handover: close`. */
  readonly closeProblem?: string | undefined;
}
