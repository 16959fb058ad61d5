/** Shows and steers the rollouts of the applications and services that were declared here. */
import type { FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { type Api, type RouteContext, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { sendList } from '../../../api/lists.ts';
import { outcomeSchema, readParamsSchema } from '../../../api/schemas.ts';
import type { Permission } from '../../../core/access/permissions.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  findCertainVersion,
  type RolloutView,
  rolloutListSchema,
  rolloutViewSchema,
} from '../../../core/model/rollouts/view-schema.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';
import type { RolloutRecord, RolloutTarget } from '../core/records.ts';
import type { RolloutAction } from '../core/requests.ts';
import { ROLLOUT_ACTIONS } from '../core/requests.ts';

export interface RolloutApiComponents {
  readonly list: () => readonly RolloutRecord[];
  readonly find: (name: string, kind?: RolloutTarget['kind']) => RolloutRecord | undefined;
  readonly view: (rollout: RolloutRecord) => RolloutView;
}

const SUMMARIES: Readonly<Record<RolloutAction, string>> = {
  pause: 'Holds the version at all sites that have not activated it',
  resume: 'Continues a paused or halted rollout, and accepts the known failures',
  promote: 'Approves the next wave, ends the wait of the current one, or promotes a canary',
  skip: 'Ends the current wave, even if some of its sites are still waiting',
  abort: 'Returns all sites to the last version that worked',
  expedite: 'Lets the released sites activate this version outside their maintenance windows',
};

const tags = ['services'];
/** `kind` chooses between an application and a service with the same name. */
const querystring = z.strictObject({ kind: z.optional(rolloutViewSchema.shape.kind) });
const named = { tags, params: readParamsSchema, querystring };
const write = { ...named, response: { 200: outcomeSchema } };

interface NamedRequest extends Pick<FastifyRequest, 'backend'> {
  readonly params: { readonly name: string };
  readonly query: z.output<typeof querystring>;
}

export function createRolloutApi(components: RolloutApiComponents): ApiFeature {
  return {
    addRoutes(api, context) {
      readRoutes(api, context, components);
      actionRoutes(api, components);
      pinRoutes(api, components);
    },
  };
}

function requireRollout(
  { find }: RolloutApiComponents,
  { backend, params: { name }, query }: NamedRequest,
  permission: Permission = 'services.write',
): RolloutRecord {
  backend.require(permission, scopeOfName(name));
  const rollout = find(name, query.kind);
  if (!rollout) throw new CodedError('not_found', `rollout of ${name}`);
  return rollout;
}

/** Each view visits all sites, so it is built only when the response has reached it. */
function* viewsOf({ find, view }: RolloutApiComponents, targets: readonly RolloutTarget[]) {
  for (const { kind, name } of targets) {
    const current = find(name, kind);
    if (current) yield view(current);
  }
}

function readRoutes(api: Api, context: RouteContext, components: RolloutApiComponents): void {
  const { list, view } = components;
  api.get(
    '/v1/rollouts',
    {
      schema: {
        operationId: 'listRollouts',
        summary: 'Lists the latest rollout of each application and single service',
        tags,
        response: { 200: rolloutListSchema },
      },
      config: { permission: 'services.read' },
    },
    ({ backend }, reply) => {
      const readable = backend.filter('services.read', list(), ({ name }) => scopeOfName(name));
      return sendList(context, reply, viewsOf(components, readable), {});
    },
  );
  api.get(
    '/v1/rollouts/:name',
    {
      schema: {
        ...named,
        operationId: 'getRollout',
        summary: 'Shows the waves and sites of the rollout of an application or a service',
        response: { 200: rolloutViewSchema },
      },
      config: { permission: 'services.read', errors: ['not_found'] },
    },
    (request) => view(requireRollout(components, request, 'services.read')),
  );
}

function actionRoutes(api: Api, components: RolloutApiComponents): void {
  for (const action of ROLLOUT_ACTIONS)
    api.post(
      `/v1/rollouts/:name/${action}`,
      {
        schema: { ...write, operationId: `${action}Rollout`, summary: SUMMARIES[action] },
        config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
      },
      (request) => {
        const { kind, name } = requireRollout(components, request);
        return submit(request, { type: 'steerRollout', kind, name, action });
      },
    );
}

function pinRoutes(api: Api, components: RolloutApiComponents): void {
  api.post(
    '/v1/rollouts/:name/pin',
    {
      schema: {
        ...write,
        operationId: 'pinSite',
        summary: 'Keeps a site on a version, by default the one that it runs',
        body: z.strictObject({
          site: sitePathSchema,
          version: z.optional(z.int().check(z.minimum(1))),
        }),
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict', 'limit_reached'] },
    },
    (request) => {
      const rollout = requireRollout(components, request);
      const [{ kind, name }, { site }] = [rollout, request.body];
      const version = request.body.version ?? findCertainVersion(components.view(rollout), site);
      if (!version)
        throw new CodedError(
          'conflict',
          `${site} is unknown, offline or runs no known version of ${name}; name one with --version`,
        );
      return submit(request, { type: 'pinSite', kind, name, site, version });
    },
  );
  api.post(
    '/v1/rollouts/:name/unpin',
    {
      schema: {
        ...write,
        operationId: 'unpinSite',
        summary: 'Lets a pinned site follow the rollout again',
        body: z.strictObject({ site: sitePathSchema }),
      },
      config: { permission: 'services.write', errors: ['not_found'] },
    },
    (request) => {
      const { kind, name } = requireRollout(components, request);
      return submit(request, { type: 'unpinSite', kind, name, site: request.body.site });
    },
  );
}
