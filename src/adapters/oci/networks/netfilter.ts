/** Requests to the kernel's firewall that nft(8) does not offer, or not quickly. */

import { askKernel, attribute, findAttribute, nested, words } from './netlink.ts';
import { type FirewallTable, MAPS } from './network-ruleset.ts';

const [GET_GENERATION, GET_FLOWS, DELETE_FLOW] = [0xa10, 0x101, 0x102];
const [GENERATION_ID, ORIGINAL_TUPLE, TRANSPORT, PROTOCOL, DESTINATION_PORT] = [1, 1, 2, 1, 3];
const ADD_ELEMENT = 0xa0c;
const ELEMENT = { table: 1, map: 2, list: 3, entry: 1, key: 1, data: 2, value: 1 };
const UDP = 17;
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
  if (ports.length === 0) return;
  const what = 'resetting UDP flows';
  // A kernel without nf_conntrack_netlink responds with EINVAL.
  const list = { what, type: GET_FLOWS, mode: 'dump', ignores: 'EINVAL', body: [IPV4] } as const;
  for (const flow of askKernel('netfilter', list)) {
    const tuple = findAttribute(flow.subarray(4), ORIGINAL_TUPLE);
    if (!tuple || findAttribute(tuple, TRANSPORT, PROTOCOL)?.[0] !== UDP) continue;
    const port = findAttribute(tuple, TRANSPORT, DESTINATION_PORT)?.readUInt16BE() ?? 0;
    if (!ports.includes(port)) continue;
    const body = [IPV4, nested(ORIGINAL_TUPLE, tuple)];
    askKernel('netfilter', { what, type: DELETE_FLOW, ignores: 'ENOENT', body });
  }
}
