/** The routes of the export: the state of the buffers for users, and the batches of sites. */
import type { FastifyRequest } from 'fastify';
import { listsBelow } from '../../../api/child-clusters.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { nodesQuerySchema } from '../../../api/schemas.ts';
import type { ChildPeer } from '../../../core/model/messages/membership.ts';
import {
  BATCH_PATH,
  type BatchDelivery,
  type BufferView,
  batchSchema,
  bufferListSchema,
  deliverySchema,
  type TelemetryBatch,
} from '../core/schema.ts';

const tags = ['telemetry'];

export interface ExportAccess {
  readonly buffers: () => Promise<readonly BufferView[]>;
  /** Throws `not_a_member` unless the certificate belongs to a current cluster. */
  readonly checkCluster: (peer: ChildPeer) => void;
  readonly relay: (child: string, batch: TelemetryBatch) => Promise<BatchDelivery>;
}

export function exportRoutes(api: Api, context: RouteContext, exports: ExportAccess): void {
  api.get(
    '/v1/export-buffers',
    {
      schema: {
        operationId: 'listExportBuffers',
        summary: 'Lists how many records wait for the collector, and how many were dropped',
        tags,
        querystring: nodesQuerySchema,
        response: { 200: bufferListSchema },
      },
      config: { permission: 'system.read' },
    },
    async ({ backend, query }, reply) => {
      const items = [...(await exports.buffers())];
      if (!query.recursive) return { items, unanswered: [] };
      const { withinMs = context.limits.childResponseMs } = query;
      const { signal } = callSignal(reply, context.clock);
      const request = { path: '/v1/export-buffers', schema: bufferListSchema, withinMs, signal };
      const { lists, unanswered } = await listsBelow({ ...context, backend }, request);
      for (const { cluster, list } of lists)
        for (const one of list.items)
          items.push({ ...one, site: one.site === '' ? cluster : `${cluster}/${one.site}` });
      return { items, unanswered };
    },
  );

  const { admission } = context;
  if (!admission) return;
  const clusterOf = (request: FastifyRequest) => {
    const peer = authenticatedPeer(request, admission);
    exports.checkCluster(peer);
    return peer.name;
  };
  api.post(
    BATCH_PATH,
    {
      onRequest: async (request) => void clusterOf(request),
      schema: {
        operationId: 'relayTelemetry',
        summary: 'Passes records of the calling site on to the collector',
        tags,
        body: batchSchema,
        response: { 200: deliverySchema },
      },
      config: {
        access: 'certificate',
        checksSenderFirst: true,
        errors: ['certificate_refused', 'not_a_member'],
      },
    },
    (request) => exports.relay(clusterOf(request), request.body),
  );
}
