/** Tasks on a replica: the views of runs, their logs and output files, and cron schedules. */

import { nextStart } from '../../../adapters/cron/next-start.ts';
import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import { scopeOfRun } from '../../../core/access/scopes.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import type { OutputSource } from '../../../drivers/orchestrator/instance-outputs.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { createTaskApi } from '../api/index.ts';
import { waitingRunView } from '../core/orchestrator/task-places.ts';
import { outputOn, runViews, taskToRead } from '../core/run-views.ts';
import type { DeclaredTask } from '../core/task.ts';
import { TaskQueue } from '../core/task-queue.ts';
import { OutputFetcher } from './output-fetcher.ts';
import { RunEnds } from './run-ends.ts';

export const tasksOnReplica: ReplicaFeature = {
  coreInit: () => ({ nextStart }),
  create({ clock, core, driver, features, logger }) {
    const artifacts = features.get(artifactsOnReplica).service;
    const outputs = new OutputFetcher({ artifacts, clock, core, logger, offers: artifacts.offers });
    const ends = new RunEnds(driver);
    const queue = () => core.state.part(TaskQueue);
    return {
      api: createTaskApi({
        runs: (selection) => runViews(queue(), selection),
        run(id) {
          const run = queue().runs.get(id);
          return run ? waitingRunView(core.viewContext(clock.nowMs()), run) : null;
        },
        runEnds: (id, signal) => ends.wait(id, signal),
      }),
      effects: {
        carryOut(effect, respond) {
          if (effect.type !== 'fetchOutputs') return;
          const { child } = effect;
          void outputs.fetch(child, effect.report, (report) =>
            respond({ type: 'outputsFetched', child, report }),
          );
        },
        close: () => outputs.stop(),
      },
      refuseRequest: (request) => refuseSchedule(request, clock.nowMs()),
      findOutputs: (id, node) => findAttempts(queue(), id, node),
    };
  },
};

function refuseSchedule(request: ClientRequest, nowMs: number): RequestRefusal | null {
  if (request.type !== 'applyResource' || request.kind !== 'Task') return null;
  const { schedule } = request.spec as DeclaredTask; // parsed with the schema of its kind
  const problem = schedule && scheduleProblem(schedule, nowMs);
  return problem ? { code: 'invalid_manifest', what: '', details: [problem] } : null;
}

function findAttempts(queue: TaskQueue, id: string, node: string | undefined): OutputSource[] {
  // Attempt ids always contain a dot. Ids of instances in a cluster do too, but the lookup below
  // finds no task for them.
  if (!id.includes('.')) return [];
  // A cluster deletes a run once its parent has recorded the result, so use the node from that
  // result if the caller passes it.
  const tasks = node === undefined ? taskToRead(queue, id) : [outputOn(node, id)];
  return tasks.map(({ attempt, ...place }) => {
    return { ...place, id: attempt, scope: scopeOfRun(attempt.replace(/\.\d+\.\d+$/, '')) };
  });
}
