/**
 * The entries of the log: requests of clients, decisions of the leader, and the desired state of
 * the parent. Each entry contains the time of its proposal, because `apply` reads no clock.
 */

import { type FeatureCommand, ORCHESTRATOR_FEATURES } from '../../../features/orchestrator.ts';
import type { MoveVerdict } from '../../../services/self-organising/core/arrivals.ts';
import type { SenderRights } from '../../access/principal.ts';
import { must } from '../../base/assert.ts';
import type { AccessOrders } from '../../model/access.ts';
import type { LabelClaims } from '../../model/messages/label-claims.ts';
import type { DesiredMessage, Preemption, SentAssignment } from '../../model/messages/messages.ts';
import type { ContentsOrders } from '../../model/messages/node-contents.ts';
import type { PublishedPort } from '../../model/messages/publication.ts';
import type { CloseLock } from '../../model/messages/update-locks.ts';
import type { VolumeReport } from '../../model/messages/volume-ids.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { readSpec, writeSpec } from '../../model/spec/stored-spec.ts';
import type {
  CandidateFacts,
  ChainLink,
  DecidedBy,
  PlacementFacts,
} from '../../model/views/decisions.ts';
import type { ReplicaRecord } from '../../model/views/replicas.ts';
import type { AuditFacts } from '../audit/apply-audited.ts';
import type { CleanupStep } from '../children/cleanup.ts';
import type { ConvertSpec } from '../requests/definition.ts';
import { definitionOf } from '../requests/requests.ts';
import type { EntryPart } from './entry-parts.ts';
import type {
  Addition,
  MigrationTarget,
  RecordedRollback,
  StopReason,
  SwitchRecord,
} from './records.ts';

