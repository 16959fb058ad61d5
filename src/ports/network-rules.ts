/**
 * The rules of this machine's firewall for the instances of a node (ADR 0031). They stay when this
 * program ends.
 */
import type { PortSpec } from '../core/model/service.ts';

/**
 * Who connects: a process has a user id, a container an address. The address is null until the
 * container has one. The user id is null for a container in the network of this machine: the
 * firewall cannot tell it from other programs.
 */
export type Client = { readonly uid: number | null } | { readonly address: string | null };

export interface ServiceAddress {
  /** Each TCP and UDP port of this address leads to the listener. */
  readonly address: string;
  readonly listener: { readonly host: string; readonly port: number };
}

/** A port of an instance that not everyone may reach. */
export interface ClosedPort extends Pick<PortSpec, 'protocol'> {
  readonly port: number;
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
}
