/**
 * The states of an instance and the allowed transitions. The states extend those of edgeIO's jobs
 * (section 3.1.6, figure 3.5). A transition that the table does not allow is a bug.
 */
import { assert } from '../base/assert.ts';

export const INSTANCE_STATES = [
  'REQUESTED', // waits for a child with enough resources; the reason says why
  'SCHEDULED_CLUSTER', // assigned to a cluster that has not chosen a node yet
  'SCHEDULED_NODE', // assigned to a node that has not begun to start it
  'REFUSED', // refused by its child; the parent chooses another one
  'STARTING', // its node starts it, or waits until it is ready
  'RUNNING',
  'COMPLETED', // exited with code 0, and its restart policy does not restart it
  'FAILED', // ended by itself; its node restarts it after a back-off, if its policy allows that
  'STOPPED', // stopped by an operator; it keeps its place until it is started
  'LOST', // its node or cluster cannot be reached, so it may run or not
  'MIGRATING', // runs until its replacement runs on another child
  'SCALING', // runs, but will stop because the service needs fewer instances
  'STOPPING', // asked to stop
  'TERMINATED', // stopped for good
] as const;

export type InstanceState = (typeof INSTANCE_STATES)[number];

/**
 * The states that may follow each state. Most can return to REQUESTED, because a child's refusal
 * takes effect only once it is committed, and other reports may arrive before that.
 */
const NEXT: Readonly<Record<InstanceState, readonly InstanceState[]>> = {
  REQUESTED: ['SCHEDULED_CLUSTER', 'SCHEDULED_NODE', 'TERMINATED'],
  SCHEDULED_CLUSTER: [
    'SCHEDULED_NODE',
    'STARTING',
    'RUNNING',
    'COMPLETED',
    'FAILED',
    'REFUSED',
    'REQUESTED',
    'LOST',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  SCHEDULED_NODE: [
    'SCHEDULED_CLUSTER',
    'STARTING',
    'RUNNING',
    'COMPLETED',
    'FAILED',
    'REFUSED',
    'REQUESTED',
    'LOST',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  // A refused instance can still make progress, because the cluster may regain free resources
  // before its parent has processed the refusal.
  REFUSED: [
    'REQUESTED',
    'SCHEDULED_CLUSTER',
    'SCHEDULED_NODE',
    'STARTING',
    'RUNNING',
    'COMPLETED',
    'FAILED',
    'LOST',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  STARTING: [
    'REQUESTED',
    'RUNNING',
    'COMPLETED',
    'FAILED',
    'REFUSED',
    'SCHEDULED_CLUSTER',
    'SCHEDULED_NODE',
    'LOST',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  RUNNING: [
    'REQUESTED',
    'COMPLETED',
    'FAILED',
    'STARTING',
    'REFUSED',
    'SCHEDULED_CLUSTER',
    'SCHEDULED_NODE',
    'LOST',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  FAILED: [
    'REQUESTED',
    'STARTING',
    'RUNNING',
    'COMPLETED',
    'REFUSED',
    'SCHEDULED_CLUSTER',
    'SCHEDULED_NODE',
    'LOST',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  LOST: [
    'REQUESTED',
    'SCHEDULED_CLUSTER',
    'SCHEDULED_NODE',
    'STARTING',
    'RUNNING',
    'COMPLETED',
    'FAILED',
    'REFUSED',
    'MIGRATING',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  MIGRATING: [
    'REQUESTED',
    'SCHEDULED_CLUSTER',
    'SCHEDULED_NODE',
    'STARTING',
    'RUNNING',
    'COMPLETED',
    'FAILED',
    'REFUSED',
    'LOST',
    'SCALING',
    'STOPPED',
    'STOPPING',
    'TERMINATED',
  ],
  COMPLETED: INSTANCE_STATES,
  STOPPED: INSTANCE_STATES,
  SCALING: ['LOST', 'STOPPING', 'TERMINATED'],
  STOPPING: ['LOST', 'TERMINATED'],
  TERMINATED: [],
};

/**
 * Whether a report of `to` may follow a report of `from`. Intermediate states may go unreported,
 * and a state may always repeat.
 */
export function canFollow(from: InstanceState, to: InstanceState): boolean {
  return from === to || NEXT[from].includes(to);
}

export function assertFollows(from: InstanceState, to: InstanceState, instance: string): void {
  assert(canFollow(from, to), `instance ${instance}: ${from} cannot become ${to}`);
}