/** One decision of the leader. `apply` checks again whether it still holds, and skips it if not. */
export type Decision =
  /**
   * Creates an instance, and places it if possible. `id` was the next free id when the leader
   * decided.
   */
  | {
      readonly do: 'create';
      readonly id: string;
      readonly number: number;
      readonly service: string;
      readonly generation: number;
      readonly replaces: string | null;
      readonly target: MigrationTarget | null;
      readonly avoid: string | null;
      readonly place?: string | undefined;
      /**
       * Raises the service's desired number of instances by one, unless this instance replaces
       * another.
       */
      readonly addition?: Addition | undefined;
      /** The instance starts without a guest, as the target of a live migration. */
      readonly isLive?: true | undefined;
      readonly isStaging?: true | undefined;
      readonly startsBeside?: true | undefined;
      readonly child: string | null;
      /** The instances that have to stop before this one fits. */
      readonly displaces?: readonly string[] | undefined;
      /** Why the child was chosen. */
      readonly seen?: PlacementFacts | undefined;
    }
  | {
      readonly do: 'place';
      readonly instance: string;
      readonly child: string;
      readonly seen?: PlacementFacts | undefined;
      readonly displaces?: readonly string[] | undefined;
      /** The instance fits only once the one that it replaces has stopped. */
      readonly isStaging?: true | undefined;
    }
  /** Lets a staged instance start. */
  | { readonly do: 'activate'; readonly instance: string }
  /** Lets a staged instance start after the stopping members, whatever is released meanwhile. */
  | { readonly do: 'commitStart'; readonly instance: string }
  /** Takes the instance back from the child that has refused it. */
  | {
      readonly do: 'unplace';
      readonly instance: string;
      /** Set if the child has refused the instance after preempting it. */
      readonly preemption?: Preemption | undefined;
    }
  /** Closes the instance's update lock for `service`, or without `cause` stops doing so. */
  | {
      readonly do: 'setLock';
      readonly instance: string;
      readonly service: string;
      readonly cause?: CloseLock | undefined;
    }
  /** Stops the instances that a staged instance displaces. */
  | { readonly do: 'evict'; readonly instance: string }
  /** Records that the service, or one of its assignments, has recovered from a preemption. */
  | {
      readonly do: 'endPreemption';
      readonly service: string;
      readonly assignment?: string | undefined;
    }
  | {
      readonly do: 'stop';
      readonly instance: string;
      readonly leaving: StopReason;
      /**
       * Set if the instance may still have clients, so that its node stops it only after a short
       * delay.
       */
      readonly isWithdrawn?: true | undefined;
    }
  /** Deletes the instance's record, once its child has confirmed that it is gone. */
  | { readonly do: 'forget'; readonly instance: string }
  | { readonly do: 'lose'; readonly instance: string; readonly hasLostNode?: true }
  | { readonly do: 'regain'; readonly instance: string }
  /**
   * Abandons a move and leaves the instance where it is, because its successor cannot be placed or
   * has failed.
   */
  | { readonly do: 'giveUpMove'; readonly instance: string; readonly problem?: string }
  /**
   * Clears the target of a move once the instance has arrived at that node of a cluster. From then
   * on, the cluster chooses its node.
   */
  | { readonly do: 'forgetTarget'; readonly instance: string }
  /**
   * Starts the transfer of a live migration, once the successor is ready to receive the virtual
   * machine.
   */
  | { readonly do: 'beginTransfer'; readonly instance: string }
  /** Completes a live migration, once the successor has received the virtual machine. */
  | { readonly do: 'switchOver'; readonly instance: string; readonly pauseMs?: number | undefined }
  /**
   * Moves the instance to a later version without replacing it, because it already runs the same
   * program, or because it stands for all instances of a cluster, which updates them itself.
   * With `isUnsent`, the child is not told of the new version (halts/outlast-a-failure).
   */
  | {
      readonly do: 'adopt';
      readonly instance: string;
      readonly generation: number;
      readonly isUnsent?: true | undefined;
    }
  /** Gives the instance's site an earlier version (waves/working-version-first). */
  | { readonly do: 'keepBehind'; readonly instance: string }
  /** Without `release`, the site's last good release has failed on its new box. */
  | {
      readonly do: 'setGoodRelease';
      readonly instance: string;
      readonly release?: number | undefined;
    }
  /** Applies to all members at the site, unless its desired state has changed since `version`. */
  | {
      readonly do: 'setRollback';
      readonly instance: string;
      readonly rollback?: Omit<RecordedRollback, 'generation'> | undefined;
      readonly version: number;
    }
  /** waves/deselect-last */
  | { readonly do: 'setDeselected'; readonly instance: string; readonly value: boolean }
  /** Records that the instance's version has opened these ports (trial-ports.ts). */
  | { readonly do: 'addOpenPorts'; readonly instance: string; readonly ports: readonly string[] }
  /** Records the state of the instance's switch, unless `skips` has changed (silent-sites.ts). */
  | {
      readonly do: 'setSwitching';
      readonly instance: string;
      readonly switching?: SwitchRecord | undefined;
      readonly skips?: number | undefined;
    }
  /** Records that the current release has worked on the own nodes, or why it has failed there. */
  | {
      readonly do: 'judgeOwnNodes';
      readonly subject: string;
      readonly revision: number;
      readonly failure?: string | undefined;
    }
  /** Records why the instance halts the rollout, or without `reason` that it no longer does. */
  | {
      readonly do: 'setHalt';
      readonly instance: string;
      readonly reason?: string | undefined;
    }
  /** Changes the count of an autoscaled service on this orchestrator's own nodes. */
  | {
      readonly do: 'scale';
      readonly service: string;
      readonly assignment?: string | undefined;
      readonly from: number;
      readonly to: number;
      readonly reason: string;
      /** Set if the load is the cause, rather than a change of the bounds or of the place. */
      readonly isForLoad?: true | undefined;
    }
  /** Sends the users of these networks to another instance. `why` is a human-readable reason. */
  | {
      readonly do: 'moveUsers';
      readonly service: string;
      readonly networks: readonly string[];
      readonly from: string;
      readonly to: string;
      readonly why: string;
    }
  /** Records whether the users of a `moveUsers` have arrived. */
  | {
      readonly do: 'settleMoves';
      readonly service: string;
      readonly networks: readonly string[];
      readonly from: string;
      readonly to: string;
      readonly verdict: MoveVerdict;
    }
  /**
   * Marks the volumes of a running instance as used, because they now hold data that later
   * instances need.
   */
  | { readonly do: 'keepVolumes'; readonly instance: string }
  /**
   * Sets how many instances a cluster may run for an assignment, or removes the limit if no quota
   * applies any more.
   */
  | {
      readonly do: 'setShare';
      readonly instance: string;
      readonly share: number | undefined;
      /** Set if the cluster has reported that it already runs that many instances. */
      readonly isReported?: true | undefined;
    }
  /** Records that the cluster has confirmed its share of instances, and runs no more than that. */
  | { readonly do: 'confirmShare'; readonly instance: string }
  /** Marks the version as successful, because all instances run it and are ready. */
  | (CompletedVersion & {
      readonly do: 'completeVersion';
      /** The other members of its application whose versions have worked together with this one. */
      readonly siblings?: readonly CompletedVersion[] | undefined;
    })
  /** Deletes a service that was removed from its application, once no site runs it. */
  | { readonly do: 'deleteRemoved'; readonly service: string; readonly generation: number }
  /** Restores the last version that worked, because an earlier one than the current has failed. */
  | {
      readonly do: 'retreat';
      readonly service: string;
      readonly generation: number;
      readonly reason: string;
    }
  /** Lets a site activate the staged versions of a service and of the rest of its application. */
  | {
      readonly do: 'beginSwitch';
      readonly service: string;
      readonly generation: number;
      readonly siblings: readonly { readonly service: string; readonly generation: number }[];
    }
  /** Stages what the parent wants for the service and the rest of its application. */
  | { readonly do: 'stageWanted'; readonly service: string; readonly generation: number }
  /** Rolls the service back to the last version that worked. */
  | {
      readonly do: 'failVersion';
      readonly service: string;
      readonly generation: number;
      readonly reason: string;
      /** The version to which the service rolls back. */
      readonly to?: number | undefined;
    };

