/**
 * How a feature plugs into the core of an orchestrator (ADR 0002). `src/features/orchestrator.ts`
 * lists the features, and `src/features/alerts/core/feature.ts` is a short example.
 */

import type { FeatureStatus } from '../../features/messages.ts';
import type { FeatureCleanupStep } from '../../features/orchestrator.ts';
import type { ResourceRules } from '../kinds/kind.ts';
import type { FeatureFields } from '../model/messages/feature-fields.ts';
import type { ChildPeer } from '../model/messages/membership.ts';
import type { DesiredMessage, Hello, Report, UpMessage } from '../model/messages/messages.ts';
import type { PeerReport } from '../model/messages/peer-report.ts';
import type { CleanupStep } from './children/cleanup.ts';
import type { ObservedChild } from './children/observed-child.ts';
import type { OrchestratorContext } from './context.ts';
import type { ControllerInput } from './contract.ts';
import type { ConvertSpec } from './requests/definition.ts';
import type { Decider } from './rounds.ts';
import type { AppliedChanges, Changes } from './state/changes.ts';
import type { Command } from './state/commands.ts';
import type { OrchestratorState } from './state/state.ts';
import type { ViewContext } from './views/views.ts';

/** `C` is the type of the log entries that the feature proposes. */
export interface OrchestratorFeature<C extends { readonly type: string } = never> {
  /** What applying and deleting a resource does, by the name of its kind. */
  readonly rules: Readonly<Record<string, ResourceRules>>;
  readonly commands: CommandHandlers<C>;
  /**
   * Needed only if the feature's log entries contain specs: returns a copy of the entry with each
   * spec converted, or null if the entry has none.
   */
  withSpecs?(command: Command, convert: ConvertSpec): object | null;
  /** Applies a step from `FeatureController.findExpired`, and ignores all other steps. */
  readonly cleanUp?: CommandHandler<CleanupStep>;
  /** `views` returns the context of views for the current input. */
  createController?(context: OrchestratorContext, views: () => ViewContext): FeatureController;
  /**
   * Returns the feature's fields of a peer report, trimmed to fit. `budget` covers the whole
   * report, so a feature may use only a share of it.
   */
  fitPeerReport?(report: PeerReport, budget: ByteBudget): FeatureFields<'peerReport'>;
}

export interface ByteBudget {
  readonly maxBytes: number;
  /** The size of a value as JSON, in bytes. */
  readonly sizeOf: (value: unknown) => number;
}

/** Applies a committed entry. The handler is deterministic, and skips outdated decisions. */
export type CommandHandler<C> = (
  state: OrchestratorState,
  command: C,
  atMs: number,
  changes: Changes,
) => void;

export type CommandHandlers<C extends { readonly type: string }> = {
  readonly [T in C['type']]: CommandHandler<Extract<C, { type: T }>>;
};

/** The part of a feature that one replica keeps in memory: its observations and its decisions. */
export interface FeatureController extends Decider {
  /** Receives the inputs of all features, and ignores the types that it does not know. */
  inputReceived?(input: ControllerInput): void;
  entryApplied?(changes: AppliedChanges): void;
  /** A snapshot has replaced the state. */
  stateRestored?(): void;
  /** Called twice a second while this replica observes children. */
  timePassed?(): void;
  leadershipChanged?(): void;
  /** Called once a minute: returns steps that remove what has expired under the cleanup policy. */
  findExpired?(): readonly FeatureCleanupStep[];
  helloReceived?(child: string, hello: Hello): void;
  reportReceived?(child: string, report: Report): void;
  /** A held child has sent a message, which the kernel does not act on. */
  heldMessageReceived?(child: string, message: UpMessage): void;
  /** A machine with a valid certificate was refused, because it is not a member. */
  childRefused?(peer: Omit<ChildPeer, 'certificateFingerprint'>): void;
  /**
   * Returns the fields to add to a child's desired state and marks them as sent, or returns null if
   * the child already has them all. `isGreeting` is true for the first message of a session.
   */
  takeSettingsFor?(
    child: string,
    link: ObservedChild,
    isGreeting: boolean,
  ): FeatureFields<'desired'> | null;
  /** The fields to add to the last message for a child that has been removed. */
  newsForRemoved?(child: string): FeatureFields<'desired'> | null;
  /**
   * Returns the children that must be sent this feature's updates now, rather than with the next
   * change of their assignments. Called twice a second, before the check for silent children.
   */
  checkChildren?(): readonly string[];
  /** The feature's part of what this cluster reports. Called after each input, so keep it cheap. */
  statusForParent?(context: ViewContext): FeatureStatus;
  /**
   * Returns the log entry for the parent's messages with orders (`MessageFeature.hasOrders`), or
   * null if none is for this feature. If the log drops the entry, the session is restarted.
   */
  commandForOrders?(messages: readonly DesiredMessage[]): Command | null;
  /** The log entry for received settings that must be committed before the parent's assignments. */
  takeCommandForSettings?(): Command | null;
  /** The parent has sent a valid change of the desired state. */
  desiredReceived?(message: DesiredMessage): void;
  /**
   * With leadership on demand: returns the report for the other replicas, with this feature's part
   * added.
   */
  completePeerReport?(report: PeerReport): PeerReport;
  peerReported?(report: PeerReport): void;
}
