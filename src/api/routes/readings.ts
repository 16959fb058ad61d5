/** The resource usage of nodes, clusters and services, by the minute (docs/how-to/dashboard.md). */
import { wordForUsers } from '../../core/base/site-word.ts';
import { CodedError } from '../../core/model/errors.ts';
import { READINGS_PATH, readingsViewSchema } from '../../core/model/views/readings-view.ts';
import type { Api } from '../context.ts';
import { nameParamsSchema, readParamsSchema } from '../schemas.ts';

const response = { 200: readingsViewSchema };
const OPERATIONS = [
  ['node', 'getNodeReadings'],
  ['cluster', 'getClusterReadings'],
  ['service', 'getServiceReadings'],
] as const;

export function readingRoutes(api: Api): void {
  api.get(
    READINGS_PATH,
    {
      schema: {
        operationId: 'getReadings',
        summary: 'Returns the total CPU, memory, disk and load of all nodes, per minute',
        tags: ['system'],
        response,
      },
      config: { permission: 'nodes.read' },
    },
    ({ backend }) => backend.readingsOf({ kind: 'all' }),
  );
  for (const [kind, operationId] of OPERATIONS)
    api.get(
      `${READINGS_PATH}/${kind}s/:name`,
      {
        schema: {
          operationId,
          summary: `Returns the CPU, memory, disk and load of a ${kind}, per minute`,
          tags: [`${kind}s`],
          params: kind === 'service' ? readParamsSchema : nameParamsSchema,
          response,
        },
        config: {
          permission: kind === 'service' ? 'services.read' : 'nodes.read',
          errors: ['not_found'],
        },
      },
      ({ backend, params: { name } }) => {
        const key = kind === 'service' ? backend.serviceNames.keyOf(name) : name;
        const exists =
          kind === 'service' ? backend.service(key) : backend.child(name)?.kind === kind;
        if (!exists) throw new CodedError('not_found', `${wordForUsers(kind)} ${name}`);
        return backend.readingsOf({ kind, name: key });
      },
    );
}