interface CompletedVersion {
  readonly service: string;
  readonly generation: number;
  /** See `VersionRecord.hasRunWithoutData`. */
  readonly hasRunWithoutData?: true | undefined;
}

const VERSION_DECISIONS = [
  'completeVersion',
  'failVersion',
  'retreat',
  'stageWanted',
  'beginSwitch',
  'deleteRemoved',
] as const;

/** A decision about a service's version as a whole, which may concern its application too. */
export type VersionDecision = Extract<Decision, { do: (typeof VERSION_DECISIONS)[number] }>;

export function isVersionDecision(decision: Decision): decision is VersionDecision {
  return VERSION_DECISIONS.some((one) => one === decision.do);
}

export type Command =
  | { readonly type: 'initialise'; readonly epoch: string; readonly name: string }
  /** Stores the first replica of the orchestrator. */
  | {
      readonly type: 'foundGroup';
      readonly replica: Pick<
        ReplicaRecord,
        'id' | 'name' | 'url' | 'publicKeyFingerprint' | 'software' | 'protocol'
      >;
    }
  /**
   * Lets one replica continue alone, after it has lost its majority or was restored from a backup.
   */
  | {
      readonly type: 'recovered';
      readonly epoch: string;
      readonly id: string;
      readonly name: string;
      readonly former: readonly string[];
    }
  | {
      readonly type: 'request';
      readonly request: ClientRequest;
      readonly idempotencyKey?: string | undefined;
      /** The sender of the request, for events. */
      readonly actor?: string | undefined;
      /** For the audit trail. Missing if no user has sent the request. */
      readonly audit?: AuditFacts | undefined;
      /** Missing for an administrator, and if no user has sent the request. */
      readonly rights?: SenderRights | undefined;
    }
  | {
      readonly type: 'decide';
      readonly decisions: readonly Decision[];
      /** The leader that made the decisions. If absent, it was a single replica in term 1. */
      readonly by?: DecidedBy | undefined;
      /**
       * The end of the chain of decision records, as the leader knew it
       * (decisions/entry-names-tip).
       */
      readonly tip?: ChainLink | undefined;
    }
  | FeatureCommand
  /** Removes what has expired under this orchestrator's cleanup policy. */
  | { readonly type: 'cleanUp'; readonly steps: readonly CleanupStep[] }
  /** These tokens, declared here or above, stay expired (access/expiry-is-final). */
  | { readonly type: 'tokensExpired'; readonly ids: readonly string[] }
  /** The labels in the first report of each of these children. */
  | {
      readonly type: 'labelsReported';
      readonly children: readonly { readonly child: string; readonly claims: LabelClaims }[];
    }
  /** The list of volumes of each of these children. */
  | {
      readonly type: 'volumesReported';
      /** The root's time, as the leader knows it. */
      readonly referenceMs: number;
      readonly children: readonly {
        readonly child: string;
        readonly reports: readonly VolumeReport[];
        /** The child may have more. Entries of earlier versions never say so. */
        readonly isPartial?: true;
      }[];
    }
  /** The configs and secrets that the parent wants the nodes here to have as files. */
  | ({ readonly type: 'parentContents' } & ContentsOrders)
  /** Users and role bindings from above. `session` is the session in which the parent sent them. */
  | ({ readonly type: 'parentAccess'; readonly session: string } & AccessOrders)
  | EntryPart
  /** The URLs of the parent's replicas, sorted. */
  | { readonly type: 'parentUrls'; readonly urls: readonly string[] }
  /** All ports that the parent wants opened here and in the clusters below. */
  | { readonly type: 'parentPublished'; readonly ports: readonly PublishedPort[] }
  | {
      readonly type: 'parentDesired';
      readonly epoch: string;
      readonly version: number;
      /**
       * Whether `set` is the parent's complete desired state, in which case all other instances
       * have to stop.
       */
      readonly all: boolean;
      readonly set: readonly SentAssignment[];
      readonly unset: readonly string[];
      readonly withdrawn?: readonly string[] | undefined;
      readonly unused?: readonly string[] | undefined;
      readonly traces?: DesiredMessage['traces'];
    };

