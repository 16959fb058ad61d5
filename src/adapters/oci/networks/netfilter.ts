/** Requests to the kernel's firewall that nft(8) does not offer, or not quickly. */

import type { Flow, Flows } from '../../../ports/network-rules.ts';
import { askKernel, attribute, findAttribute, nested, words } from './netlink.ts';
import { type FirewallTable, MAPS } from './network-ruleset.ts';

const [GET_GENERATION, GET_FLOWS, DELETE_FLOW] = [0xa10, 0x101, 0x102];
const [GENERATION_ID, PROTOCOL, ESTABLISHED] = [1, 1, 3];
/** The attributes in linux/netfilter/nfnetlink_conntrack.h. */
const FLOW = { original: 1, reply: 2 };
const TUPLE = { addresses: 1, transport: 2 };
const SOURCE = { address: 1, port: 2 };
const DESTINATION = { address: 2, port: 3 };
const TCP_STATE = [4, 1, 1];
const ADD_ELEMENT = 0xa0c;
const ELEMENT = { table: 1, map: 2, list: 3, entry: 1, key: 1, data: 2, value: 1 };
const PROTOCOLS: Readonly<Record<number, Flow['protocol']>> = { 6: 'tcp', 17: 'udp' };
/** `struct nfgenmsg`. */
const IPV4 = words(2);

/** A number that changes whenever any program changes a rule of nftables. */
export function readRulesetGeneration(): number | undefined {
  const what = 'reading the firewall';
  const [response] = askKernel('netfilter', { what, type: GET_GENERATION, body: [IPV4] });
  return response && findAttribute(response.subarray(4), GENERATION_ID)?.readUInt32BE();
}

/** Adds the elements that `before` lacks. Spawning nft takes several times as long. */
export function addElements({ elements, name }: FirewallTable, before: FirewallTable): void {
  for (const [element, map] of elements) {
    if (before.elements.has(element)) continue;
    const sides = [ELEMENT.key, ELEMENT.data].map((type, side) => {
      const fieldsOf = (text: string) => text.split(' : ')[side]?.split(' . ') ?? [];
      const fields = fieldsOf(element).map((one, at) => encodeField(one, fieldsOf(MAPS[map])[at]));
      return nested(type, attribute(ELEMENT.value, Buffer.concat(fields)));
    });
    const list = nested(ELEMENT.list, nested(ELEMENT.entry, ...sides));
    const body = [IPV4, attribute(ELEMENT.table, name), attribute(ELEMENT.map, map), list];
    const what = `adding ${element}`;
    askKernel('netfilter', { what, type: ADD_ELEMENT, mode: 'create', isTransaction: true, body });
  }
}

/** Each field is in network byte order, and padded to four bytes. */
function encodeField(text: string, type: string | undefined): Buffer {
  const isPort = type === 'inet_service';
  const bytes = isPort ? [Number(text) >> 8, Number(text) & 255] : text.split('.').map(Number);
  return Buffer.concat([Buffer.from(bytes)], 4);
}

/**
 * Address translation is decided by the first packet of a flow. A device that keeps sending from
 * one UDP port would therefore never reach a container that has started after that packet.
 */
export function forgetUdpFlows(ports: readonly number[]): void {
  if (ports.length > 0)
    kernelFlows.forget(
      ({ dialled, protocol }) => protocol === 'udp' && ports.includes(dialled.port),
    );
}

export const kernelFlows: Flows = {
  list: () => readFlows().map(({ flow }) => flow),
  forget: (isStale) => {
    for (const { flow, tuple } of readFlows()) {
      if (!isStale(flow)) continue;
      const body = [IPV4, nested(FLOW.original, tuple)];
      const what = 'resetting a flow';
      askKernel('netfilter', { what, type: DELETE_FLOW, ignores: 'ENOENT', body });
    }
  },
};

function readFlows(): { readonly flow: Flow; readonly tuple: Buffer }[] {
  const what = 'listing flows';
  // A kernel without nf_conntrack_netlink responds with EINVAL.
  const list = { what, type: GET_FLOWS, mode: 'dump', ignores: 'EINVAL', body: [IPV4] } as const;
  return askKernel('netfilter', list).flatMap((message) => {
    const entry = message.subarray(4);
    const [tuple, reply] = [findAttribute(entry, FLOW.original), findAttribute(entry, FLOW.reply)];
    const protocol = tuple && PROTOCOLS[findAttribute(tuple, TUPLE.transport, PROTOCOL)?.[0] ?? 0];
    if (!tuple || !reply || !protocol) return [];
    const number = findAttribute(entry, ...TCP_STATE)?.[0] ?? ESTABLISHED;
    const state = number < ESTABLISHED ? 'opening' : number > ESTABLISHED ? 'closing' : 'open';
    const [dialled, destination] = [endOf(tuple, DESTINATION), endOf(reply, SOURCE)];
    return { flow: { protocol, dialled, destination, state }, tuple } as const;
  });
}

function endOf(tuple: Buffer, side: typeof SOURCE): Flow['dialled'] {
  return {
    address: findAttribute(tuple, TUPLE.addresses, side.address)?.join('.') ?? '',
    port: findAttribute(tuple, TUPLE.transport, side.port)?.readUInt16BE() ?? 0,
  };
}
