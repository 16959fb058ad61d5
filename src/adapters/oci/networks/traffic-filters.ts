/**
 * Traffic control filters (tc-bpf(8)), which stay in place when another program flushes the
 * firewall. A kernel without such filters has only the firewall's rules.
 */
import { systemCode } from '../../../io/system-code.ts';
import { askKernel, attribute, nested, words } from './netlink.ts';
import { CHECKED_MARK } from './network-ruleset.ts';

const TC = { newQueue: 36, newFilter: 44 };
const TCA = { kind: 1, options: 2 };
const TCA_BPF = { length: 4, program: 5, flags: 8 };
const CLSACT = { handle: 0xffff_0000, parent: 0xffff_fff1 };
const DIRECTIONS = { ingress: 0xffff_fff2, egress: 0xffff_fff3 };
const [ALL_PROTOCOLS, DIRECT_ACTION, PASS, DROP] = [0x0300, 1, 0, 2];
const BPF = {
  loadWord: 0x20,
  loadShort: 0x28,
  loadByte: 0x30,
  skipIfEqual: 0x15,
  skipIfSet: 0x45,
  return: 0x06,
};
/** Offsets in an Ethernet frame with IPv4, and SKF_AD_MARK. */
const FIELDS = { etherType: 12, source: 26, destination: 30, mark: 0xffff_f014 };
const IPV4 = 0x0800;

/** An operation, its value, and the instructions to skip if a comparison is true or false. */
type BpfInstruction = readonly [number, number, number?, number?];

/** oci/no-open-router. With `route_localnet`, a bridge accepts packets for 127.0.0.0/8. */
export function guardLoopback(vethIndex: number): void {
  addFilter(vethIndex, 'ingress', [
    [BPF.loadShort, FIELDS.etherType],
    // The kernel has removed one VLAN tag by now. A second one would hide the addresses.
    [BPF.skipIfEqual, 0x8100, 7],
    [BPF.skipIfEqual, 0x88a8, 6],
    [BPF.skipIfEqual, IPV4, 0, 4],
    [BPF.loadByte, FIELDS.source],
    [BPF.skipIfEqual, 127, 3],
    [BPF.loadByte, FIELDS.destination],
    [BPF.skipIfEqual, 127, 1],
    [BPF.return, PASS],
    [BPF.return, DROP],
  ]);
}

/**
 * oci/isolated-bridges. Drops what is routed into the bridge without having passed the firewall.
 * The gateway is exempt, so that health checks still succeed. A container can forge neither: the
 * kernel clears the mark between namespaces, and forwards no packet from one of its own addresses.
 */
export function guardBridge(bridgeIndex: number, gateway: Buffer): void {
  addFilter(bridgeIndex, 'egress', [
    [BPF.loadShort, FIELDS.etherType],
    [BPF.skipIfEqual, IPV4, 0, 4],
    [BPF.loadWord, FIELDS.mark],
    [BPF.skipIfSet, CHECKED_MARK, 2],
    [BPF.loadWord, FIELDS.source],
    [BPF.skipIfEqual, gateway.readUInt32BE(), 0, 1],
    [BPF.return, PASS],
    [BPF.return, DROP],
  ]);
}

function addFilter(
  index: number,
  direction: keyof typeof DIRECTIONS,
  instructions: readonly BpfInstruction[],
): void {
  const add = (type: number, ...body: Buffer[]) =>
    askKernel('route', { what: 'adding a traffic filter', type, mode: 'create', body });
  const program = instructions.flatMap(([code, value, ifTrue = 0, ifFalse = 0]) => [
    code | (ifTrue << 16) | (ifFalse << 24),
    value,
  ]);
  const options = nested(
    TCA.options,
    attribute(TCA_BPF.length, Buffer.of(instructions.length, 0)),
    attribute(TCA_BPF.program, words(...program)),
    attribute(TCA_BPF.flags, words(DIRECT_ACTION)),
  );
  const queue = words(0, index, CLSACT.handle, CLSACT.parent, 0);
  const filter = words(0, index, 0, DIRECTIONS[direction], ALL_PROTOCOLS);
  try {
    add(TC.newQueue, queue, attribute(TCA.kind, 'clsact'));
    add(TC.newFilter, filter, attribute(TCA.kind, 'bpf'), options);
  } catch (error) {
    if (!['ENOENT', 'ENOTSUP', 'EOPNOTSUPP'].includes(systemCode(error))) throw error;
  }
}
