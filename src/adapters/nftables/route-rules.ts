/**
 * The rules that lead the address of a used service straight to instances on this node (ADR 0040).
 * A process is reached at 127.0.0.1, and a container at its own address from its gateway, so both
 * see the same source as through the proxy.
 *
 * The kernel routes no packet between a bridge and a loopback address, unless `route_localnet`
 * exposes all loopback ports to that bridge. So such a packet carries the address of a gateway
 * while it is routed. Connection tracking and the sockets see only the loopback address.
 *
 *  - connections/no-stale-target: A rule that has outlived its instance connects no client with
 *    another program. A process is recognised by its user, and a container by its bridge port.
 */
import type {
  Client,
  InstanceRules,
  LocalRoute,
  ServiceAddress,
} from '../../ports/network-rules.ts';
import type { Rule } from './ruleset.ts';

/** Marks the packets that these rules have redirected, because a bridge table cannot see flows. */
export const ROUTED_MARK = 0x2000_0000;
const SET_MARK = `meta mark set meta mark | ${ROUTED_MARK}`;
const LOOPBACK = '127.0.0.0/8';

/** These rules go in front of all others. `sourcesOf` returns a container's addresses. */
export function routeRules(
  instances: readonly InstanceRules[],
  sourcesOf: (client: Exclude<Client, { uid: unknown }>) => string | null,
): Rule[] {
  const uses = instances.flatMap(({ client, services }) =>
    services.flatMap((service) => (service.routes ? { client, service } : [])),
  );
  if (uses.length === 0) return [];
  const ofProcesses = uses.flatMap(({ client, service }) => ('uid' in client ? service : []));
  const ofContainers = uses.flatMap(({ client, service }) => ('uid' in client ? [] : service));
  const all = [...ofProcesses, ...ofContainers];
  return [
    ...ownerRules(all),
    ...bridgeRules(all),
    ...processFlowRules(ofProcesses),
    ...containerFlowRules(ofContainers),
    ...uses.flatMap(({ client, service }) =>
      'uid' in client
        ? processRules(client.uid, service)
        : containerRules(sourcesOf(client), client.devices ?? [], service),
    ),
  ];
}

function processRules(uid: number | null, service: ServiceAddress): Rule[] {
  const user = uid === null ? '' : `meta skuid ${uid} `;
  const packets = `${user}ip daddr ${service.address}`;
  return [
    // The dialled number may be that of a closed port, which is checked before the redirection.
    ['guard_sent', `${packets} meta l4proto { tcp, udp } accept`],
    ...leadRules('lead_program', packets, service),
  ];
}

function containerRules(
  sources: string | null,
  devices: readonly string[],
  service: ServiceAddress,
): Rule[] {
  const { address, isHeld, routes = [] } = service;
  if (sources === null)
    return [
      ...(isHeld ? [['lead_container', `ip daddr ${address} meta l4proto tcp drop`] as const] : []),
      ...leadRules('lead_container', `ip daddr ${address}`, { ...service, routes: [] }),
    ];
  // Open connections need this exception from the closed ports even after their route has gone.
  const accepted = `ip saddr ${sources} ct original ip daddr ${address} ct status dnat accept`;
  const ports = `{ ${devices.map((device) => `"${device}"`).join(', ')} }`;
  const others: Rule = ['guard_clients', `ip daddr ${address} iifname != ${ports} drop`];
  return [
    ['guard_received', accepted],
    ['guard_routed', accepted],
    ...(routes.length > 0 ? [others] : []),
    ...leadRules('lead_container', `ip saddr ${sources} ip daddr ${address}`, service),
  ];
}

function leadRules(
  chain: 'lead_program' | 'lead_container',
  packets: string,
  { isListenerTaken, routes = [] }: ServiceAddress,
): Rule[] {
  const rules = routes.flatMap(({ dialled, protocol, targets }) =>
    targets.map((target, at): Rule => {
      const port = dialled === undefined ? '' : ` th dport ${dialled}`;
      // Each rule takes its share of the connections that the rules before it have left.
      const left = targets.length - at;
      const share = left === 1 ? '' : ` numgen inc mod ${left} == 0`;
      const source =
        chain === 'lead_program' && 'gateway' in target ? ` ip saddr set ${target.gateway}` : '';
      const redirection = `dnat ip to ${target.address}:${target.port}`;
      return [chain, `${packets} meta l4proto ${protocol}${port}${share}${source} ${redirection}`];
    }),
  );
  return isListenerTaken ? [...rules, [chain, `${packets} drop`]] : rules;
}

