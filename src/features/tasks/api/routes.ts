/** The API routes for task runs. */

import type * as z from 'zod/mini';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { type Api, callSignal, type RouteContext, submit } from '../../../api/context.ts';
import { invalid } from '../../../api/errors.ts';
import { list, outcomeSchema } from '../../../api/schemas.ts';
import type { Principal } from '../../../core/access/principal.ts';
import { fullName, namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import { resolveSpec } from '../../../core/kinds/resolve-names.ts';
import { withSender } from '../../../core/kinds/service/complete-programs.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest, RequestOutcome } from '../../../core/model/requests.ts';
import { runViewSchema } from '../core/run-view.ts';
import { type TaskSpec, workOf } from '../core/task.ts';
import type { TaskWork } from '../core/task-messages.ts';
import type { RunReader } from './readable-runs.ts';
import {
  readRunParamsSchema,
  runParamsSchema,
  runQuerySchema,
  runSchema,
  runsQuerySchema,
  submitRunsBodySchema,
} from './schemas.ts';

const tags = ['tasks'];
const PAGE = 1_000;

type RunsOfUser = (user: UserBackend) => RunReader;

export function runRoutes(api: Api, context: RouteContext, runsOf: RunsOfUser): void {
  readRoutes(api, context, runsOf);
  writeRoutes(api);
}

function readRoutes(api: Api, { clock }: RouteContext, runsOf: RunsOfUser): void {
  api.get(
    '/v1/runs',
    {
      schema: {
        operationId: 'listRuns',
        summary: 'Lists runs of tasks in alphabetical order',
        description: `At most ${PAGE}. The next page begins after the last id: \`?after=ID\`. With newest=true, the newest runs come first. task: only the runs of this task.`,
        tags,
        querystring: runsQuerySchema,
        response: { 200: list(runViewSchema) },
      },
      config: { permission: 'tasks.read' },
    },
    ({ backend, query }) => ({
      items: [...runsOf(backend).runs({ ...query, limit: query.limit ?? PAGE })],
    }),
  );

  api.get(
    '/v1/runs/:name',
    {
      schema: {
        operationId: 'getRun',
        summary: 'Returns a run of a task',
        description:
          'With waitMs, the response is sent when the run finishes or this time has passed.',
        tags,
        params: readRunParamsSchema,
        querystring: runQuerySchema,
        response: { 200: runViewSchema },
      },
      config: { permission: 'tasks.read', errors: ['not_found'] },
    },
    async ({ backend, params: { name }, query: { waitMs } }, reply) => {
      if (waitMs !== undefined) {
        const { settle, signal } = callSignal(reply, clock, waitMs);
        await runsOf(backend).runEnds(name, signal);
        settle();
      }
      const run = runsOf(backend).run(name);
      if (run === null) throw new CodedError('not_found', `run ${name}`);
      return run;
    },
  );
}

function writeRoutes(api: Api): void {
  api.post(
    '/v1/runs',
    {
      schema: {
        operationId: 'submitRuns',
        summary: 'Submits task runs atomically',
        description:
          'The client chooses the ids. A run that already exists is not submitted again.',
        tags,
        body: submitRunsBodySchema,
        response: { 200: outcomeSchema },
      },
      config: {
        permission: 'tasks.write',
        isFrequent: true,
        errors: ['not_found', 'conflict', 'limit_reached'],
      },
    },
    (request): Promise<RequestOutcome> =>
      submit(request, submissionOf(request.body.runs, request.backend.principal)),
  );

  api.post(
    '/v1/runs/:name/cancel',
    {
      schema: {
        operationId: 'cancelRun',
        summary: 'Cancels a run and stops its processes',
        tags,
        params: runParamsSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'tasks.write', errors: ['not_found'] },
    },
    (request): Promise<RequestOutcome> =>
      submit(request, { type: 'cancelRun', id: request.params.name }),
  );
}

/**
 * Builds the request that submits the runs. Identical specs are sent and stored only once, because
 * thousands of runs can share one.
 */
function submissionOf(
  runs: z.output<typeof submitRunsBodySchema>['runs'],
  sender: Principal,
): Extract<ClientRequest, { type: 'submitRuns' }> {
  const places = new Map<string, number>();
  const works: TaskWork[] = [];
  const placeOf = (spec: TaskSpec): number => {
    const text = JSON.stringify(spec);
    const place = places.get(text) ?? works.push(workOf(spec)) - 1;
    places.set(text, place);
    return place;
  };
  return {
    type: 'submitRuns',
    runs: runs.map(resolveRun).map(({ spec, ...run }) => ({
      ...run,
      work: spec && placeOf(withSender(spec, sender, run.name)),
    })),
    works,
  };
}

type WrittenRun = z.output<typeof submitRunsBodySchema>['runs'][number];

/** Resolves the names in a run relative to the namespace of the run's id. */
function resolveRun(run: WrittenRun, at: number): WrittenRun {
  const namespace = namespaceOfId(run.id);
  const name = fullName(run.name, namespace);
  if (namespaceOf(name) !== namespace)
    throw invalid(
      `runs[${at}].name`,
      `must be in ${namespace}, the same namespace as the run's id`,
    );
  const resolved = resolveSpec({ kind: 'Task', schema: runSchema }, { ...run, name }, namespace);
  if (resolved.ok) return resolved.value;
  const details = resolved.error.map(({ field, message }) => ({
    field: `runs[${at}].${field}`,
    message,
  }));
  throw new CodedError('invalid_request', '', details);
}
