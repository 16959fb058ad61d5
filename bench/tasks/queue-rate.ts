/**
 * Tasks through the queue of an orchestrator with three voters, without processes: 100 simulated
 * nodes return a result as soon as they lease a task. A task counts when its result is recorded.
 */
import { taskSpecSchema, workOf } from '../../src/features/tasks/core/task.ts';
import { CoreDriver, type CoreTimes } from '../core-driver.ts';
import { withVoters } from '../group/with-voters.ts';

const NODES = 100;
const REQUESTS = 20;
const RUNS_PER_REQUEST = 1_000;
export const QUEUED_TASKS = REQUESTS * RUNS_PER_REQUEST;

export function measureQueue(voters: number): Promise<CoreTimes> {
  return withVoters(voters, 'core-replica', async (log) => {
    const recorded = new Set<string>();
    const driver: CoreDriver = new CoreDriver(log, {
      policy: 'least-loaded',
      children: NODES,
      desired(child, { tasks }) {
        for (const id of tasks?.recorded ?? []) recorded.add(id);
        const start = tasks?.start ?? [];
        const results = start.map(({ id }) => ({ id, outcome: 'succeeded', exitCode: 0 }) as const);
        if (results.length > 0) setImmediate(() => driver.report(child, results));
      },
    });
    return driver.run(() =>
      driver.measure(
        () => submitAll(driver),
        () => recorded.size === QUEUED_TASKS,
      ),
    );
  });
}

function submitAll(driver: CoreDriver): void {
  const spec = { runtime: 'process', command: ['true'], resources: { cpu: 0.1, memory: '16Mi' } };
  const works = [workOf(taskSpecSchema.parse(spec))];
  for (let request = 0; request < REQUESTS; request += 1) {
    const ids = Array.from({ length: RUNS_PER_REQUEST }, (_, run) => `run-${request}-${run}`);
    const runs = ids.map((id) => ({ id, name: 'no-op', work: 0 }));
    driver.request(request, { type: 'submitRuns', runs, works });
  }
}
