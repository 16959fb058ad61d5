/**
 * Takes one of Tendril's own ports back from an instance (ADR 0041). A process needs no declaration
 * to bind a port, and keeps running while Tendril restarts.
 *
 *  - agent/reclaim-own-ports: No instance with a generated user ID keeps its node's orchestrator
 *    from starting by holding a port. No other process is killed for a port.
 */
import { BlockList, isIP } from 'node:net';
import { sleep } from '../../../async/sleep.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { PortProtocol } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { processesOf, readOrNull, signalProcess } from '../../shared/linux/proc.ts';
import { claimedIds, isInstanceId } from './service-user.ts';

const RETRY_MS = 200;
/** Closed connections can block a port for 60 s in FIN_WAIT_2, and for 60 s more in TIME_WAIT. */
const LINGER_MS = 125_000;

export interface ReclaimComponents {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
}

export interface OwnPort {
  readonly port: number;
  readonly protocols: readonly PortProtocol[];
  /** The uids that tag this node's instances and tasks. */
  readonly nodeUids: readonly string[];
}

/**
 * Calls `bind` again while it rejects with `port_in_use` and an instance of this node may be the
 * cause. Rejects at once if another program has the port.
 */
export async function reclaimPort(
  { clock, logger }: ReclaimComponents,
  { nodeUids, port, protocols }: OwnPort,
  bind: () => Promise<void> | void,
): Promise<void> {
  const startMs = clock.elapsedMs();
  const killed = new Set<number>();
  for (let attempt = 1; ; attempt++) {
    try {
      return await bind();
    } catch (error) {
      if (!(error instanceof CodedError && error.code === 'port_in_use')) throw error;
      const owners = nodeUids.flatMap((uid) => [...claimedIds(`${uid}/`)]);
      // Node's error has the address that a host name has resolved to.
      const { address = '::' } = (error.cause ?? {}) as { readonly address?: string };
      const users = protocols.flatMap((protocol) => listSocketUsers(protocol, address, port));
      const isForeign = users.some(
        (user) => !owners.some(([, uid]) => uid === user) && !isFormerInstance(user),
      );
      const waitedMs = clock.elapsedMs() - startMs;
      if (owners.length === 0 || isForeign || waitedMs > 2 * LINGER_MS) throw error;
      if (attempt === 1) logger.warn({ port }, 'waiting for a port that an instance may hold');
      // A socket that is only bound, or that was passed on, does not show which instance has it.
      for (const [owner, uid] of owners) {
        if (killed.has(uid) || !(users.includes(uid) || waitedMs > LINGER_MS)) continue;
        killed.add(uid);
        const instance = owner.slice(owner.lastIndexOf('/') + 1);
        logger.warn({ instance, port }, 'killing an instance to free a port that Tendril needs');
      }
      for (const pid of processesOf(killed)) signalProcess(pid, 'SIGKILL');
    }
    await sleep(clock, RETRY_MS);
  }
}

/** The kernel shows who created a socket, which may be an instance that has been removed since. */
function isFormerInstance(uid: number): boolean {
  return isInstanceId(uid) && ![...claimedIds('').values()].includes(uid);
}

/** See proc_net(5). A socket without an inode belongs to no process, and may be shown as root's. */
function listSocketUsers(protocol: PortProtocol, address: string, port: number): number[] {
  const tables = [protocol, `${protocol}6`].map((name) => readOrNull(`/proc/net/${name}`));
  return tables
    .flatMap((table) => table?.split('\n') ?? [])
    .flatMap((line) => {
      const [, local = '', , , , , , uid, , inode] = line.trim().split(/ +/);
      const [hexAddress = '', hexPort] = local.split(':');
      if (Number(`0x${hexPort}`) !== port || inode === '0') return [];
      return overlaps(address, hexAddress) ? Number(uid) : [];
    });
}

/**
 * Whether a socket on `hex`, which consists of little-endian words, blocks a bind to `address`. An
 * IPv6 wildcard usually covers IPv4 too, and /proc does not show when it does not.
 */
function overlaps(address: string, hex: string): boolean {
  const bytes = Buffer.from(hex, 'hex').swap32();
  if (bytes.every((byte) => byte === 0))
    return bytes.length > 4 || isIP(address) === 4 || address === '::';
  const wanted = new BlockList();
  const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
  if (address === '::' || address === '0.0.0.0') wanted.addSubnet(address, 0, family);
  else wanted.addAddress(address, family);
  if (bytes.length === 4) return wanted.check(bytes.join('.'));
  return wanted.check(bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:'), 'ipv6');
}
