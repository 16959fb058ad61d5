/**
 * How services reach each other. On one node they share networks of the engine, whose DNS resolves
 * their names. In a project that is spread over nodes, each service uses those that share a network
 * with it.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { hostNameSchema } from '../../../core/model/spec/container-networks.ts';
import type { ApplicationDraft, ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';

const NEEDS_ONE_NODE = 'needs all services on one node: remove it, or x-tendril.spread';

/** The key of the service whose network a service shares, if any. */
export function findNetworkOwner(service: ComposeField, { services }: ApplicationDraft) {
  const [, kind, name] =
    /^(service|container):(.+)$/.exec(service.at('network_mode').word() ?? '') ?? [];
  if (kind !== 'container') return name;
  for (const [key, { field }] of services) {
    service.count(null);
    if (field.at('container_name').value === name) return key;
  }
  return undefined;
}

/** The networks that a service joins, by their key in the Compose file. */
function membershipsOf(service: ComposeField): [key: string, field: ComposeField][] {
  if (service.at('network_mode').word() !== undefined) return [];
  const listed = service.at('networks').entries();
  return listed.length > 0 ? listed : [['default', service.at('networks').with(null)]];
}

/** A service's place in one network. */
interface NetworkMember {
  readonly draft: ManifestDraft;
  /** The entry in the service's `networks`. */
  readonly field: ComposeField;
  /** The names that the file gives to the service. */
  readonly written: readonly string[];
  /** The names that Docker Compose and its engine add. */
  readonly derived: readonly string[];
}

/** How Docker Compose names the containers and networks of a project. */
export interface ProjectNaming {
  readonly project: string;
  /** Joins the parts of a container's name. */
  readonly separator: string;
}

/** All instances have the same spec, so the name of each replica resolves to all of them. */
function containerNamesOf(key: string, draft: ManifestDraft, naming: ProjectNaming): string[] {
  const own = draft.field.at('container_name').word();
  if (own !== undefined) return [own];
  const length = Math.min(Number(draft.get('replicas')) || 1, limits.networkAliases);
  return Array.from({ length }, (_, at) => [naming.project, key, at + 1].join(naming.separator));
}

/** The names of a member of the networks, of which the derived ones must fit into `max`. */
function aliasesOf(members: readonly NetworkMember[], max: number): string[] {
  const written = new Set(members.flatMap((one) => one.written));
  const all = [...new Set([...written, ...members.flatMap((one) => one.derived)])];
  const kept = all.slice(0, Math.max(max, written.size));
  const omitted = all[kept.length];
  if (omitted !== undefined)
    members[0]?.draft.field.note(
      `has more than ${max} names, so some do not resolve, such as ${omitted}`,
    );
  return kept;
}

export function convertNetworks(application: ApplicationDraft, naming: ProjectNaming): void {
  const linked = findLinkAliases(application);
  const networks = new Map<string, NetworkMember[]>();
  for (const [key, draft] of application.services) {
    const { isFirstRevision } = application;
    const containers = isFirstRevision
      ? [draft.field.at('container_name').word() ?? `${draft.name}-1`]
      : containerNamesOf(key, draft, naming);
    convertMode(draft, application, isFirstRevision ? [] : containers);
    const more = [...(linked.get(key) ?? []), draft.field.at('hostname').word() ?? key];
    for (const [network, field] of membershipsOf(draft.field)) {
      const declared =
        network === 'default'
          ? application.root.at('networks', network)
          : application.findDeclared('networks', network, field);
      if (declared === undefined) continue;
      const written = [
        key,
        ...containers.slice(0, 1),
        ...(field.at('aliases').words() ?? []),
        ...more,
      ];
      const domain = writtenNameOf(network, declared) ?? `${naming.project}_${network}`;
      const qualified = [...new Set([...written, ...containers])].map(
        (name) => `${name}.${domain}`,
      );
      const derived = [...containers, ...qualified].filter(
        (name) => !isFirstRevision && hostNameSchema.safeParse(name).success,
      );
      for (const alias of new Set([...written, ...derived])) field.count(alias);
      const member = { draft, field, written, derived };
      networks.set(network, [...(networks.get(network) ?? []), member]);
      if (application.isSpread) refuseNodeSettings(declared, field);
      else join(member, readNetwork(network, declared, application));
    }
  }
  if (application.isSpread) connectMembers([...networks.values()]);
  for (const draft of application.services.values()) shareNetwork(draft, application);
}

/** Makes each service use the members of its networks, including itself. */
function connectMembers(networks: readonly (readonly NetworkMember[])[]): void {
  const uses = new Map<ManifestDraft, Map<string, NetworkMember[]>>();
  for (const members of networks)
    for (const { draft, field } of members) {
      const used = uses.get(draft) ?? new Map<string, NetworkMember[]>();
      uses.set(draft, used);
      for (const other of members) {
        for (const alias of new Set([...other.written, ...other.derived])) field.count(alias);
        used.set(other.draft.name, [...(used.get(other.draft.name) ?? []), other]);
      }
    }
  for (const [draft, used] of uses)
    for (const [service, members] of used) {
      const names = aliasesOf(members, limits.usedServiceNames).filter((name) => name !== service);
      draft.add('uses', { service, names, allPorts: true }, draft.field);
    }
}

