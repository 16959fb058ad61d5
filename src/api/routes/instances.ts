/** Instances and their output. */
import * as z from 'zod/mini';
import { boundedString } from '../../core/base/length-checks.ts';
import { namespaceOfId } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import { namespaceNameSchema } from '../../core/model/names.ts';
import { nameSchema } from '../../core/model/spec/service.ts';
import { instanceViewSchema } from '../../core/model/views/views.ts';
import { compilePattern } from '../../formats/line-pattern.ts';
import { narrow, viewsOf } from '../access/listings.ts';
import { splitBelow } from '../child-clusters.ts';
import { type Api, type RouteContext, submit } from '../context.ts';
import { invalid } from '../errors.ts';
import { PAGES_DESCRIPTION, pageFields, pageOf, sendList } from '../lists.ts';
import {
  flag,
  instanceListSchema,
  instanceParamsSchema,
  integerText,
  migrateBodySchema,
  outcomeSchema,
  readNameSchema,
} from '../schemas.ts';
import { sendStream } from '../streams.ts';

const tags = ['instances'];

const instancesQuerySchema = z.strictObject({
  service: z.optional(readNameSchema),
  namespace: z.optional(namespaceNameSchema),
  ...pageFields,
});

const logsQuerySchema = z.strictObject({
  follow: z.optional(flag),
  tail: z.optional(integerText(1_000_000)),
  sinceMs: z.optional(integerText(10 ** 13)),
  timestamps: z.optional(flag),
  previous: z.optional(flag),
  grep: z.optional(z.string()),
  ignoreCase: z.optional(flag),
  /** For a finished task, the path to its node. */
  node: z.optional(boundedString(1024)),
});

export function instanceRoutes(api: Api, context: RouteContext): void {
  viewRoutes(api, context);
  migrateRoute(api);
  logsRoute(api, context);
}

function viewRoutes(api: Api, context: RouteContext): void {
  api.get(
    '/v1/instances',
    {
      schema: {
        operationId: 'listInstances',
        summary: 'Lists all instances, or the instances of one service',
        description: PAGES_DESCRIPTION,
        tags,
        querystring: instancesQuerySchema,
        response: { 200: instanceListSchema },
      },
      config: { permission: 'services.read' },
    },
    ({ backend, query }, reply) => {
      const { namespace } = query;
      const service = query.service && backend.serviceNames.keyOf(query.service);
      const isWanted = (id: string) => namespace === undefined || namespaceOfId(id) === namespace;
      const page = pageOf(narrow(backend.listings.instances(service), isWanted), query);
      return sendList(context, reply, viewsOf(page), { next: page.next });
    },
  );

  api.get(
    '/v1/instances/:id',
    {
      schema: {
        operationId: 'getInstance',
        summary: 'Returns an instance',
        tags,
        params: instanceParamsSchema,
        response: { 200: instanceViewSchema },
      },
      config: { permission: 'services.read', errors: ['not_found'] },
    },
    ({ backend, params: { id } }) => {
      const instance = backend.instance(id);
      if (instance === null) throw new CodedError('not_found', `instance ${id}`);
      return instance;
    },
  );
}

function migrateRoute(api: Api): void {
  api.post(
    '/v1/instances/:id/migrate',
    {
      schema: {
        operationId: 'migrateInstance',
        summary: 'Moves an instance: a new one starts, then the old one stops (MIGRATE in edgeIO)',
        description:
          'Without a cluster or a node, it moves to any other node. With live=true, a virtual machine keeps its memory and its disk; the field `migration` of the instance shows the progress. An instance with data moves together with its application and volumes; listVolumeMoves shows the progress.',
        tags,
        params: instanceParamsSchema,
        body: migrateBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict', 'impossible'] },
    },
    (request) => {
      const { id } = request.params;
      const { live, ...target } = request.body;
      return submit(request, {
        type: 'migrateInstance',
        instance: id,
        ...migrationTarget(target),
        ...(live && { live }),
      });
    },
  );
}

function logsRoute(api: Api, context: RouteContext): void {
  api.get(
    '/v1/instances/:id/logs',
    {
      schema: {
        operationId: 'getInstanceLogs',
        summary: 'Returns the output of an instance as text',
        description:
          'With follow=true, streams new output until the instance exits or the client disconnects. tail: the number of most recent lines to start with. sinceMs: only lines since this time, in milliseconds since the Unix epoch. timestamps=true: prefixes each line with its time. previous=true: only the output of earlier runs. grep, ignoreCase: only the lines that match, as for searchLogs. A node keeps the last output of a removed instance for a day. For a finished task, id is the ID of an attempt and node is the path to its node.',
        tags,
        params: instanceParamsSchema,
        querystring: logsQuerySchema,
        produces: ['text/plain'],
      },
      config: {
        permission: 'logs.read',
        errors: ['not_found', 'conflict', 'unreachable'],
      },
    },
    async (request, reply) => {
      const { follow = false, node, tail, ...selection } = request.query;
      if (follow && selection.previous) throw invalid('previous', 'cannot be combined with follow');
      const signal = context.streams.enter(reply);
      if (selection.grep !== undefined) await compilePattern(selection.grep, selection.ignoreCase);
      const query = { ...selection, follow, tailLines: tail, signal };
      const logs = await request.backend.instanceLogs(request.params.id, query, node);
      await sendStream(reply, 200, { 'content-type': 'text/plain; charset=utf-8' }, logs, signal);
    },
  );
}

/** Returns the cluster and node to migrate to. A node path such as `garching/n2` specifies both. */
function migrationTarget(body: { cluster?: string | undefined; node?: string | undefined }) {
  const below = body.node === undefined ? null : splitBelow(body.node);
  const name = below?.rest ?? body.node;
  // The site would drop every message with such an assignment, and with it all other changes.
  if (name !== undefined && !nameSchema.safeParse(name).success)
    throw invalid('node', 'expected NODE or SITE/NODE; below a region, migrate with --site');
  if (below === null) return body;
  if (body.cluster !== undefined && body.cluster !== below.child)
    throw invalid('node', `${body.node} is not at the site ${body.cluster}`);
  return { cluster: below.child, node: below.rest };
}
