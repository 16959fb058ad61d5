/** Micro-clouds on a replica, which can be the home of free nodes, a formed cluster, or both. */

import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { createSigner, joinHandlerInit } from '../../../server/orchestrator/join-services.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import type { ReplicatedGroup } from '../../../server/replica/replicated-group.ts';
import { createMicroCloudApi } from '../api/index.ts';
import { topologyKind } from '../core/kinds/topology/kind.ts';
import { clustersWithOwnServices } from '../core/orchestrator/child-formations.ts';
import { Formations } from '../core/orchestrator/formations.ts';
import { operationView } from '../core/orchestrator/operation-view.ts';
import { PoolIndex } from '../core/orchestrator/pool-index.ts';
import { observeHomeLink } from './cluster-listener.ts';
import { FormationHandler } from './formation-handler.ts';
import { logReports, logSentFormation } from './message-log.ts';
import { microCloudsInProcess } from './up.ts';

export const microCloudsOnReplica: ReplicaFeature = {
  coreInit: ({ services }) => ({ formation: services.get(microCloudsInProcess).formation }),
  create({ clock, core, driver, events, group, identity, logger }, settings) {
    const { certificateLifetimeMs, profile, services } = settings;
    const { listener } = services.get(microCloudsInProcess);
    // Only a formed cluster needs to know its voters
    // (../core/formed-cluster/decide-own-formation.ts).
    if (profile.formation !== undefined)
      events.on('groupChanged', () => driver.votersChanged(voterNames(group)));
    const signer = createSigner(identity, certificateLifetimeMs);
    return {
      api: createMicroCloudApi({
        formations: new FormationHandler(
          { clock, core, logger, signer, submit: (request) => driver.submit(request) },
          joinHandlerInit(profile),
        ),
        pool: () => core.local(PoolIndex).nodes(clock.nowMs()),
        operations: () => [...core.state.part(Formations).operations.values()].map(operationView),
      }),
      refuseRequest: (request) => refuseOwnServices(request, () => core.viewContext(clock.nowMs())),
      sendingToChild(child, message) {
        const record = core.state.children.get(child)?.record;
        if (record) logSentFormation(logger, record, message);
      },
      wrapUplink: (uplink) =>
        observeHomeLink(logReports(logger, uplink, profile.formation), listener),
    };
  },
};

function voterNames({ membership }: ReplicatedGroup): readonly string[] {
  return membership.flatMap(({ name, role }) => (role === 'voter' ? [name] : []));
}

/**
 * Refuses to dissolve a topology without `--force` while one of its clusters runs services that the
 * cluster's own users have declared, because only they know whether those are still needed.
 */
function refuseOwnServices(
  request: ClientRequest,
  context: () => ViewContext,
): RequestRefusal | null {
  const isDissolution =
    (request.type === 'deleteResource' && request.kind === topologyKind.kind) ||
    (request.type === 'dissolveTopology' && !request.isForced);
  if (!isDissolution) return null;
  const topology = request.name;
  const clusters = clustersWithOwnServices(context(), topology);
  if (clusters.length === 0) return null;
  return {
    code: 'conflict',
    what: `topology ${topology} has clusters that run their own users' services; use --force to delete them`,
    details: clusters.map((message) => ({ field: topology, message })),
  };
}
