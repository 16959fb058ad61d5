/** Routes that report on the orchestrator itself. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { statusViewSchema } from '../../core/model/views/views.ts';
import type { Api } from '../context.ts';
import { healthSchema } from '../schemas.ts';

const tags = ['system'];

export function systemRoutes(api: Api, openApiDocument: () => unknown): void {
  api.get(
    '/v1/health',
    {
      schema: {
        operationId: 'health',
        summary: 'Checks whether the server is responding',
        tags,
        response: { 200: healthSchema },
      },
      config: { access: 'unauthenticated' },
    },
    () => ({ status: 'ok' as const }),
  );

  api.get(
    '/v1/status',
    {
      schema: {
        operationId: 'status',
        summary: 'Returns the status of the orchestrator',
        tags,
        response: { 200: statusViewSchema },
      },
      config: { permission: 'any' },
    },
    ({ backend }) => backend.status(),
  );

  const summary = 'Returns metrics in the Prometheus text format';
  const sendMetrics = async ({ backend }: FastifyRequest, reply: FastifyReply) =>
    reply.type('text/plain; version=0.0.4; charset=utf-8').send(await backend.metrics());
  const schema = { operationId: 'metrics', summary, tags, produces: ['text/plain'] };
  const config = { permission: 'system.read' } as const;
  api.get('/metrics', { schema, config }, sendMetrics);
  // Also serve the metrics under /v1, because a parent forwards only paths below it.
  api.get('/v1/metrics', { schema: { hide: true }, config }, sendMetrics);

  api.get(
    '/openapi.json',
    { schema: { hide: true }, config: { permission: 'any' } },
    openApiDocument,
  );
}
