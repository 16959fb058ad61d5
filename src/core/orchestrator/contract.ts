/** The inputs, effects and settings of an orchestrator. */

import type { FeatureEffect, FeatureInit, FeatureInput } from '../../features/orchestrator.ts';
import type { SenderRights } from '../access/principal.ts';
import type { Random } from '../base/prng.ts';
import type { Leadership } from '../model/messages/leadership.ts';
import type { ChildPeer } from '../model/messages/membership.ts';
import type { DesiredMessage, DownMessage, UpMessage } from '../model/messages/messages.ts';
import type { PeerReport } from '../model/messages/peer-report.ts';
import type { PortFailure } from '../model/messages/publication.ts';
import type { PolicyQuery, PolicyResponse } from '../model/policy-module.ts';
import type { ClientRequest } from '../model/requests.ts';
import type { PlacementPolicyName, Position } from '../model/spec/service.ts';
import type { Sender } from '../model/views/audit.ts';
import type { LeadershipMode, ReplicaRecord } from '../model/views/replicas.ts';
import type { EventView } from '../model/views/views.ts';
import type { Verdict } from '../swim/contract.ts';
import type { OrchestratorFeature } from './feature.ts';
import type { NewEvent, RequestResult } from './state/changes.ts';
import type { Hash } from './state/hash-chain.ts';
import type { OpenTrace, TraceHop } from './state/open-traces.ts';

export type OrchestratorInput =
  | { readonly type: 'snapshotRestored'; readonly snapshot: string; readonly index: number }
  | {
      readonly type: 'entryCommitted';
      readonly index: number;
      readonly data: string;
      readonly proposal?: number | undefined;
    }
  /** The response to `continueSnapshot`. */
  | { readonly type: 'snapshotContinued' }
  /** The response to `continueWork`. */
  | { readonly type: 'workContinued' }
  /** The leadership has changed. The first such input arrives once the log has been read. */
  | { readonly type: 'leadershipChanged'; readonly leadership: Leadership }
  | { readonly type: 'proposalDropped'; readonly proposal: number; readonly reason: string }
  | {
      readonly type: 'requestReceived';
      readonly ticket: number;
      readonly request: ClientRequest;
      readonly idempotencyKey?: string | undefined;
      readonly sender?: Sender | undefined;
      readonly rights?: SenderRights | undefined;
    }
  | { readonly type: 'childMessageReceived'; readonly child: string; readonly message: UpMessage }
  | { readonly type: 'childLinkClosed'; readonly child: string }
  /** A machine with a certificate of this authority was refused, because it is not a member. */
  | { readonly type: 'childRefused'; readonly peer: Omit<ChildPeer, 'certificateFingerprint'> }
  /** An operator's action that needs no log entry. */
  | { readonly type: 'operatorActed'; readonly event: NewEvent }
  /** With leadership on demand: another replica's observations of its children. */
  | { readonly type: 'peerReported'; readonly peer: string; readonly report: PeerReport }
  /** With leadership on demand: the names of all replicas that this one is connected to. */
  | { readonly type: 'peersConnected'; readonly peers: readonly string[] }
  /** The published ports that this replica could not open. */
  | { readonly type: 'portsClosed'; readonly ports: readonly PortFailure[] }
  | ControllerInput
  /** The response to `askPolicyModule`, one for each query. */
  | { readonly type: 'policyModuleAnswered'; readonly answer: PolicyResponse }
  | { readonly type: 'uplinkOpened'; readonly session: string }
  | { readonly type: 'uplinkMessageReceived'; readonly message: DesiredMessage }
  | { readonly type: 'uplinkClosed' }
  /**
   * The periodic tick. `lateMs` is how late the timer fired because the process was busy
   * (orchestrator/count-observed-silence).
   */
  | { readonly type: 'timePassed'; readonly lateMs?: number };

/** The inputs that go to the controllers of features. */
export type ControllerInput =
  | FeatureInput
  /** The names of the replicas that vote now. Their desired roles are in the state. */
  | { readonly type: 'votersChanged'; readonly voters: readonly string[] }
  /** What the node of this replica has heard by gossip. */
  | { readonly type: 'gossipHeard'; readonly verdict: Verdict };

