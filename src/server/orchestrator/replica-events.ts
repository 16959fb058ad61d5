/**
 * The events that an orchestrator replica emits to its subsystems. Change events have no payload:
 * subscribers read the current state, so a repeated event does no harm.
 */
import { EventEmitter } from 'node:events';
import type { PeerReport } from '../../core/model/messages/peer-report.ts';

export class ReplicaEvents extends EventEmitter<{
  /** The members of the group, or the connections to them, have changed. */
  peersChanged: [];
  /** The members, the connections to them or the leader have changed. */
  groupChanged: [];
  /** With on-demand leadership, another replica has reported its children. */
  peerReported: [replica: string, report: PeerReport];
  /** Log entries or a snapshot have changed the state. */
  stateChanged: [];
  /** This replica has declared, through gossip, whether another member is alive. */
  vouched: [member: string, isAlive: boolean];
  /** This replica has switched to a new CA and a new key. */
  keyRotated: [];
  /** This replica has exchanged a learner's certificate for a voter's, or the reverse. */
  certifiedRoleChanged: [];
  /** A child has begun a session with this replica. */
  childConnected: [child: string];
  /** The parent asks this replica to dial a stream with this id. */
  streamRequested: [id: string];
}> {
  constructor() {
    super();
    // Each subsystem subscribes once, so Node's warning about more than ten indicates no leak.
    this.setMaxListeners(32);
  }
}
