/**
 * The rules of this machine's firewall for the instances of a node (ADR 0031, 0055). They stay
 * when this program ends.
 */
import type { PortSpec } from '../core/model/spec/service.ts';

/**
 * Who connects: a process has a user id, a container an address. The address is null until the
 * container has one. The user id is null for a container in the network of this machine: the
 * firewall cannot tell it from other programs.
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
  /** Of its main process. Undefined: it does not run, or this program cannot see it. */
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
  /** At the own address of a container. Undefined: it has none, or another port opens this one. */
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
  /** Why this machine can have no rules; null if it can. */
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

/** For simulations and tests: a machine that can have no rules. */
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
  /** No more changes are reported. */
  ended(): void;
}
