/** The spec fields that connect a container to networks of its engine (ADR 0022). */

import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { isAddress, isSubnet, subnetContains, subnetsOverlap } from '../../base/subnets.ts';

/** Loopback, the addresses of used services (ADR 0040), multicast, and IPv6 link-local. */
const RESERVED_SUBNETS = [
  ...['0.0.0.0/8', '127.0.0.0/8', '198.18.0.0/15', '224.0.0.0/3'],
  ...['::/8', 'fe80::/10', 'ff00::/8'],
];
/** The engine's own networks, and Tendril's networks, which belong to one namespace each. */
const RESERVED_NETWORKS = /^(bridge|default|host|none|podman|tendril-[0-9a-f]{10}-.*)$/;

export const networkNameSchema = z
  .string()
  .check(
    z.regex(
      /^[A-Za-z0-9][\w.-]{0,127}$/,
      'expected up to 128 letters, digits and ". _ -", starting with a letter or digit',
    ),
  );
export const networkDriverSchema = z
  .string()
  .check(z.regex(/^[a-z0-9][\w./:-]{0,127}$/, 'expected a network driver such as macvlan'));
export const subnetSchema = boundedString(64).check(
  z.refine(isSubnet, 'expected a subnet such as 172.28.0.0/16 or fd00:28::/64'),
);

const addressSchema = (example: string, isOfFamily: (text: string) => boolean = () => true) =>
  boundedString(64).check(
    z.refine(
      (text) => isAddress(text) && isOfFamily(text),
      `expected an address such as ${example}`,
    ),
  );

export const hostNameSchema = z
  .string()
  .check(
    z.regex(
      /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]{0,251}[A-Za-z0-9_])?$/,
      'a host name may contain only letters, digits and ". _ -"',
    ),
  );

const networkFieldsSchema = z.strictObject({
  /** Unless the network is external, the name is scoped by namespace and level. */
  name: networkNameSchema,
  /** Host names of the container in this network, in addition to the name of its service. */
  aliases: z.optional(z.array(hostNameSchema).check(maxItems(limits.networkAliases))),
  ipv4Address: z.optional(addressSchema('172.28.0.5', (text) => !text.includes(':'))),
  ipv6Address: z.optional(addressSchema('fd00:28::5', (text) => text.includes(':'))),
  /** The container joins its networks in descending order of priority. */
  priority: z.optional(z.int()),
  /** The network exists on the node under exactly this name, and Tendril does not manage it. */
  external: z.optional(z.boolean()),
  /** The network has no route to other networks. */
  internal: z.optional(z.boolean()),
  driver: z.optional(networkDriverSchema),
  driverOptions: z.optional(
    z
      .record(boundedString(128), boundedString(256))
      .check(
        z.refine(
          (options) => Object.keys(options).length <= limits.networkDriverOptions,
          `expected at most ${limits.networkDriverOptions} entries`,
        ),
      ),
  ),
  enableIpv6: z.optional(z.boolean()),
  subnets: z.optional(
    z
      .array(
        z.strictObject({
          subnet: subnetSchema,
          gateway: z.optional(addressSchema('172.28.0.1')),
          /** The part of the subnet from which the engine assigns addresses. */
          range: z.optional(subnetSchema),
        }),
      )
      .check(maxItems(limits.networkSubnets)),
  ),
});
export type NetworkSpec = z.output<typeof networkFieldsSchema>;

const DEFINING_FIELDS = ['internal', 'driver', 'driverOptions', 'enableIpv6', 'subnets'] as const;

/** Checked as part of the entry, so that a node checks it again when it reads an assignment. */
function checkNetwork({ issues, value: network }: z.core.ParsePayload<NetworkSpec>): void {
  if (issues.length > 0) return;
  const refuse = (path: (string | number)[], message: string) =>
    issues.push({ code: 'custom', input: network, path, message });
  if (network.external) {
    if (RESERVED_NETWORKS.test(network.name))
      refuse(['name'], 'belongs to the engine or to Tendril, so it cannot be an external network');
    for (const field of DEFINING_FIELDS.filter((one) => network[one]))
      refuse([field], 'an external network is defined on the node; remove this field');
    return;
  }
  const { driver, enableIpv6, subnets = [] } = network;
  if (driver === 'host' || driver === 'null')
    refuse(['driver'], 'use hostNetwork or noNetwork instead of a network with this driver');
  for (const [at, entry] of subnets.entries()) {
    const earlier = subnets.slice(0, at).map(({ subnet }) => subnet);
    const taken = [...RESERVED_SUBNETS, ...earlier].find((one) =>
      subnetsOverlap(one, entry.subnet),
    );
    if (taken !== undefined) {
      const which = earlier.includes(taken) ? 'is listed before it' : 'is reserved';
      refuse(['subnets', at, 'subnet'], `overlaps ${taken}, which ${which}; choose another subnet`);
    }
    if (entry.subnet.includes(':') && !enableIpv6)
      refuse(['subnets', at, 'subnet'], 'is an IPv6 subnet; set enableIpv6: true');
    for (const field of ['gateway', 'range'] as const)
      if (!subnetContains(entry.subnet, entry[field] ?? entry.subnet))
        refuse(['subnets', at, field], `is outside the subnet ${entry.subnet}`);
  }
  for (const field of ['ipv4Address', 'ipv6Address'] as const) {
    const address = network[field];
    if (address !== undefined && !subnets.some(({ subnet }) => subnetContains(subnet, address)))
      refuse([field], "is in none of the network's subnets; add its subnet to subnets");
  }
}

