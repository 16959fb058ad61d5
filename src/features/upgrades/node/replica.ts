/** Upgrades on a replica: passes the orders of users on to nodes and replicas. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { createUpgradeApi } from '../api/index.ts';
import { UpgradeService } from './upgrade-service.ts';

export const upgradesOnReplica: ReplicaFeature = {
  create(components, settings) {
    const artifacts = components.features.get(artifactsOnReplica).service;
    return { api: createUpgradeApi(new UpgradeService({ ...components, artifacts }, settings)) };
  },
};
