/** The routes for upgrades, at any orchestrator below the chosen one (ADR 0035). */
import type * as z from 'zod/mini';
import { clusterListSchema, nodeListSchema } from '../../api/schemas.ts';
import { groupViewSchema, type ReplicaView } from '../../core/model/replicas.ts';
import {
  type UpgradeOrder,
  type UpgradeReport,
  upgradeReportSchema,
} from '../../core/model/upgrade.ts';
import type { ChildView } from '../../core/model/views.ts';
import { type ClusterPath, routeInCluster } from '../context/cluster-path.ts';
import { accept } from './accept.ts';
import type { ApiTransport } from './transport.ts';

/** The answer may wait for a node that restarts. The command shows that itself. */
const RESTART_MS = 30_000;

export interface OrchestratorMembers {
  readonly nodes: readonly ChildView[];
  readonly clusters: readonly ChildView[];
  readonly replicas: readonly ReplicaView[];
}

export class UpgradeClient {
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.#transport = transport;
  }

  async members(cluster: ClusterPath): Promise<OrchestratorMembers> {
    const get = async <S extends z.core.$ZodType>(schema: S, route: string) =>
      accept(schema, await this.#transport.json('GET', routeInCluster(cluster, route)));
    const [nodes, clusters, { replicas }] = await Promise.all([
      get(nodeListSchema, '/v1/nodes'),
      get(clusterListSchema, '/v1/clusters'),
      get(groupViewSchema, '/v1/replicas'),
    ]);
    return { nodes: nodes.items, clusters: clusters.items, replicas };
  }

  async send(cluster: ClusterPath, node: string, body: UpgradeOrder): Promise<UpgradeReport> {
    const route = routeInCluster(cluster, `/v1/upgrades/${node}`);
    const answer = await this.#transport.json('POST', route, { body, waitMs: RESTART_MS });
    return accept(upgradeReportSchema, answer);
  }

  async expectRestart(cluster: ClusterPath, child: string): Promise<void> {
    const route = routeInCluster(cluster, `/v1/restarts/${child}`);
    await this.#transport.json('PUT', route, { waitMs: RESTART_MS });
  }
}
