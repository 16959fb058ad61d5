/** Creates the replica group, backed either by the built-in Raft log or by etcd. */

import type { DiskReserve } from '../../adapters/shared/disk-reserve.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { Replica } from '../../core/raft/membership.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Store } from '../../ports/store.ts';
import type { ReplicaEvents } from '../orchestrator/replica-events.ts';
import { groupOf } from '../up/listen.ts';
import type { NodeSettings } from '../up/run-node.ts';
import { hasConvertedLog, logName, readAccess } from './log.ts';
import { RaftGroup } from './raft-group.ts';
import type { ReplicaIdentity } from './replica-identity.ts';
import type { ReplicatedGroup } from './replicated-group.ts';

export interface GroupComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly reserve: Pick<DiskReserve, 'freeUpSpace'>;
  readonly identity: Pick<ReplicaIdentity, 'replica' | 'authority'>;
  readonly core: Pick<Orchestrator, 'state' | 'peerReport'>;
  readonly events: ReplicaEvents;
  /** Resolves to false if the replica may not become a voter yet. */
  readonly prepareVoter: (replica: Replica) => Promise<boolean>;
}

/**
 * Creates the replica group. Throws `invalid_request` if a file needed to access etcd cannot be
 * read.
 */
export async function createGroup(
  components: GroupComponents,
  { profile, directory, givenUrls }: Pick<NodeSettings, 'profile' | 'directory' | 'givenUrls'>,
): Promise<ReplicatedGroup> {
  const { uid: id, name, log, leadership = 'standing' } = profile;
  const membership = groupOf(profile);
  const givenUrl = givenUrls.replica;
  if (log === undefined || hasConvertedLog(directory))
    return new RaftGroup(components, { id, directory, leadership, membership, givenUrl });
  const { EtcdGroup } = await import('./etcd-group.ts'); // few orchestrators need the client
  const access = await readAccess(log);
  return new EtcdGroup(components, { id, name, membership, access, logName: logName(log) });
}
