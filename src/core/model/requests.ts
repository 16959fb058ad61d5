/** The requests that change the state of an orchestrator, as its state machine receives them. */

import type { FeatureRequest } from '../../features/requests.ts';
import type { Result } from '../base/result.ts';
import type { ApplicationRequest, ReleaseChoice } from './application-requests.ts';
import type { ErrorCode, ErrorDetail } from './errors.ts';
import type { LabelChanges } from './labels.ts';
import type { LabelClaims } from './messages/label-claims.ts';
import type { LinkSettings } from './messages/link-settings.ts';
import type { ChildKind, Issuer } from './messages/membership.ts';
import type { Position, ServiceSpec } from './spec/service.ts';
import type { TokenRole } from './token.ts';
import type { PendingAction, RecordedAction } from './views/audit.ts';
import type { ReplicaAnnouncement, ReplicaRole } from './views/replicas.ts';
import type { RevocationFacts } from './views/revocation.ts';

/** Creates or updates the service. Does nothing if the service is unchanged. */
export interface ServiceRequest {
  readonly type: 'applyService';
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: ServiceSpec;
}

/** Creates or updates a resource of any kind other than Service and Application (core/kinds). */
export interface ResourceRequest {
  readonly type: 'applyResource';
  readonly kind: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: unknown;
  /** For a folder Artifact: the size of its files, as stored by the orchestrator. */
  readonly folderBytes?: number | undefined;
  /** For a GitSource: the token that it must not outlive. */
  readonly tokenId?: string | undefined;
  /** For a Kind or a custom resource: a digest of the state that the leader validated it with. */
  readonly checkedAgainst?: string | undefined;
}

/** Replaces the status of a resource of a custom kind. */
export interface StatusRequest {
  readonly type: 'writeStatus';
  readonly kind: string;
  readonly name: string;
  readonly observedGeneration: number;
  readonly createdAtMs?: number | undefined;
  readonly status: Record<string, unknown>;
}

/** The requests that a person has sent together, with what that person has accepted. */
export interface ApplyChange {
  readonly type: 'applyChange';
  /** Applied in this order, all or none. */
  readonly parts: readonly ClientRequest[];
  /** Conversions of per-site projects, and the retirement of data. Each may be refused. */
  readonly followUps?: readonly ClientRequest[] | undefined;
  /** The services that a Compose file still has, in a profile that is not active. */
  readonly inactive?: readonly string[] | undefined;
  /** The sites of each harm that the sender has accepted, by the name of the harm. */
  readonly accepted?: readonly { readonly name: string; readonly sites: string[] }[] | undefined;
  /** The `basisOf` the parts when they were previewed. */
  readonly basis?: string | undefined;
  /** The state's `changeCount` at which the leader has found that all parts succeed. */
  readonly triedAt?: number | undefined;
}

/** Ends a token or a user, and the tokens that descend from it. */
export type RevocationRequest = (
  | { readonly type: 'revokeToken'; readonly id: string }
  | { readonly type: 'revokeUser'; readonly name: string }
) & {
  /** The sender, as the API has authenticated it. */
  readonly by?: Issuer | undefined;
  /** Descendants that stay valid, with the sender as their issuer. */
  readonly keep?: readonly string[] | undefined;
  /** A user who becomes an issuer of the kept tokens too. */
  readonly to?: string | undefined;
  /** The sender's token replaces the revoked one, and takes over all of its children. */
  readonly isRotation?: boolean | undefined;
};

