/** What a feature runs on a replica of an orchestrator (`src/features/replica.ts`). */

import type { DiskReserve } from '../../adapters/shared/disk-reserve.ts';
import type { StreamRequest } from '../../adapters/streams/tunnel.ts';
import type { ApiFeature } from '../../api/feature.ts';
import type { RequestAsUser } from '../../api/internal-requests.ts';
import type { MachineLoop } from '../../async/machine-loop.ts';
import { must } from '../../core/base/assert.ts';
import type { DownMessage } from '../../core/model/messages/messages.ts';
import type { OrchestratorInit } from '../../core/orchestrator/contract.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { Replica } from '../../core/raft/membership.ts';
import type { ChildStreams } from '../../drivers/orchestrator/child-streams.ts';
import type { EffectHandler } from '../../drivers/orchestrator/effect-handler.ts';
import type { OutputHooks } from '../../drivers/orchestrator/instance-outputs.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import type { RequestHooks } from '../../drivers/orchestrator/request-checker.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import type { Uplink } from '../../ports/uplink.ts';
import type { Relay } from '../../services/connections/node/relay.ts';
import { linkSettingsOf } from '../../services/links/core/declared-links.ts';
import { DownloadPacer } from '../../services/links/node/download-pacer.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import type { Subsystem } from '../subsystem.ts';
import type { NodeSettings } from '../up/run-node.ts';
import type { AuditOutbox } from './audit-outbox.ts';
import type { SoleNode } from './dial-child.ts';
import type { ParentConnection } from './parent-connection.ts';
import type { ReplicaEvents } from './replica-events.ts';

export interface ReplicaFeature<Hooks extends ReplicaHooks = ReplicaHooks> {
  /** The settings that the feature's controller needs in the core. */
  coreInit?(settings: NodeSettings): Partial<OrchestratorInit>;
  /** Creates the feature's services, without any I/O. The log has not been read yet. */
  create(components: ReplicaFeatureComponents, settings: NodeSettings): Hooks;
}

export interface ReplicaFeatureComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly identity: ReplicaIdentity;
  readonly core: Orchestrator;
  readonly driver: OrchestratorDriver;
  readonly group: ReplicatedGroup;
  readonly events: ReplicaEvents;
  readonly streams: ChildStreams;
  readonly soleNode: SoleNode;
  readonly parent: ParentConnection;
  readonly relay: Relay;
  readonly outbox: Pick<AuditOutbox, 'record'>;
  /** Shared, so that all transfers of a child together stay within its rate limit. */
  readonly pacer: DownloadPacer;
  readonly reserve: Pick<DiskReserve, 'isLow'>;
  /** Reads the output of an instance, wherever it runs. Not to be called before `start`. */
  readonly outputs: (id: string, query: LogQuery) => Promise<AsyncIterable<Uint8Array>>;
  /** Calls this replica's API with the current rights of a user. */
  readonly requestAs: RequestAsUser;
  /** Gives access to the features that come earlier in the list, and to all after `create`. */
  readonly features: Pick<ReplicaFeatures, 'all' | 'get'>;
}

/**
 * `start` is called once the log has been read and the port is open. The other hooks can be called
 * before that.
 */
export interface ReplicaHooks extends Subsystem, RequestHooks, OutputHooks {
  readonly api?: ApiFeature;
  readonly effects?: EffectHandler;
  /** Called for each stream in a tunnel from the parent. Returns whether the feature serves it. */
  serveParentStream?(request: StreamRequest): boolean;
  /** Called before a message is sent to a child. */
  sendingToChild?(child: string, message: DownMessage): void;
  /** Called when the replica creates its uplink. Returns the uplink to use instead. */
  wrapUplink?(uplink: Uplink): Uplink;
  /**
   * Called on the leader before another replica becomes a voter. If it resolves to false, the
   * promotion is retried later.
   */
  prepareVoter?(replica: Replica): Promise<boolean>;
}

/** The features of one replica. */
export class ReplicaFeatures {
  readonly all: readonly ReplicaHooks[];
  readonly #hooks = new Map<ReplicaFeature, ReplicaHooks>();

  constructor(
    components: Omit<ReplicaFeatureComponents, 'features' | 'pacer'>,
    list: readonly ReplicaFeature[],
    settings: NodeSettings,
  ) {
    const { clock, core } = components;
    const rateOf = (child: string) => linkSettingsOf(core.state, child).downloadRate;
    const pacer = new DownloadPacer({ clock, rateOf });
    for (const feature of list)
      this.#hooks.set(feature, feature.create({ ...components, pacer, features: this }, settings));
    this.all = [...this.#hooks.values()];
  }

  /** Returns what `feature.create` has returned, so that one feature can build on another. */
  get<Hooks extends ReplicaHooks>(feature: ReplicaFeature<Hooks>): Hooks {
    return must(this.#hooks.get(feature), 'a feature that is earlier in the list') as Hooks;
  }
}
