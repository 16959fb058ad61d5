/** Requests to the kernel's firewall that nft(8) does not offer. */
import { askKernel, findAttribute, nested, words } from './netlink.ts';

const [GET_GENERATION, GET_FLOWS, DELETE_FLOW] = [0xa10, 0x101, 0x102];
const [GENERATION_ID, ORIGINAL_TUPLE, TRANSPORT, PROTOCOL, DESTINATION_PORT] = [1, 1, 2, 1, 3];
const UDP = 17;
/** `struct nfgenmsg`. */
const IPV4 = words(2);

/** A number that changes whenever any program changes a rule of nftables. */
export function readRulesetGeneration(): number | undefined {
  const what = 'reading the firewall';
  const [response] = askKernel('netfilter', { what, type: GET_GENERATION, body: [IPV4] });
  return response && findAttribute(response.subarray(4), GENERATION_ID)?.readUInt32BE();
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
