/** Tells members that search their LAN where this replica is (ADR 0008). */
import { isIPv4, isIPv6 } from 'node:net';
import type { ChildIdentity } from '../../adapters/tls/dial.ts';
import { DiscoveryMessages } from '../../adapters/tls/discovery-messages.ts';
import { respondOnLans, type UdpFamily } from '../../adapters/udp/lan-queries.ts';
import { closeAll } from '../../drivers/close-all.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Subsystem } from '../subsystem.ts';
import { isAnyAddress, isLoopback, parseListen, urlOf } from '../up/listen.ts';
import { lanAddresses } from '../up/own-address.ts';

export interface DiscoveryResponderComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly identity: { readonly replica: ChildIdentity };
  readonly ownPort: () => number;
}

export function createDiscoveryResponder(
  { clock, logger, identity, ownPort }: DiscoveryResponderComponents,
  listen: string,
): Subsystem {
  const { host } = parseListen(listen);
  /** For each generation of the CA, because a member may have missed rotations. */
  const messages: DiscoveryMessages[] = [];
  const components = {
    clock,
    lans: () => lanAddresses().filter(({ address }) => isAnyAddress(host) || address === host),
    respond: (query: Buffer, ownAddress: string) => {
      const { replica } = identity;
      for (const [at, { caPem }] of [...(replica.formerCas ?? []), replica].entries()) {
        messages[at] ??= new DiscoveryMessages(caPem);
        const response = messages[at].respond(query, urlOf(ownAddress, ownPort()), replica);
        if (response) return response;
      }
      return null;
    },
  };
  const closers: (() => void)[] = [];
  return {
    start: async () => {
      for (const family of familiesOf(host))
        await respondOnLans(components, family).then(
          (close) => closers.push(close),
          (error: Error) =>
            logger.warn(
              { problem: error.message },
              'members cannot find this orchestrator if its address changes',
            ),
        );
    },
    stop: () => closeAll(closers.splice(0)),
  };
}

function familiesOf(host: string): readonly UdpFamily[] {
  if (isLoopback(host)) return [];
  if (host === '::') return ['udp4', 'udp6'];
  if (isIPv4(host)) return ['udp4'];
  return isIPv6(host) ? ['udp6'] : [];
}
