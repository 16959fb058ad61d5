/** Lets Prometheus find the instances of services, and read their metrics over the tree. */

import { checkPermission } from '../../../api/access/needs.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { instanceParamsSchema, prometheusTargetsSchema } from '../../../api/schemas.ts';
import { sendStream } from '../../../api/streams.ts';
import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { METRICS_PORT } from '../../../core/model/messages/connections.ts';

const tags = ['system'];

export function prometheusRoutes(api: Api, context: RouteContext): void {
  const { clock, limits, readInstanceMetrics } = context;
  api.get(
    '/v1/prometheus-targets',
    {
      schema: {
        operationId: 'listPrometheusTargets',
        summary: `Lists the instances with a port \`${METRICS_PORT}\`, for \`http_sd_configs\` of Prometheus`,
        description:
          'Prometheus scrapes them through this API, which also works for nodes behind NAT.',
        tags,
        response: { 200: prometheusTargetsSchema },
      },
      config: { permission: 'services.read' },
    },
    (request) =>
      request.backend
        .instances()
        .filter(({ endpoints }) => endpoints.some(({ name }) => name === METRICS_PORT))
        .map(({ id, node, service }) => ({
          targets: [request.host],
          labels: {
            __scheme__: 'https',
            __metrics_path__: `/v1/instances/${id}/metrics`,
            instance: id,
            service,
            node,
          },
        })),
  );

  api.get(
    '/v1/instances/:id/metrics',
    {
      schema: {
        operationId: 'getInstanceMetrics',
        summary: `Returns an instance's response from \`/metrics\` on its port \`${METRICS_PORT}\``,
        tags,
        params: instanceParamsSchema,
        produces: ['text/plain'],
      },
      config: { permission: 'logs.read', errors: ['not_found', 'unavailable', 'unreachable'] },
    },
    async (request, reply) => {
      checkPermission(request.principal, 'logs.read', scopeOfInstance(request.params.id));
      if (!readInstanceMetrics)
        throw new CodedError(
          'unavailable',
          'this server cannot connect to instances to read their metrics',
        );
      const { signal } = callSignal(reply, clock, limits.childResponseMs);
      const answer = await readInstanceMetrics(request.params.id, signal);
      const type = answer.headers['content-type'] ?? 'text/plain';
      await sendStream(reply, answer.statusCode ?? 502, { 'content-type': type }, answer, signal);
    },
  );
}
