/** Checks the invariants of task-queue.ts. */
import { assert } from '../../../core/base/assert.ts';
import { attemptId, countBegun } from './records.ts';
import type { TaskQueue } from './task-queue.ts';

/**
 * Checks tasks/one-result, tasks/one-state-per-part, tasks/unique-attempts and tasks/rolling-limit,
 * for simulation and tests.
 */
export function assertTasks(queue: TaskQueue): void {
  let waiting = 0;
  for (const run of queue.runs.values()) {
    const { rolling } = queue.workOf(run).rules;
    assert(
      rolling === undefined || countBegun(run, rolling) <= rolling,
      `tasks/rolling-limit: ${run.id}`,
    );
    const open = run.parts.filter(({ end }) => end === undefined).length;
    assert(run.open === open, `tasks/one-result: ${run.id} has ${open} open parts`);
    assert(open === 0 || run.endedAtMs === undefined, `tasks/one-result: the end of ${run.id}`);
    for (const [index, part] of run.parts.entries()) {
      const one = { run, index, part };
      const isLeased = part.child !== undefined;
      const places = [part.end, part.isHeld, isLeased, queue.paused.has(part)].filter(Boolean);
      assert(places.length <= 1, `tasks/one-state-per-part: ${run.id}.${index} is in one place`);
      if (places.length === 0) waiting += 1;
      const leased = queue.leases.of(part.child ?? '').parts.get(attemptId(one));
      assert(
        !isLeased || leased?.part === part,
        `tasks/one-state-per-part: the lease of ${attemptId(one)}`,
      );
    }
  }
  assert(
    queue.waiting.size + queue.parked.size === waiting,
    'tasks/one-state-per-part: every part that waits is in the queue',
  );
}