/** The additional names that `links` give to each service. */
function findLinkAliases({ services }: ApplicationDraft): Map<string, Set<string>> {
  const aliases = new Map<string, Set<string>>();
  for (const { field } of services.values())
    for (const [key = '', alias] of field
      .at('links')
      .words()
      ?.map((link) => link.split(':')) ?? [])
      if (alias) aliases.set(key, (aliases.get(key) ?? new Set<string>()).add(alias));
  return aliases;
}

function convertMode(
  draft: ManifestDraft,
  application: ApplicationDraft,
  containers: readonly string[],
): void {
  const field = draft.field.at('network_mode');
  const mode = field.word();
  if (mode === undefined) return;
  if (!draft.field.at('networks').isBlank) field.refuse('cannot be combined with networks');
  if (!/^(host|none|bridge|default|(service|container):.+)$/.test(mode)) {
    draft.add('networks', { name: mode, external: true, aliases: containers }, field);
    return;
  }
  const name = draft.field.at('container_name');
  if (name.isSet) name.note('has no effect with network_mode: it is only a name in networks');
  if (findNetworkOwner(draft.field, application) !== undefined) return;
  if (mode === 'host') draft.set('hostNetwork', true, field);
  else if (mode === 'none') draft.set('noNetwork', true, field);
  else if (mode.startsWith('container:'))
    field.refuse(`no service of this project has the container_name ${mode.split(':')[1]}`);
}

/** Joins the network of the last service in a chain of `network_mode`, which has no cycles. */
function shareNetwork(draft: ManifestDraft, application: ApplicationDraft): void {
  const ownerOf = ({ field }: ManifestDraft) =>
    application.services.get(findNetworkOwner(field, application) ?? '');
  let owner = ownerOf(draft);
  if (owner === undefined) return;
  for (let next = ownerOf(owner); next; next = ownerOf(next)) owner = next;
  const field = draft.field.at('network_mode');
  if (application.isSpread) field.refuse(NEEDS_ONE_NODE);
  else if (owner.get('hostNetwork')) draft.set('hostNetwork', true, field);
  else {
    draft.set('networkOf', owner.name, field);
    // The service joins none of these, but needs the same host access as their member.
    draft.set('networks', owner.get('networks'), field);
  }
}

function join(member: NetworkMember, network: object): void {
  const { draft, field: membership } = member;
  const entry = {
    ...network,
    aliases: aliasesOf([member], limits.networkAliases),
    ipv4Address: membership.at('ipv4_address').word(),
    ipv6Address: membership.at('ipv6_address').word(),
    priority: membership.at('priority').number(),
  };
  draft.add('networks', entry, membership);
  const mac = membership.at('mac_address');
  if (mac.isSet && membershipsOf(draft.field).length > 1)
    mac.refuse('is supported only for a service with one network');
  draft.set('macAddress', mac.word(), mac);
}

function isExternal(declared: ComposeField): boolean {
  const external = declared.at('external');
  return external.value instanceof Map || external.flag() === true;
}

/** The name of a network, unless it is named after the project. */
function writtenNameOf(key: string, declared: ComposeField): string | undefined {
  const external = declared.at('external');
  const name = (external.value instanceof Map ? external : declared).at('name').word();
  return name ?? (isExternal(declared) ? key : undefined);
}

function readNetwork(key: string, declared: ComposeField, application: ApplicationDraft): object {
  const written = writtenNameOf(key, declared);
  if (isExternal(declared)) {
    for (const [name, field] of declared.entries())
      if (['driver', 'driver_opts', 'enable_ipv6', 'internal', 'ipam'].includes(name))
        field.note('has no effect: an external network is defined on the node');
    return { name: written, external: true };
  }
  if (declared.at('enable_ipv4').flag() === false)
    declared.at('enable_ipv4').refuse('a network always has IPv4 addresses');
  const driver = declared.at('driver');
  if (driver.word() === 'overlay') driver.note('is a bridge on one node; see x-tendril.spread');
  const subnets = declared
    .at('ipam', 'config')
    .items()
    .map((item) => ({
      subnet: item.at('subnet').word(),
      gateway: item.at('gateway').word(),
      range: item.at('ip_range').word(),
    }));
  return {
    name: written ?? application.claimMember('network', key, declared),
    internal: declared.at('internal').flag() || undefined,
    driver: ['bridge', 'overlay'].includes(driver.word() ?? '') ? undefined : driver.word(),
    driverOptions: declared.at('driver_opts').texts(),
    enableIpv6: declared.at('enable_ipv6').flag() || undefined,
    subnets: subnets.length > 0 ? subnets : undefined,
  };
}

/** Refuses the settings that only a network on one node can have. */
function refuseNodeSettings(declared: ComposeField, membership: ComposeField): void {
  const fields = [
    ...['driver_opts', 'enable_ipv6', 'external', 'internal', 'ipam'].map((key) =>
      declared.at(key),
    ),
    ...['ipv4_address', 'ipv6_address', 'mac_address'].map((key) => membership.at(key)),
  ];
  if (!['bridge', 'overlay'].includes(declared.at('driver').word() ?? 'bridge'))
    fields.push(declared.at('driver'));
  for (const field of fields.filter(({ isBlank }) => !isBlank)) field.refuse(NEEDS_ONE_NODE);
}
