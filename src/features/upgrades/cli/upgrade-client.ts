/**
 * A client for the upgrade API (ADR 0045). Cluster paths are relative to the root, not to
 * `--site`.
 */
import * as z from 'zod/mini';
import { applyResponseSchema, clusterListSchema, nodeListSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import {
  groupViewSchema,
  type ReplicaRole,
  type ReplicaView,
} from '../../../core/model/views/replicas.ts';
import type { ChildView } from '../../../core/model/views/views.ts';
import { type UpgradeOrder, type UpgradeReport, upgradeReportSchema } from '../core/schema.ts';

/** The response may be delayed by a restarting node, which the command reports itself. */
const POLL = { isPoll: true, waitMs: 30_000 } as const;

/**
 * Former voters are recorded as the labels of an unbound role. Release 0.1.0 has no other place
 * that is as well protected, and a forged record would give a learner the CA key.
 */
const FORMER_VOTERS = 'voters-before-upgrade';
const FORMER_VOTERS_PATH = `/v1/roles/${FORMER_VOTERS}`;
const labelledSchema = z.object({ labels: labelsSchema });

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
    const [nodes, clusters, replicas] = await Promise.all([
      this.#get(cluster, nodeListSchema, '/v1/nodes'),
      this.#get(cluster, clusterListSchema, '/v1/clusters'),
      this.replicas(cluster),
    ]);
    return { nodes: nodes.items, clusters: clusters.items, replicas };
  }

  async replicas(cluster: ClusterPath): Promise<readonly ReplicaView[]> {
    return (await this.#get(cluster, groupViewSchema, '/v1/replicas')).replicas;
  }

  async setRole(cluster: ClusterPath, name: string, role: ReplicaRole): Promise<void> {
    const path = `/v1/replicas/${encodeURIComponent(name)}/role`;
    await this.#transport.json('POST', path, { body: { role }, cluster });
  }

  /** The ids of the replicas that an upgrade has demoted, or was about to. */
  async readFormerVoters(cluster: ClusterPath): Promise<string[]> {
    try {
      return Object.keys((await this.#get(cluster, labelledSchema, FORMER_VOTERS_PATH)).labels);
    } catch (error) {
      // A user who may not read the record cannot have written it, or take the backup before it.
      if (error instanceof CodedError && ['not_found', 'forbidden'].includes(error.code)) return [];
      throw error;
    }
  }

  async writeFormerVoters(cluster: ClusterPath, ids: readonly string[]): Promise<void> {
    const labels = Object.fromEntries(ids.map((id) => [id, 'voter']));
    const metadata = { name: FORMER_VOTERS, labels };
    const spec = { permissions: ['nodes.read'] };
    const body = { resources: [{ apiVersion: API_VERSION, kind: 'Role', metadata, spec }] };
    const response = await this.#transport.json('POST', '/v1/apply', { body, cluster });
    const error = accept(applyResponseSchema, response).items[0]?.error;
    if (error) throw new CodedError('conflict', `cannot record its voters: ${error.message}`);
  }

  async deleteFormerVoters(cluster: ClusterPath): Promise<void> {
    await this.#transport.json('DELETE', FORMER_VOTERS_PATH, { cluster });
  }

  async send(cluster: ClusterPath, node: string, body: UpgradeOrder): Promise<UpgradeReport> {
    const options = { ...POLL, body, cluster };
    const answer = await this.#transport.json('POST', `/v1/upgrades/${node}`, options);
    return accept(upgradeReportSchema, answer);
  }

  async expectRestart(cluster: ClusterPath, child: string): Promise<void> {
    await this.#transport.json('PUT', `/v1/restarts/${child}`, { ...POLL, cluster });
  }

  async #get<S extends z.core.$ZodType>(cluster: ClusterPath, schema: S, route: string) {
    return accept(schema, await this.#transport.json('GET', route, { cluster }));
  }
}
