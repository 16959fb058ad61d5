/** Searches the output of services, wherever below this orchestrator they run or ran. */
import * as z from 'zod/mini';
import { scopeOfInstance, scopeOfName } from '../../core/access/scopes.ts';
import { ID_PATTERN, serviceOfId } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { fullName, shortId } from '../../core/base/namespaces.ts';
import { parentKey, splitServiceKey } from '../../core/base/parent-key.ts';
import { CodedError } from '../../core/model/errors.ts';
import { logResultSchema, SEARCH_LOGS, SEARCHED_RUNS } from '../../core/model/views/log-search.ts';
import { compilePattern } from '../../formats/line-pattern.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import type { ApplicationView } from '../../services/applications/core/view-schema.ts';
import type { UserBackend } from '../access/user-backend.ts';
import type { Api, RouteContext } from '../context.ts';
import { invalid } from '../errors.ts';
import { flag, integerText, readNameSchema } from '../schemas.ts';

const querySchema = z.strictObject({
  service: z.optional(z.string()),
  application: z.optional(readNameSchema),
  instance: z.optional(z.string().check(z.regex(ID_PATTERN, 'expected the id of an instance'))),
  runs: z.optional(z.enum(SEARCHED_RUNS)),
  grep: z.optional(z.string()),
  ignoreCase: z.optional(flag),
  sinceMs: z.optional(integerText(10 ** 13)),
  untilMs: z.optional(integerText(10 ** 13)),
  tail: z.optional(integerText(1_000_000)),
  limit: z.optional(integerText(limits.logSearchLines, 1)),
  withinMs: z.optional(integerText(limits.logSearchMaxMs, 1)),
});
type SearchQuery = z.output<typeof querySchema>;

export function logSearchRoute(api: Api, context: RouteContext): void {
  api.get(
    SEARCH_LOGS.path,
    {
      schema: {
        operationId: 'searchLogs',
        summary: 'Searches the output of services, an application or an instance at all sites',
        description:
          'Name an application, an instance, or services separated by commas. grep: a regular expression in the syntax of RE2. sinceMs, untilMs: milliseconds since the Unix epoch, inclusive. runs: all includes ended instances, and is the default with grep, sinceMs or untilMs; previous selects the output from before the last restart or update. tail: the number of matching lines of each instance. limit: the number of lines in all, of which the newest are returned. withinMs: how long to wait for sites and nodes. The result is complete only if unanswered and gaps are empty and isTruncated is false.',
        tags: ['instances'],
        querystring: querySchema,
        response: { 200: logResultSchema },
      },
      config: { permission: 'logs.read', errors: ['not_found'] },
    },
    async ({ backend, query }, reply) => {
      const { grep, ignoreCase, instance, sinceMs, tail, untilMs } = query;
      const { limit = limits.logSearchLines, withinMs = limits.logSearchMs } = query;
      if ((sinceMs ?? 0) > (untilMs ?? Number.POSITIVE_INFINITY))
        throw invalid('untilMs', 'is before sinceMs');
      const runs = query.runs ?? ((grep ?? sinceMs ?? untilMs) === undefined ? 'current' : 'all');
      const service = [...new Set(findKeys(backend, { ...query, runs }))].join();
      const signal = context.streams.enter(reply);
      if (grep !== undefined) await compilePattern(grep, ignoreCase);
      const filter = { grep, ignoreCase, sinceMs, untilMs, tail };
      const search = { service, instance, runs, ...filter, limit, withinMs };
      const result = await backend.searchLogs(search, { clock: context.clock, signal });
      // The children that were not asked yet are missing from the result, without being named.
      if (signal.aborted) throw new CodedError('unavailable', 'the search was interrupted');
      return result;
    },
  );
}

/** The keys of the services that the query names. */
function findKeys(backend: UserBackend, query: SearchQuery): string[] {
  const { application, instance, runs, service } = query;
  if (application !== undefined && service === undefined) return findMembers(backend, application);
  if (application === undefined && service !== undefined)
    return service.split(',').map((name) => findService(backend, name, runs !== 'current'));
  if (application !== undefined || instance === undefined)
    throw invalid('service', 'expected either service, application or instance');
  const { level, namespace } = scopeOfInstance(instance);
  const name = fullName(serviceOfId(shortId(instance)), namespace);
  return [level === 0 ? findService(backend, name, true) : parentKey(name, level)];
}

/** Includes the services that only earlier releases had. */
function findMembers(backend: UserBackend, name: string): string[] {
  const { serviceNames } = backend;
  const view = backend.resource(applicationKind, serviceNames.applications.keyOf(name));
  if (view === null) throw new CodedError('not_found', `application ${name}`);
  const { services, versions } = view as ApplicationView; // the kind has this view
  const keys = [
    ...services.map((one) => serviceNames.keyOf(one.name)),
    ...versions.flatMap(({ generations }) => Object.keys(generations)),
  ];
  if (keys.length === 0) throw new CodedError('not_found', `application ${name} has no services`);
  return keys;
}

/** A parent's key is never refused, so that `not_found` tells the parent of an older version. */
function findService(backend: UserBackend, name: string, mayBeDeleted: boolean): string {
  if (!readNameSchema.safeParse(name).success)
    throw invalid('service', 'expected names of services, separated by commas');
  const key = backend.serviceNames.keyOf(name);
  backend.require('logs.read', scopeOfName(key));
  if (splitServiceKey(key).level > 0 || backend.service(key) !== null) return key;
  const placed = (mayBeDeleted ? backend.decisions(limits.decisionRecords) : []).findLast(
    ({ service }) => splitServiceKey(service).name === name,
  );
  if (placed === undefined) throw new CodedError('not_found', `service ${name}`);
  return placed.service;
}
