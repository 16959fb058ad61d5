/** Implements the API's reads and writes on top of a running replica. */

import type { UplinkCounters } from '../../adapters/mqtt/payload.ts';
import type { DiskReserve } from '../../adapters/shared/disk-reserve.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { ChildStreams } from '../../drivers/orchestrator/child-streams.ts';
import { OrchestratorBackend } from '../../drivers/orchestrator/orchestrator-backend.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { verifySiteToken } from '../../formats/site-tokens.ts';
import { callNode } from '../../io/node-client.ts';
import type { Clock } from '../../ports/clock.ts';
import type { PolicyModule } from '../../ports/policy-module.ts';
import type { UserPositions } from '../../ports/user-positions.ts';
import type { PublishedServices } from '../../services/connections/node/published-services.ts';
import type { Relay } from '../../services/connections/node/relay.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import type { LocalNode } from '../worker/local-node.ts';
import type { AuditOutbox } from './audit-outbox.ts';
import { dialChild } from './dial-child.ts';
import type { Logins } from './logins.ts';
import type { Metrics } from './metrics.ts';
import type { ParentConnection } from './parent-connection.ts';
import type { ReplicaFeatures } from './replica-feature.ts';

export interface ApiBackendComponents {
  readonly clock: Clock;
  readonly outbox: Pick<AuditOutbox, 'record'>;
  readonly reserve: Pick<DiskReserve, 'isLow'>;
  readonly identity: Pick<ReplicaIdentity, 'cipher' | 'replica' | 'trustedFingerprints'>;
  readonly core: Pick<Orchestrator, 'viaOf' | 'viewContext'>;
  readonly driver: OrchestratorDriver;
  readonly group: ReplicatedGroup;
  readonly parent: Pick<ParentConnection, 'url'>;
  readonly streams: ChildStreams;
  readonly features: ReplicaFeatures;
  readonly uplinkCounters: UplinkCounters;
  readonly relay: Pick<Relay, 'counters'>;
  readonly localNode: LocalNode | null;
  readonly published: Pick<PublishedServices, 'uses'>;
  /** The positions of users, or null if the operator supplied no file. */
  readonly positions: UserPositions | null;
  readonly policyModule: PolicyModule | null;
}

export function createBackend(
  components: ApiBackendComponents & { readonly logins: Logins },
  init: { readonly software: string; readonly startedAtMs: number },
): OrchestratorBackend {
  const {
    clock,
    driver,
    group,
    identity,
    parent,
    positions,
    published,
    uplinkCounters,
    localNode,
  } = components;
  let metrics: Metrics | null = null;
  const backend: OrchestratorBackend = new OrchestratorBackend(
    {
      hooks: components.features.all,
      driver,
      clock,
      positions,
      policyModule: components.policyModule,
      // This only applies to a sole voter. If there are other voters, a replica whose disk is full
      // exits instead, and another one takes over as leader.
      isReserveLow: () => components.reserve.isLow && group.otherVoters.length === 0,
      dialChild: (child) => dialChild(components, child),
      callNode: (child, call, input, options) =>
        child === localNode?.name
          ? localNode.server.call(call, input, options?.signal)
          : callNode({ clock, dial: (at) => backend.dialChild(at) }, child, call, input, options),
      oidcUserOf: (token) => components.logins.userOf(token),
      verifySiteToken: (token, siteKey) =>
        identity.trustedFingerprints.some((one) => verifySiteToken(token, siteKey, one)),
      recordAction: (action, sender) => components.outbox.record(action, sender),
      cipher: () => identity.cipher,
      metrics: async (withServices) => {
        const { createMetrics } = await import('./metrics.ts'); // few orchestrators are scraped
        const relayCounters = components.relay.counters;
        const latestReadings = () =>
          components.core.viewContext(clock.nowMs()).readings.latest(clock.nowMs());
        metrics ??= createMetrics({
          backend,
          latestReadings,
          published,
          relayCounters,
          uplinkCounters,
        });
        return metrics.text(withServices);
      },
      parentUrl: () => parent.url,
      group: () => group.view(),
    },
    { ...init, localNode: localNode?.name ?? null },
  );
  return backend;
}