export type OrchestratorEffect =
  | { readonly type: 'propose'; readonly proposal: number; readonly data: string }
  | { readonly type: 'answer'; readonly ticket: number; readonly answer: RequestResult }
  | { readonly type: 'sendToChild'; readonly child: string; readonly message: DownMessage }
  | { readonly type: 'disconnectChild'; readonly child: string }
  | { readonly type: 'sendToParent'; readonly message: UpMessage }
  | { readonly type: 'restartUplink'; readonly reason: string }
  /**
   * Requests a `workContinued` input, because some work did not fit into this step. Other inputs
   * may arrive first.
   */
  | { readonly type: 'continueWork' }
  /**
   * Requests a `snapshotContinued` input to serialise the next part of a snapshot. Log entries
   * should be held back meanwhile, because the next one forces the rest to be serialised in a
   * single step.
   */
  | { readonly type: 'continueSnapshot' }
  /** Compacts the log up to `index`. Concatenated, `parts` form the serialised snapshot. */
  | { readonly type: 'compact'; readonly parts: readonly string[]; readonly index: number }
  /** With leadership on demand: there is something to decide, and the group has no leader. */
  | { readonly type: 'wantLeadership' }
  /** With leadership on demand: sends this replica's observations to the leader. */
  | { readonly type: 'reportToLeader' }
  /** A view of this resource may have changed. */
  | {
      readonly type: 'changed';
      /** What has changed. For a `resource`, the name includes its kind, as in `Config/web`. */
      readonly kind: 'service' | 'instance' | 'child' | 'resource' | 'run';
      readonly name: string;
    }
  | { readonly type: 'featureEffect'; readonly effect: FeatureEffect }
  | { readonly type: 'askPolicyModule'; readonly question: PolicyQuery }
  /** Makes this replica's node announce by gossip whether another member is alive. */
  | { readonly type: 'vouch'; readonly member: string; readonly isAlive: boolean }
  | ({ readonly type: 'happened'; readonly event: EventView } & EventOrigin)
  | { readonly type: 'hopped'; readonly hop: TraceHop };

export interface EventOrigin {
  /** The trace of the request from which the event follows. */
  readonly trace?: OpenTrace | undefined;
  /** The event comes from a log entry, and the leader has it too. */
  readonly isEcho?: boolean | undefined;
}

export interface OrchestratorInit extends FeatureInit {
  readonly name: string;
  readonly epoch: string;
  readonly software: string;
  /** The node that runs in the same process, if there is one. */
  readonly ownNode?: string | undefined;
  /**
   * The protocol version to use, which defaults to `PROTOCOL_VERSION`. A newly installed version
   * uses its predecessor's until its trial is over (upgrade/trial-writes-compatible).
   */
  readonly protocol?: number | undefined;
  /**
   * The labels of this orchestrator, for services that refer to them in their environment or files.
   */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly random: Random;
  /** The default placement policy, for services that specify none. */
  readonly policy: PlacementPolicyName;
  /** Whether the driver answers `askPolicyModule` (ADR 0035). */
  readonly hasPolicyModule?: boolean | undefined;
  /** Whether the machine's hardware clock confirmed the system clock at the start. */
  readonly hasHardwareClock?: boolean | undefined;
  readonly entriesPerSnapshot: number;
  /** Overrides `limits.snapshotPartLength` for simulations, whose states are small. */
  readonly snapshotPartLength?: number | undefined;
  /** Overrides `limits.snapshotBytes` in tests. */
  readonly snapshotBytes?: number | undefined;
  /** Overrides `limits.recordsPerStep` for simulations, whose states are small. */
  readonly recordsPerStep?: number | undefined;
  /** For a rehearsal: the features whose controllers run. By default, all of them. */
  readonly controllers?: readonly Pick<OrchestratorFeature, 'createController'>[] | undefined;
  /** For a rehearsal: raises `update.maxParallel` of per-site and per-node services to this. */
  readonly minParallel?: number | undefined;
  /** The hash function for decision records. */
  readonly hash: Hash;
  /**
   * Locates the users of a network (`UserPositions`). Without it, users are assumed to be next to
   * their instance.
   */
  readonly positionOf?: ((network: string) => Position | null) | undefined;
  /** The leadership mode. Defaults to standing leadership. */
  readonly leading?: LeadershipMode | undefined;
  /** The events from before a restart, oldest first. */
  readonly events?: readonly EventView[] | undefined;
  /** This replica, which founds the group. Undefined in tests that need no group. */
  readonly replica?:
    | Pick<ReplicaRecord, 'id' | 'name' | 'url' | 'publicKeyFingerprint'>
    | undefined;
}
