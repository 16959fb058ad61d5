/** Searches this machine's LANs for the replicas of an orchestrator (ADR 0008). */
import { DiscoveryMessages, type FoundReplica } from '../../adapters/tls/discovery-messages.ts';
import { queryLans } from '../../adapters/udp/lan-queries.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { lanAddresses } from '../up/own-address.ts';

export async function findReplicas(clock: Clock, caPem: string): Promise<FoundReplica[]> {
  const messages = new DiscoveryMessages(caPem);
  const query = messages.createQuery();
  const responses = await queryLans(clock, lanAddresses(), query);
  const found = responses.flatMap((response) => messages.readResponse(query, response) ?? []);
  const distinct = new Map(found.map((replica) => [replica.url, replica]));
  return [...distinct.values()].slice(0, limits.orchestratorAddresses);
}
