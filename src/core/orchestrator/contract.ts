/** What an orchestrator takes in, what it returns, and its settings. */

import type { Sender } from '../../features/audit/core/schema.ts';
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import type { FeatureEffect, FeatureInput } from '../../features/orchestrator.ts';
import type { NextStart } from '../../features/tasks/core/orchestrator/task-schedules.ts';
import type { Random } from '../base/prng.ts';
import type { Leadership } from '../model/messages/leadership.ts';
import type { DesiredMessage, DownMessage, UpMessage } from '../model/messages/messages.ts';
import type { PeerReport } from '../model/messages/peer-report.ts';
import type { PolicyAnswer, PolicyQuestion } from '../model/policy-module.ts';
import type { ClientRequest } from '../model/requests.ts';
import type { PortFailure } from '../model/spec/publish.ts';
import type { PlacementPolicyName, Position } from '../model/spec/service.ts';
import type { LeadershipMode, ReplicaRecord } from '../model/views/replicas.ts';
import type { EventView } from '../model/views/views.ts';
import type { Verdict } from '../swim/contract.ts';
import type { NewEvent, RequestAnswer } from './state/changes.ts';
import type { Hash } from './state/hash-chain.ts';

export type OrchestratorInput =
  | { readonly type: 'snapshotRestored'; readonly snapshot: string; readonly index: number }
  | {
      readonly type: 'entryCommitted';
      readonly index: number;
      readonly data: string;
      readonly proposal?: number | undefined;
    }
  /** Answers `continueSnapshot`. */
  | { readonly type: 'snapshotContinued' }
  /** Answers `continueWork`. */
  | { readonly type: 'workContinued' }
  /** Comes first when the log has been read. */
  | { readonly type: 'leadershipChanged'; readonly leadership: Leadership }
  | { readonly type: 'proposalDropped'; readonly proposal: number; readonly reason: string }
  | {
      readonly type: 'requestReceived';
      readonly ticket: number;
      readonly request: ClientRequest;
      readonly idempotencyKey?: string | undefined;
      readonly sender?: Sender | undefined;
    }
  | { readonly type: 'childMessageReceived'; readonly child: string; readonly message: UpMessage }
  | { readonly type: 'childLinkClosed'; readonly child: string }
  /** The child may be away for `limits.restartLeaseMs`, and its instances keep running. */
  | { readonly type: 'restartExpected'; readonly child: string }
  /** An action that needs no entry of the log. */
  | { readonly type: 'operatorActed'; readonly event: NewEvent }
  /** On demand: what another replica observes of its children. */
  | { readonly type: 'peerReported'; readonly peer: string; readonly report: PeerReport }
  /** On demand: the names of all replicas that this one is connected with. */
  | { readonly type: 'peersConnected'; readonly peers: readonly string[] }
  /** The published ports that this replica could not open. */
  | { readonly type: 'portsClosed'; readonly ports: readonly PortFailure[] }
  | FeatureInput
  /** Answers `askPolicyModule`, once for each question. */
  | { readonly type: 'policyModuleAnswered'; readonly answer: PolicyAnswer }
  /** What the node of this replica has heard by gossip. */
  | { readonly type: 'gossipHeard'; readonly verdict: Verdict }
  | { readonly type: 'uplinkOpened'; readonly session: string }
  | { readonly type: 'uplinkMessageReceived'; readonly message: DesiredMessage }
  | { readonly type: 'uplinkClosed' }
  /** `lateMs`: by how much its timer was late, because the process was busy (I4). */
  | { readonly type: 'timePassed'; readonly lateMs?: number };

export type OrchestratorEffect =
  | { readonly type: 'propose'; readonly proposal: number; readonly data: string }
  | { readonly type: 'answer'; readonly ticket: number; readonly answer: RequestAnswer }
  | { readonly type: 'sendToChild'; readonly child: string; readonly message: DownMessage }
  | { readonly type: 'disconnectChild'; readonly child: string }
  | { readonly type: 'sendToParent'; readonly message: UpMessage }
  | { readonly type: 'restartUplink'; readonly reason: string }
  /** Work did not fit into this step. Other inputs may come before `workContinued`. */
  | { readonly type: 'continueWork' }
  /** A snapshot is unfinished. The next entry completes it in one step, so entries should wait. */
  | { readonly type: 'continueSnapshot' }
  /** The parts together are the text of the snapshot. */
  | { readonly type: 'compact'; readonly parts: readonly string[]; readonly index: number }
  /** On demand: there is something to decide, and the group has no leader. */
  | { readonly type: 'wantLeadership' }
  /** On demand: the leader has to learn what this replica has observed. */
  | { readonly type: 'reportToLeader' }
  /** A view of this resource may differ from before. */
  | {
      readonly type: 'changed';
      /** The name of a `resource` contains its kind: `Config/web`. */
      readonly kind: 'service' | 'instance' | 'child' | 'resource' | 'run';
      readonly name: string;
    }
  | { readonly type: 'featureEffect'; readonly effect: FeatureEffect }
  | { readonly type: 'askPolicyModule'; readonly question: PolicyQuestion }
  /** In gossip, the node of this replica says whether another member is alive. */
  | { readonly type: 'vouch'; readonly member: string; readonly isAlive: boolean }
  | { readonly type: 'happened'; readonly event: EventView };

export interface OrchestratorInit {
  readonly name: string;
  readonly epoch: string;
  readonly software: string;
  /**
   * Defaults to `PROTOCOL_VERSION`. A program on trial uses its predecessor's (UP6).
   */
  readonly protocol?: number | undefined;
  /** For services that name them in their environment or files. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly random: Random;
  /** For services that name no policy. */
  readonly policy: PlacementPolicyName;
  /** Whether the driver answers `askPolicyModule` (ADR 0040). */
  readonly hasPolicyModule?: boolean | undefined;
  readonly entriesPerSnapshot: number;
  /** Simulations have small states, and need less than `limits.snapshotPartLength`. */
  readonly snapshotPartLength?: number | undefined;
  /** The same for `limits.recordsPerStep`. */
  readonly recordsPerStep?: number | undefined;
  /** For decision records. */
  readonly hash: Hash;
  /** Where the users of a network are (`UserPositions`). Without it, beside their instance. */
  readonly positionOf?: ((network: string) => Position | null) | undefined;
  /** When scheduled tasks start. Without it, never. */
  readonly nextStart?: NextStart | undefined;
  /** Standing by default. */
  readonly leading?: LeadershipMode | undefined;
  /** From before a restart, oldest first. */
  readonly events?: readonly EventView[] | undefined;
  /** For the founder of a cluster of free nodes (ADR 0025). */
  readonly formation?: Formation | undefined;
  /** This replica, which founds the group. Undefined in tests that need no group. */
  readonly replica?:
    | Pick<ReplicaRecord, 'id' | 'name' | 'url' | 'publicKeyFingerprint'>
    | undefined;
}