export type ClientRequest =
  | ApplyChange
  | FeatureRequest
  | ApplicationRequest
  | ServiceRequest
  | ResourceRequest
  | StatusRequest
  /** Only adds a record to the audit trail, for an action outside the log such as `exec`. */
  | ({ readonly type: 'recordAction'; readonly origin?: PendingAction['origin'] } & RecordedAction)
  /** Stops all instances and deletes the service. */
  | { readonly type: 'deleteService'; readonly name: string }
  | {
      readonly type: 'deleteResource';
      readonly kind: string;
      readonly name: string;
    }
  | { readonly type: 'scaleService'; readonly name: string; readonly replicas: number }
  /**
   * Starts the first instance of a self-organising service that was stopped because it had no
   * users. `near` is the position of the user who requests the service.
   */
  | { readonly type: 'wakeService'; readonly name: string; readonly near: Position | null }
  /** Rolls back to version `to`, or by default to the last version that worked. */
  | {
      readonly type: 'rollbackService';
      readonly name: string;
      readonly to?: ReleaseChoice | undefined;
    }
  /** Replaces all instances by new ones with the same spec. */
  | { readonly type: 'restartService'; readonly name: string }
  /** Ends the programs of a service, and keeps its instances in place. */
  | { readonly type: 'stopService'; readonly name: string }
  | { readonly type: 'startService'; readonly name: string }
  /** Starts a replacement on the target, or on any other child, then stops the instance. */
  | {
      readonly type: 'migrateInstance';
      readonly instance: string;
      readonly cluster?: string | undefined;
      readonly node?: string | undefined;
      /** The replacement takes over the running virtual machine by live migration (ADR 0032). */
      readonly live?: boolean | undefined;
    }
  /** Excludes a node or cluster from new placements, or includes it again. */
  | { readonly type: 'cordonChild'; readonly child: string; readonly cordoned: boolean }
  /** Sets the time between a child's heartbeats. Null restores the default. */
  | {
      readonly type: 'setReportInterval';
      readonly child: string;
      readonly intervalMs: number | null;
    }
  /** Replaces the settings of a node's link. */
  | { readonly type: 'setNodeLink'; readonly child: string; readonly settings: LinkSettings }
  /**
   * The child is about to restart. It may be offline for `limits.restartLeaseMs`, while its
   * instances keep running.
   */
  | { readonly type: 'expectRestart'; readonly child: string }
  /** Cordons a child and moves its instances away, or stops moving them. The cordon stays. */
  | {
      readonly type: 'drainChild';
      readonly child: string;
      readonly draining: boolean;
      /** Drain the child even if that leaves a site without one of its services. */
      readonly isForced?: boolean | undefined;
      /** Also move the instances that have data, to other nodes of this orchestrator. */
      readonly movesVolumes?: boolean | undefined;
    }
  /**
   * Changes the labels of a node, or the trusted labels of a cluster. They take precedence over
   * announced labels.
   */
  | {
      readonly type: 'labelNode';
      readonly node: string;
      readonly labels: LabelChanges;
      readonly confirm?: LabelClaims | undefined;
      /** The keys that were removed from a node of the cluster, whose values it may not claim. */
      readonly withdraw?: readonly string[] | undefined;
    }
  /** Keeps instances away from a volume while its child deletes the data. */
  | {
      readonly type: 'beginVolumeDeletion';
      readonly owner: string;
      readonly name: string;
      readonly child: string;
    }
  /** Forgets a volume whose data a child has deleted. For `owner`, see `volumeOwner`. */
  | {
      readonly type: 'deleteVolume';
      readonly owner: string;
      readonly name: string;
      readonly child: string;
    }
  /**
   * Lets instances start although a volume is missing. `child` is required if the volume is missing
   * on several children.
   */
  | {
      readonly type: 'acceptVolumeLoss';
      readonly owner: string;
      readonly name: string;
      readonly child?: string | undefined;
    }
  /** Gives the data of `from`, such as `db/data`, to the volume `to`. */
  | {
      readonly type: 'adoptVolume';
      readonly from: string;
      readonly to: string;
      readonly child?: string | undefined;
    }
  /** Refuses the key of a site, which keeps its name, its instances and its volumes. */
  | {
      readonly type: 'revokeSite';
      readonly child: string;
      /** Also ends the other tokens on its card. Absent in entries of protocol 1. */
      readonly coversCard?: true | undefined;
    }
  /** Ends the membership of a child. Its certificate is refused, and its instances are replaced. */
  | {
      readonly type: 'removeChild';
      readonly child: string;
      /** Gives the child's data up, so that its services start elsewhere without it. */
      readonly acceptsLoss?: boolean | undefined;
    }
  | {
      readonly type: 'createToken';
      readonly id: string;
      readonly secretHash: string;
      readonly role: TokenRole;
      /** The user that the token belongs to, if its role is `user`. */
      readonly user?: string | undefined;
      readonly siteKey?: string | undefined;
      /** The only name under which a site can join with the token. */
      readonly name?: string | undefined;
      readonly expiresAtMs: number | null;
      readonly uses: number | null;
      readonly by?: Issuer | undefined;
    }
  | RevocationRequest
  /** A node or cluster joins with a token. The same key and name mean the same member. */
  | {
      readonly type: 'registerChild';
      readonly name: string;
      readonly kind: ChildKind;
      readonly publicKeyFingerprint: string;
      readonly tokenId: string;
      readonly secretHash: string;
      /** See admission/ended-keys-stay-out. Absent in entries of protocol 1. */
      readonly refusesEndedKey?: true | undefined;
    }
  /**
   * A replica of this orchestrator joins with a token. If `works` is set, its process also runs
   * instances as a node.
   */
  | {
      readonly type: 'registerReplica';
      readonly id: string;
      readonly name: string;
      readonly url: string;
      readonly role: ReplicaRole;
      readonly works: boolean;
      readonly publicKeyFingerprint: string;
      readonly tokenId: string;
      readonly secretHash: string;
      readonly refusesEndedKey?: true | undefined;
    }
  /** Sets the desired role of the replica on this node. */
  | { readonly type: 'setReplicaRole'; readonly name: string; readonly role: ReplicaRole }
  /** Records what a replica announces about itself. */
  | ({ readonly type: 'moveReplica'; readonly id: string } & ReplicaAnnouncement);

export interface RequestRefusal {
  readonly code: ErrorCode;
  readonly what: string;
  readonly details: readonly ErrorDetail[];
}

/** The result of an accepted request. */
export interface RequestOutcome {
  readonly effect: 'created' | 'changed' | 'unchanged' | 'deleted';
  /** The name of the service, instance, child or token. */
  readonly name: string;
  /** For a request with several parts, such as the members of an application: their effects. */
  readonly effects?: readonly RequestOutcome['effect'][];
  /** For a change with several parts: their results. Unless all are ok, none was applied. */
  readonly results?: readonly Result<RequestOutcome, RequestRefusal>[];
  /** The resulting version of an application, and when that application was created. */
  readonly application?: { readonly version: number; readonly createdAtMs: number };
  /** For a change: the services that it concerns, also through their configs, secrets or values. */
  readonly services?: readonly AffectedService[];
  /** For a revocation: its consequences. They are not remembered for a repeated request. */
  readonly revocation?: RevocationFacts;
}

export interface AffectedService {
  readonly name: string;
  /** The service's release after the change. */
  readonly version: number;
  readonly revisedAtMs: number;
  /** Whether the change has started a rollout of the service. */
  readonly isRevised: boolean;
}