/** For processes that connect to containers. They also serve connections whose route has gone. */
function processFlowRules(services: readonly ServiceAddress[]): Rule[] {
  if (services.length === 0) return [];
  const flows = flowsOf(services);
  const replies = `iifname != "lo" ${flows} ct direction reply`;
  return [
    [
      'leave_loopback',
      `${flows} ct direction original ct reply ip daddr != ${LOOPBACK} ip saddr set ct reply ip daddr`,
    ],
    ['enter_loopback', `${replies} ip daddr set ct reply ip daddr`],
    ['restore_loopback', `${replies} ip daddr set ct original ip saddr`],
    // With `allPorts`, only the listener needs to learn the dialled port.
    ['keep_program', `${flows} ct reply ip saddr 127.0.0.1 accept`],
  ];
}

/** For containers that connect to processes. */
function containerFlowRules(services: readonly ServiceAddress[]): Rule[] {
  // A listener that cannot be opened may have the address of a bridge that is gone.
  const first = services.find(({ isListenerTaken }) => !isListenerTaken) ?? services[0];
  if (!first) return [];
  const flows = flowsOf(services);
  const toProcess = `${flows} ct reply ip saddr 127.0.0.1`;
  const gateway = first.listener.host;
  return [
    ['enter_loopback', `${flows} ct direction original ct status dnat ${SET_MARK}`],
    ['enter_loopback', `${toProcess} ct direction original ip daddr set ${gateway}`],
    ['keep_container', `${toProcess} snat ip to 127.0.0.1`],
    ['restore_loopback', `${toProcess} ct direction original ip daddr set 127.0.0.1`],
    ['leave_loopback', `${toProcess} ct direction reply ip saddr set ${gateway}`],
  ];
}

/** connections/no-stale-target for containers. Without its bridge, an address leads to the LAN. */
function bridgeRules(services: readonly ServiceAddress[]): Rule[] {
  const leaving = `oifname != "lo" ${flowsOf(services)} ct direction original ct status dnat`;
  const ports = targetsOf(services).flatMap((target): Rule[] => {
    if (!('device' in target)) return [];
    const packets = `meta mark & ${ROUTED_MARK} != 0 ip daddr ${target.address}`;
    return [['guard_targets', `${packets} oifname != "${target.device}" drop`]];
  });
  return [
    ['guard_leaving', `${leaving} meta oifkind "bridge" ${SET_MARK} accept`],
    ['guard_leaving', `${leaving} drop`],
    ['keep_program', `${leaving} masquerade`],
    ...ports,
  ];
}

/**
 * connections/no-stale-target for processes and for the listeners of tendril. The kernel knows the
 * user only of a packet that is being sent, so these rules check the responses.
 */
function ownerRules(services: readonly ServiceAddress[]): Rule[] {
  const replies = `${flowsOf(services)} ct direction reply`;
  const owners = [
    ...services.map(({ listener: { host, port } }) => ({ address: host, port, uid: 0 })),
    ...targetsOf(services).flatMap((target) => ('uid' in target ? target : [])),
  ];
  return [
    ['guard_sent', `tcp flags & (syn | ack) == syn | ack ${replies} jump require_owner`],
    ['guard_sent', `meta l4proto udp ${replies} jump require_owner`],
    ...owners.map(
      ({ address, port, uid }): Rule => [
        'require_owner',
        `ip saddr ${address} th sport ${port} meta skuid ${uid} return`,
      ],
    ),
    ['require_owner', 'drop'],
  ];
}

function flowsOf(services: readonly ServiceAddress[]): string {
  return `ct original ip daddr { ${services.map(({ address }) => address).join(', ')} }`;
}

function targetsOf(services: readonly ServiceAddress[]): LocalRoute['targets'] {
  return services.flatMap(({ routes = [] }) => routes.flatMap(({ targets }) => targets));
}