export interface LoggedCommand {
  readonly atMs: number;
  readonly command: Command;
}

/** An entry as JSON. */
interface StoredCommand {
  readonly atMs: number;
  readonly command: Command | StoredDecide;
}

type PlacementFactsWith<T> = Omit<PlacementFacts, 'candidates'> & {
  readonly candidates: readonly T[];
};
type Decide = Extract<Command, { type: 'decide' }>;
/**
 * Many decisions of a round show the same candidates, so the round lists each candidate once, and
 * decisions refer to it by index.
 */
type StoredDecide = Omit<Decide, 'decisions'> & {
  readonly decisions: readonly {
    readonly do: Decision['do'];
    seen?: PlacementFactsWith<CandidateFacts | number> | undefined;
  }[];
  readonly candidates: readonly CandidateFacts[];
};

export function encodeCommand(logged: LoggedCommand): string {
  if (logged.command.type !== 'decide')
    return JSON.stringify({
      ...logged,
      command: withSpecs(logged.command, writeSpec),
    });
  // Deduplicate candidates by object identity, which works because a ranking returns the same
  // object for an unchanged candidate (`seenOf`).
  const places = new Map<CandidateFacts, number>();
  const placeOf = (candidate: CandidateFacts): number => {
    const place = places.get(candidate) ?? places.size;
    places.set(candidate, place);
    return place;
  };
  const decisions = logged.command.decisions.map((decision) =>
    'seen' in decision && decision.seen
      ? {
          ...decision,
          seen: { ...decision.seen, candidates: decision.seen.candidates.map(placeOf) },
        }
      : decision,
  );
  const command: StoredDecide = { ...logged.command, decisions, candidates: [...places.keys()] };
  return JSON.stringify({ ...logged, command });
}

/** Decodes an entry. The log has verified its checksum. */
export function decodeCommand(text: string): LoggedCommand {
  const logged = JSON.parse(text) as StoredCommand;
  const { command } = logged;
  if (command.type !== 'decide')
    return { ...logged, command: withSpecs(command, readSpec) as Command };
  if ('candidates' in command) {
    const { candidates } = command;
    const shown = (one: CandidateFacts | number) =>
      typeof one === 'number' ? must(candidates[one], 'a candidate') : one;
    for (const decision of command.decisions)
      if (decision.seen)
        decision.seen = { ...decision.seen, candidates: decision.seen.candidates.map(shown) };
  }
  return logged as LoggedCommand;
}

/** The command with each spec in it converted. */
function withSpecs(command: Exclude<Command, Decide>, convert: ConvertSpec): object {
  if (command.type === 'parentDesired')
    return {
      ...command,
      set: command.set.map((assignment) => ({ ...assignment, spec: convert(assignment.spec) })),
    };
  if (command.type === 'request') {
    const request = definitionOf(command.request).withSpecs?.(command.request, convert);
    return request ? { ...command, request } : command;
  }
  const owner = ORCHESTRATOR_FEATURES.find(({ commands }) => command.type in commands);
  return owner?.withSpecs?.(command, convert) ?? command;
}
