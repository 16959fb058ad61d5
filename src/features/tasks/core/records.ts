/**
 * The records of runs in the replicated state. They are stored in snapshots, so their fields keep
 * their names. Fields without a value are left out, because there can be many thousand records.
 */

import { DEFAULT_NAMESPACE, namespaceOf } from '../../../core/base/namespaces.ts';
import type { TraceContext } from '../../../core/model/trace.ts';
import type { EndState } from './task.ts';
import type { TaskReport, TaskWork } from './task-messages.ts';

/** The result of a part. It changes only while the part is `overdue` (tasks/one-result). */
export interface PartEnd extends Omit<TaskReport, 'id' | 'failures' | 'revision'> {
  readonly state: EndState;
  readonly atMs: number;
}

/** The state of a part, or of a node in a cluster's report, that has ended with this outcome. */
export const STATE_OF_OUTCOME = {
  succeeded: 'SUCCEEDED',
  failed: 'FAILED',
  timedOut: 'TIMED_OUT',
  interrupted: 'FAILED',
  refused: 'FAILED',
  returned: 'CANCELLED',
  missed: 'MISSED',
} as const satisfies Record<Exclude<TaskReport['outcome'], 'pending' | undefined>, EndState>;

export interface PartRecord {
  /** The number of the latest attempt, or 0 if there is none. */
  attempt: number;
  /** The only child that may run the part, or `OWN_NODES`. */
  readonly place?: string | undefined;
  /** Whether the part's place is a cluster, which runs it on several nodes. */
  isCluster?: true | undefined;
  /** How many nodes of that cluster run the part at the same time. Used for quotas. */
  nodes?: number | undefined;
  /** The child to which the latest attempt is leased. */
  child?: string | undefined;
  /**
   * Earlier attempts that may still be running, because their children stopped responding. They are
   * stopped when the part finishes.
   */
  earlier?: readonly { readonly child: string; readonly attempt: number }[] | undefined;
  /** How many attempts have failed or timed out. */
  failures?: number | undefined;
  /** How many attempts have ended without a result, such as those on lost nodes. */
  interruptions?: number | undefined;
  /** Why children could not run the part, by child. */
  refusals?: Readonly<Record<string, string>> | undefined;
  /** After a failure, the part is not queued again before this time. */
  pausedUntilMs?: number | undefined;
  /** Whether the part is held until other parts of the run have succeeded. */
  isHeld?: true | undefined;
  /**
   * Set while the part waits for an offline child, or for the previous run of its series. A leased
   * part keeps its lease, and any other part is parked outside the queue.
   */
  wait?: { readonly sinceMs: number; readonly reason: string } | undefined;
  /** Whether the part has ever had a `wait`. If so, it does not hold up the next run. */
  isDelayed?: true | undefined;
  /** Whether the labels of the part's place were unknown when the run started. */
  isTentative?: true | undefined;
  /** Whether a tentative place turned out not to be selected. Views omit such a part. */
  isExcluded?: true | undefined;
  /**
   * The last interim report of the cluster that has the lease. It has a `reason` if the cluster has
   * nothing left to do but wait.
   */
  progress?: Pick<TaskReport, 'places' | 'reason'> | undefined;
  /** The revision of the last report that was recorded for the latest attempt. */
  revision?: number | undefined;
  /**
   * The child from which a result of the latest attempt can still arrive, although the part has
   * ended (tasks/late-result-counts).
   */
  overdue?: string | undefined;
  end?: PartEnd | undefined;
}

/**
 * The `place` value for a part that may run on any of this orchestrator's own nodes, but not in a
 * child cluster.
 */
export const OWN_NODES = '';

/** The places of a run that has one part per place. */
export interface RunPlaces {
  readonly places: readonly string[];
  /** The entries of `places` that run their part on several nodes. */
  readonly clusters?: readonly string[];
  /** The entries of `places` whose labels are not known yet. */
  readonly tentative?: readonly string[] | undefined;
  /**
   * How many nodes of each cluster run the part (see `PartRecord.nodes`). Set only in a namespace
   * with a quota.
   */
  readonly nodes?: Readonly<Record<string, number>> | undefined;
}

export interface TaskRun {
  /**
   * The run's id, chosen by the client. In a cluster, it can also be the id of a parent's attempt.
   */
  readonly id: string;
  /** A sequence number, so that earlier runs come first. */
  readonly number: number;
  /** The display name: that of the task or of its program. */
  readonly name: string;
  /** Whether `name` is that of a declared task. */
  readonly isDeclared?: true | undefined;
  /** The run's parameters, passed as environment variables. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Whether the parent has leased the run to this cluster. */
  readonly isOfParent?: true | undefined;
  /**
   * Set for a scheduled run with one part per place, unless its runs may overlap. A place runs one
   * run of a series at a time, and a new run replaces the parts that have not started.
   */
  readonly series?: string | undefined;
  /** The span of the traced request that submitted the run, or of the parent's lease. */
  readonly trace?: TraceContext | undefined;
  /** For a run of the parent: counts its changes, from the first time that a part has to wait. */
  revision?: number | undefined;
  /** The number of the run's work record. */
  readonly work: number;
  readonly createdAtMs: number;
  /**
   * The run's parts. For a run with one part per place, this is empty until the places are known.
   */
  readonly parts: PartRecord[];
  /** How many parts have not ended. */
  open: number;
  endedAtMs?: number | undefined;
}

/** Identifies a part by its run and its index in that run. */
export interface PartOfRun {
  readonly run: TaskRun;
  readonly index: number;
  readonly part: PartRecord;
}

/** Whether all unfinished parts of the run are waiting, or are held behind a part that is. */
export function isStalled({ parts }: TaskRun): boolean {
  return (
    parts.some(({ wait }) => wait) && parts.every(({ end, isHeld, wait }) => end || isHeld || wait)
  );
}

/** Whether a node in a cluster's interim report has no result yet. */
export function isOutstanding({ outcome }: Pick<TaskReport, 'outcome'>): boolean {
  return outcome === undefined || outcome === 'pending';
}

/** Returns the id of an attempt, in the form `ID.PART.ATTEMPT`. */
export function attemptId({ index, part, run }: PartOfRun, attempt = part.attempt): string {
  return `${run.id}.${index}.${attempt}`;
}

/** Without leading zeros, so that a child cannot report one attempt under thousands of ids. */
const ATTEMPT = /^(.+)\.(0|[1-9]\d*)\.(0|[1-9]\d*)$/;

/** Parses an attempt id, or returns null if it is invalid. */
export function parseAttemptId(
  id: string,
): { readonly runId: string; readonly index: number; readonly attempt: number } | null {
  const [, runId, index, attempt] = ATTEMPT.exec(id) ?? [];
  return runId === undefined ? null : { runId, index: Number(index), attempt: Number(attempt) };
}

/**
 * Returns the queue in which the run waits. Outside the default namespace, the parent's runs get a
 * separate queue, so that they do not share one with a local namespace of the same name.
 */
export function queueOf({ isOfParent }: TaskRun, { rules: { queue } }: TaskWork): string {
  return isOfParent && namespaceOf(queue) !== DEFAULT_NAMESPACE ? `${queue}.1` : queue;
}

export function isParked({ child, wait }: PartRecord): boolean {
  return wait !== undefined && child === undefined;
}

/** How many parts have begun and not ended (tasks/rolling-limit). */
export function countBegun({ parts }: TaskRun, rolling: number): number {
  const begun = parts.filter((part) => !part.end && !part.isHeld && !isParked(part));
  return begun.reduce((sum, { isCluster }) => sum + (isCluster ? rolling : 1), 0);
}