export const containerNetworkFields = {
  /** Without networks, the container is on the engine's default bridge, which has no DNS. */
  networks: z.optional(
    z.array(networkFieldsSchema.check(checkNetwork)).check(
      maxItems(limits.containerNetworks),
      z.refine(
        (networks) => new Set(networks.map(({ name }) => name)).size === networks.length,
        'contains a duplicate name',
      ),
    ),
  ),
  /** The container shares the network of this service's container, in the same namespace. */
  networkOf: z.optional(z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`))),
  /** The container has only a loopback interface. */
  noNetwork: z.optional(z.boolean()),
};

interface SpecWithNetworks {
  readonly runtime?: string | undefined;
  readonly networks?: readonly NetworkSpec[] | undefined;
  readonly networkOf?: string | undefined;
  readonly noNetwork?: boolean | undefined;
  readonly hostNetwork?: boolean | undefined;
}

/** Finds the fields that contradict the container's kind of network. */
export function checkContainerNetworks(
  spec: SpecWithNetworks & Readonly<Record<'ports' | 'uses', readonly unknown[]>>,
): z.core.$ZodRawIssue[] {
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (field: string, message: string) =>
    issues.push({ code: 'custom', input: spec, path: [field], message });
  const { networkOf, networks = [], noNetwork } = spec;
  const [mode, second] = (['hostNetwork', 'noNetwork', 'networkOf'] as const).filter(
    (field) => spec[field],
  );
  if (second !== undefined) refuse(second, `cannot be combined with ${mode}; remove one of them`);
  else if (mode !== undefined && mode !== 'networkOf' && networks.length > 0)
    refuse('networks', `cannot be combined with ${mode}; remove one of them`);
  for (const field of (['ports', 'uses'] as const).filter((one) => spec[one].length > 0)) {
    if (noNetwork) refuse(field, 'the instance has no network; remove this field or noNetwork');
    else if (networkOf !== undefined)
      refuse(field, `the container has the network of ${networkOf}; move this field there`);
  }
  if (spec.uses.length > 0 && isOnlyOnInternalNetworks(spec))
    refuse('uses', 'internal networks have no route to other services; add another network');
  return issues;
}

/**
 * The networks that a container joins, in order. With `networkOf` it joins none: its `networks`
 * only request the host access of the other service's networks.
 */
export function joinedNetworksOf({ networkOf, networks = [] }: SpecWithNetworks): NetworkSpec[] {
  if (networkOf !== undefined) return [];
  return networks.toSorted((a, b) => (b.priority ?? 0) - (a.priority ?? 0));
}

export function isOnlyOnInternalNetworks(spec: SpecWithNetworks): boolean {
  const networks = joinedNetworksOf(spec);
  return networks.length > 0 && networks.every(({ internal }) => internal);
}

/** A string that is equal for two entries exactly if they describe the same network. */
export function definitionOf(network: NetworkSpec): string {
  const { driver = 'bridge', driverOptions = {}, subnets = [] } = network;
  return JSON.stringify([
    network.name,
    network.external === true,
    network.internal === true,
    network.enableIpv6 === true,
    driver,
    Object.entries(driverOptions).sort(),
    subnets.map(({ gateway, range, subnet }) => [subnet, gateway, range]).sort(),
  ]);
}

function fixedAddressesOf({ ipv4Address, ipv6Address }: NetworkSpec): string[] {
  return [ipv4Address, ipv6Address].filter((address) => address !== undefined);
}

/** Whether the spec chooses subnets or addresses, which other containers may be holding. */
export function choosesAddresses({ networks }: SpecWithNetworks): boolean {
  return networks?.some((one) => one.subnets?.length || fixedAddressesOf(one).length) === true;
}

/**
 * Whether containers of the two specs cannot run on one node at the same time, because they have
 * the same fixed address, or are on different networks whose subnets overlap.
 */
export function competesForAddresses(one: SpecWithNetworks, other: SpecWithNetworks): boolean {
  const competes = (a: NetworkSpec, b: NetworkSpec) =>
    definitionOf(a) === definitionOf(b)
      ? fixedAddressesOf(a).some((address) => fixedAddressesOf(b).includes(address))
      : a.subnets?.some((x) => b.subnets?.some((y) => subnetsOverlap(x.subnet, y.subnet)));
  return joinedNetworksOf(one).some((a) => joinedNetworksOf(other).some((b) => competes(a, b)));
}
