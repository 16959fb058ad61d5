/** The routes for free nodes, topologies and their operations. */
import {
  type ApplyOutcome,
  list,
  outcomeSchema,
  type PoolResponse,
  poolResponseSchema,
} from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { type OperationView, operationViewSchema } from '../core/operation.ts';

export interface PoolRequest {
  readonly selector?: string;
  /** The position to search near, as `LATITUDE,LONGITUDE`. */
  readonly near?: string;
  /** Include the pools of all clusters below. */
  readonly all?: boolean;
  readonly exact?: boolean;
  readonly limit?: number;
}

export class MicroCloudClient {
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.#transport = transport;
  }

  /** The free nodes that match. */
  async pool({ all, exact, limit, near, selector }: PoolRequest): Promise<PoolResponse> {
    const query = new URLSearchParams({
      ...(selector === undefined ? {} : { selector }),
      ...(near === undefined ? {} : { near }),
      ...(exact ? { exact: 'true' } : {}),
      ...(limit === undefined ? {} : { limit: String(limit) }),
      ...(all ? { recursive: 'true' } : {}),
    });
    return accept(poolResponseSchema, await this.#transport.json('GET', `/v1/pool?${query}`));
  }

  /**
   * `promote` and `revert` act on the topology's canaries. `orphan` deletes the topology but keeps
   * its clusters.
   */
  async decide(topology: string, decision: 'promote' | 'revert' | 'orphan'): Promise<ApplyOutcome> {
    const path = `${pathOf(topology)}/${decision}`;
    return accept(outcomeSchema, await this.#transport.json('POST', path));
  }

  async dissolve(
    topology: string,
    body: { readonly force: boolean; readonly stop: boolean },
  ): Promise<ApplyOutcome> {
    const path = `${pathOf(topology)}/dissolve`;
    return accept(outcomeSchema, await this.#transport.json('POST', path, { body }));
  }

  async operations(): Promise<readonly OperationView[]> {
    const response = await this.#transport.json('GET', '/v1/operations');
    return accept(list(operationViewSchema), response).items;
  }

  async operation(id: string): Promise<OperationView> {
    const path = `/v1/operations/${encodeURIComponent(id)}`;
    return accept(operationViewSchema, await this.#transport.json('GET', path));
  }
}

function pathOf(topology: string): string {
  return `/v1/topologies/${encodeURIComponent(topology)}`;
}
