/**
 * The replicas of an orchestrator: their shared log, their members and their leader. There are two
 * implementations: raft-group.ts, with a log of its own and links between the replicas, and
 * etcd-group.ts, with the log in an existing etcd.
 */
import type { SecureServer } from '../../adapters/tls/secure-server.ts';
import type { GroupView } from '../../core/model/views/replicas.ts';
import type { Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { RoutingGroup } from '../../drivers/replica/request-router.ts';
import type { Log } from '../../ports/log.ts';

export interface ReplicatedLog extends Log {
  /** This replica's role in the group, or null before the log is open. */
  readonly status: { readonly role: string } | null;
  /** The other replicas that this one is connected with. */
  readonly connected: ReadonlySet<ReplicaId>;
  /**
   * Resolves with true once every entry that was committed at the time of the call has been
   * delivered. Resolves with false if this replica does not lead any more.
   */
  confirmRead(): Promise<boolean>;
  /**
   * With on-demand leadership, starts an election if there is no leader. With standing leadership,
   * wakes an idle group.
   */
  wantLeadership(): void;
  /** With on-demand leadership, sends the report about this replica's children to the leader. */
  reportToLeader(options: { readonly whileQuiesced: boolean }): void;
  /** With on-demand leadership, asks the other replicas for their reports. */
  requestReports(): void;
}

export interface ReplicatedGroup extends RoutingGroup {
  readonly log: ReplicatedLog;
  readonly membership: Membership;
  /**
   * Returns the URL that this replica dials to reach another one. It can differ from that replica's
   * advertised `url`.
   */
  dialUrl(replica: Pick<Replica, 'id' | 'url'>): string;
  view(): GroupView;
  /** Accepts the other replicas at `/peer` of the TLS port. */
  serve(server: SecureServer, onRejected: (reason: string, subject: string) => void): void;
  /** Call it when the desired replicas may have changed. */
  desiredChanged(): void;
  /**
   * Transfers the leadership before this replica stops, so that the group need not wait for an
   * election. The members stay as they are from then on.
   */
  handOver(): Promise<void>;
  close(): void;
}
