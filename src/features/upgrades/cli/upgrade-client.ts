/**
 * A client for the upgrade API (ADR 0035). Cluster paths are relative to the root, not to
 * `--site`.
 */
import type * as z from 'zod/mini';
import { clusterListSchema, nodeListSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { groupViewSchema, type ReplicaView } from '../../../core/model/views/replicas.ts';
import type { ChildView } from '../../../core/model/views/views.ts';
import { type UpgradeOrder, type UpgradeReport, upgradeReportSchema } from '../core/schema.ts';

/** The response may be delayed by a restarting node, which the command reports itself. */
const POLL = { isPoll: true, waitMs: 30_000 } as const;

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
      accept(schema, await this.#transport.json('GET', route, { cluster }));
    const [nodes, clusters, { replicas }] = await Promise.all([
      get(nodeListSchema, '/v1/nodes'),
      get(clusterListSchema, '/v1/clusters'),
      get(groupViewSchema, '/v1/replicas'),
    ]);
    return { nodes: nodes.items, clusters: clusters.items, replicas };
  }

  async send(cluster: ClusterPath, node: string, body: UpgradeOrder): Promise<UpgradeReport> {
    const options = { ...POLL, body, cluster };
    const answer = await this.#transport.json('POST', `/v1/upgrades/${node}`, options);
    return accept(upgradeReportSchema, answer);
  }

  async expectRestart(cluster: ClusterPath, child: string): Promise<void> {
    await this.#transport.json('PUT', `/v1/restarts/${child}`, { ...POLL, cluster });
  }
}
