import type { Duplex } from 'node:stream';
import { dialReplicaOptions } from '../../adapters/tls/dial.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { ChildStreamPurpose, ChildStreams } from '../../drivers/orchestrator/child-streams.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';

/**
 * Returns the node in this process while the replica has neither a quorum nor sessions with
 * children, so that it reaches no other node. Returns null at other times.
 */
export type SoleNode = () => { readonly name: string; readonly dial: () => Promise<Duplex> } | null;

export interface ChildDialer {
  readonly core: Pick<Orchestrator, 'viaOf'>;
  readonly group: Pick<ReplicatedGroup, 'dialUrl' | 'replicaNamed'>;
  readonly identity: Pick<ReplicaIdentity, 'replica'>;
  readonly streams: ChildStreams;
}

/**
 * Opens a stream to a child. With on-demand leadership, the child may be linked to another replica,
 * in which case the stream goes through that replica.
 */
export async function dialChild(
  { core, group, identity, streams }: ChildDialer,
  child: string,
  purpose?: ChildStreamPurpose,
): Promise<Duplex> {
  const via = core.viaOf(child);
  const replica = via === null ? null : group.replicaNamed(via);
  if (replica === null) return streams.dial(child, purpose);
  const { dialThrough } = await import('../../adapters/streams/dial-back.ts');
  return dialThrough(
    group.dialUrl(replica),
    child,
    dialReplicaOptions(identity.replica, replica.id),
  );
}
