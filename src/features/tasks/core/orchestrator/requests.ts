/** The requests that start and cancel runs. */

import { scopeOfRun } from '../../../../core/access/scopes.ts';
import { namespaceOfId } from '../../../../core/base/namespaces.ts';
import { sinceOfSpec } from '../../../../core/model/protocol-version.ts';
import type {
  ConvertSpec,
  RequestDefinitions,
} from '../../../../core/orchestrator/requests/definition.ts';
import type { TaskWork } from '../task-messages.ts';
import { hostUsersOfRuns } from './host-users.ts';
import { cancelRun, findQueueRefusal, submitRuns } from './task-requests.ts';

/** `id` is chosen by the client. If a run with that id exists, the request does nothing. */
export interface RunRequest {
  readonly id: string;
  /** `work` is an index into `works`. Without `work`, this is the name of a declared task. */
  readonly name: string;
  readonly work?: number | undefined;
  readonly parameters?: Readonly<Record<string, string>> | undefined;
}

export type TaskRequest =
  /** Starts either all of the runs or none. */
  | {
      readonly type: 'submitRuns';
      readonly works: readonly TaskWork[];
      readonly runs: readonly RunRequest[];
    }
  | { readonly type: 'cancelRun'; readonly id: string };

export const TASK_REQUESTS: RequestDefinitions<TaskRequest> = {
  submitRuns: {
    since: ({ works }) => Math.max(1, ...works.map(({ program }) => sinceOfSpec(program))),
    isFrequent: true,
    needs: ({ runs }) => runs.map(({ id }) => ['tasks.write', scopeOfRun(id)]),
    audit: ({ runs }) => ({
      action: 'run',
      subject: `run/${runs[0]?.id}`,
      details: { task: runs[0]?.name, runs: runs.length > 1 ? runs.length : undefined },
    }),
    hostUsers: hostUsersOfRuns,
    withSpecs: (request, convert) => ({ ...request, works: withPrograms(request.works, convert) }),
    quota: findQueueRefusal,
    createsIn: ({ runs }) => runs.map(({ id }) => namespaceOfId(id)),
    apply: submitRuns,
  },
  cancelRun: {
    since: 1,
    isFrequent: true,
    needs: ({ id }) => [['tasks.write', scopeOfRun(id)]],
    audit: ({ id }) => ({ action: 'cancel', subject: `run/${id}` }),
    quota: null,
    createsIn: null,
    apply: cancelRun,
  },
};

/** Returns copies of `works` with `convert` applied to each program. */
export function withPrograms(works: readonly TaskWork[], convert: ConvertSpec): object[] {
  return works.map((work) => ({ ...work, program: convert(work.program) }));
}
