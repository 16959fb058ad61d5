/**
 * This machine's firewall rules for the instances of a node (ADR 0031, 0055). The rules persist
 * after this program exits.
 */
import type { PortSpec } from '../core/model/spec/service.ts';

/**
 * Identifies who connects: a process by its user id, a container by its address. The address is
 * null until the container has one. The user id is null for a container on the host network,
 * because the firewall cannot distinguish it from other programs.
 */
export type Client = { readonly uid: number | null } | ContainerClient;

/**
 * For a container that is not running. Unlike null, which admits every container, it matches none.
 */
export const NO_ADDRESS = '0.0.0.0';

export interface ContainerClient {
  readonly address: string | null;
  /**
   * Only while it starts: the network in which it will get an address, such as `172.17.0.0/16`. Its
   * closed ports then accept no new direct connections at any address of this network.
   */
  readonly startsIn?: string | undefined;
  /** The address of this machine in the container's network. Only while the container runs. */
  readonly gateway?: string | undefined;
  /**
   * The pid of the container's main process. Undefined if it is not running or not visible to this
   * program.
   */
  readonly pid?: number | undefined;
}

/** The network of an engine's containers. */
export interface ContainerBridge {
  /** IPv4, such as `172.17.0.0/16`. */
  readonly subnet: string;
  /** The address of the engine's machine in it. */
  readonly gateway: string;
  /** Whether Docker says that it has firewall rules for it. */
  readonly hasDockerRules: boolean;
}

export interface ServiceAddress {
  /** Each TCP and UDP port of this address leads to the listener. */
  readonly address: string;
  readonly listener: { readonly host: string; readonly port: number };
}

/** A port of an instance that not everyone may reach. */
export interface ClosedPort extends Pick<PortSpec, 'protocol'> {
  readonly port: number;
  /**
   * The port at the container's own address. Undefined if the container has no address, or another
   * port opens this one.
   */
  readonly containerPort?: number | undefined;
  /** `node`: all programs of this machine. `services`: only tendril, which connects services. */
  readonly reach: Exclude<PortSpec['reach'], 'network'>;
}

export interface InstanceRules {
  readonly client: Client;
  /** For this client only. */
  readonly services: readonly ServiceAddress[];
  readonly closed: readonly ClosedPort[];
}

export interface NetworkRules {
  /** Why firewall rules cannot be set on this machine, or null if they can. */
  findObstacle(): Promise<string | null>;
  /** Replaces all rules of the node at once. */
  replace(rules: readonly InstanceRules[]): Promise<void>;
  /** Whether the kernel still has exactly the rules of the last `replace`. */
  isIntact(): Promise<boolean>;
  /** Whether Docker has lost its own rules for this bridge. Rejects if that is unknown. */
  lacksDockerRules?(bridge: ContainerBridge): Promise<boolean>;
  /** Reports changes of the machine's firewall by any program. The returned function stops it. */
  watch(listener: FirewallListener): () => void;
  /**
   * Closes ports in the network namespace of a running container, until it exits. Resolves to the
   * reason if that is not possible, otherwise to null.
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
