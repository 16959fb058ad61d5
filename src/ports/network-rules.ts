/**
 * This machine's firewall rules for the instances of a node (ADR 0040, 0041). The rules
 * persist after this program exits.
 */
import type { PortSpec } from '../core/model/spec/service.ts';

/**
 * Identifies who connects: a process by its user id, a container by its address. The address is
 * null until the container has one. The user id is null for a container on the host network,
 * because the firewall cannot distinguish it from other programs.
 */
export type Client = { readonly uid: number | null } | ContainerClient;

/**
 * The placeholder address of a container that is not running. It matches no container, whereas null
 * matches all of them.
 */
export const NO_ADDRESS = '0.0.0.0';

export interface ContainerClient {
  readonly address: string | null;
  /**
   * The subnet from which a starting container will get its address, such as `172.17.0.0/16`. While
   * this is set, new direct connections to its closed ports are blocked for the whole subnet.
   */
  readonly startsIn?: string | undefined;
  /** This machine's address in the container's network. Only set while the container is running. */
  readonly gateway?: string | undefined;
  /**
   * The pid of the container's main process. Undefined if it is not running or not visible to this
   * program.
   */
  readonly pid?: number | undefined;
  /** The path of the container's network namespace, if that exists before its process. */
  readonly namespace?: string | undefined;
  /** Set if the container has joined networks instead of the default bridge. */
  readonly subnets?: readonly SharedSubnet[] | undefined;
  /** Set while the engine starts the container, whose address will be known afterwards. */
  readonly isStarting?: boolean | undefined;
  /** The container's ports on this machine's bridges. Without them, it gets no `LocalRoute`. */
  readonly devices?: readonly string[] | undefined;
}

/**
 * An IPv4 or IPv6 subnet of a bridge network that a container has joined. The other containers in
 * it may connect to all ports of the container, including the closed ones.
 */
export interface SharedSubnet {
  readonly subnet: string;
  /** This machine's address in the subnet. */
  readonly gateway: string;
  /** The container's address. Undefined while it starts, so the rules cover the whole subnet. */
  readonly address?: string | undefined;
}

/** The network of an engine's containers. */
export interface ContainerBridge {
  /** IPv4, such as `172.17.0.0/16`. */
  readonly subnet: string;
  /** The address of the engine's host in this subnet. */
  readonly gateway: string;
  /** Whether Docker reports that it manages firewall rules for this bridge. */
  readonly hasDockerRules: boolean;
}

/** What an engine needs firewall rules for. */
export interface EngineTopology {
  /** The names of its bridge devices. */
  readonly bridges: readonly string[];
  /** The published ports of the running containers, once for each address of the container. */
  readonly ports: readonly {
    readonly protocol: string;
    readonly hostPort: number;
    readonly address: string;
    readonly containerPort: number;
  }[];
}

/** The firewall rules that Docker writes for itself. */
export interface DockerRules {
  /**
   * Looks for the rules, and keeps a copy if they are present. The rules of a rootless or remote
   * engine are `elsewhere`.
   */
  inspect(bridge: ContainerBridge): Promise<'present' | 'missing' | 'elsewhere'>;
  /** Restores the rules of the copy that the engine still needs. Does nothing without a copy. */
  restore(readTopology: () => Promise<EngineTopology>): Promise<void>;
}

export interface ServiceAddress {
  /** Traffic to any TCP or UDP port of this address goes to `listener`, unless it has a route. */
  readonly address: string;
  readonly listener: { readonly host: string; readonly port: number };
  /**
   * The listener sees the port that the client has dialled as the source port of the connection,
   * from an address that matches `KEPT_PORT_SOURCE`. Node.js cannot read `SO_ORIGINAL_DST`.
   */
  readonly keepsPort?: boolean | undefined;
  /** Undefined if this machine does not support routes. */
  readonly routes?: readonly LocalRoute[] | undefined;
  /** New TCP connections wait for the routes, which need the address of the starting container. */
  readonly isHeld?: boolean | undefined;
  /** Another program has the port of the listener, so only the routes work. */
  readonly isListenerTaken?: boolean | undefined;
}

/** Where an instance listens, and what tells it from a later program at the same address. */
export type TargetLocation =
  | { readonly address: '127.0.0.1'; readonly uid: number }
  | { readonly address: string; readonly gateway: string; readonly device: string };

/** Spreads connections over instances on this machine, without the listener. */
export interface LocalRoute extends Pick<PortSpec, 'protocol'> {
  /** The port number that the client dials. Undefined matches all numbers. */
  readonly dialled?: number | undefined;
  readonly targets: readonly (TargetLocation & { readonly id: string; readonly port: number })[];
}

/** What a `LocalRoute` needs from the machine. */
export interface LocalRouting {
  isSupported(): Promise<boolean>;
  /** Whether the kernel still has rules that an earlier run of this program has written. */
  hasEarlierRules(): Promise<boolean>;
  /** See `devices` in `ContainerClient`. */
  findDevices(container: ContainerClient): Promise<readonly string[]>;
  /** False once the bridge port is gone, as after `podman network reload`. */
  hasDevice(device: string): boolean;
  /**
   * Lets routed connections pass Docker's rules. Resolves to false if the machine does not forward
   * packets, or if another firewall may drop them.
   */
  allowForwarding(): Promise<boolean>;
  /** Finds a running container. Resolves to null if routes cannot lead to it. */
  locate(container: ContainerClient): Promise<TargetLocation | null>;
}

/** An IPv4 entry in the kernel's connection tracking, which keeps the destination that it has. */
export interface Flow extends Pick<PortSpec, 'protocol'> {
  readonly dialled: { readonly address: string; readonly port: number };
  readonly destination: { readonly address: string; readonly port: number };
  readonly state: 'opening' | 'open' | 'closing';
}

export interface Flows {
  list(): readonly Flow[];
  /** Deletes entries, so that the rules decide again where the next packet of each one goes. */
  forget(isStale: (flow: Flow) => boolean): void;
}

export const KEPT_PORT_SOURCE = /^127\.\d+\.\d+\.254$/;

/** An instance's port with restricted access. */
export interface ClosedPort extends Pick<PortSpec, 'protocol'> {
  readonly port: number;
  /**
   * The port at the container's own address. Undefined if the container has no address, or another
   * port opens this one.
   */
  readonly containerPort?: number | undefined;
  /**
   * Who may connect: `node` allows all programs on this machine, and `services` allows only
   * tendril and the instances that use the service.
   */
  readonly reach: Exclude<PortSpec['reach'], 'network' | undefined>;
}

/** Bridge devices that a packet may leave only with a source address in one of the subnets. */
export interface SourceFilter {
  readonly bridges: readonly string[];
  readonly subnets: readonly SharedSubnet[];
}

export interface InstanceRules {
  readonly sourceFilter?: SourceFilter | undefined;
  readonly client: Client;
  /** The service addresses that only this client may connect to. */
  readonly services: readonly ServiceAddress[];
  readonly closed: readonly ClosedPort[];
}

export interface NetworkRules {
  readonly routing?: LocalRouting;
  /**
   * Why firewall rules cannot be set on this machine, or null if they can. Rejects with
   * `runtime_failed` if the check itself has failed, for example with a timeout.
   */
  findObstacle(): Promise<string | null>;
  /** Like `findObstacle`, for the rules of a `ServiceAddress` with `keepsPort`. */
  findKeptPortObstacle?(): Promise<string | null>;
  /** Whether the rules of a `SourceFilter` can be set, and these bridges are on this machine. */
  canFilterSources?(filter: SourceFilter): Promise<boolean>;
  /** Atomically replaces all of the node's rules. */
  replace(rules: readonly InstanceRules[]): Promise<void>;
  /** Whether the kernel still has exactly the rules of the last `replace`. */
  isIntact(): Promise<boolean>;
  /**
   * Notifies the listener when any program changes the machine's firewall. Returns a function that
   * stops the watch.
   */
  watch(listener: FirewallListener): () => void;
  /**
   * Closes ports in the network namespace of a running container, until it exits. Resolves to the
   * reason if that is never possible for this container, otherwise to null. Retries after a
   * timeout, and rejects with `runtime_failed` if the attempts fail.
   */
  closeInside(container: ContainerClient, closed: readonly ClosedPort[]): Promise<string | null>;
}

/** For simulations and tests: a machine on which no rules can be set. */
export function withoutRules(obstacle: string): NetworkRules {
  return {
    findObstacle: async () => obstacle,
    replace: async () => undefined,
    isIntact: async () => true,
    watch: () => () => undefined,
    closeInside: async () => obstacle,
  };
}

export interface FirewallListener {
  changed(): void;
  /** Called when the watch has stopped reporting changes. */
  ended(): void;
}
