/**
 * The records of runs in the replicated state. They are stored in snapshots, so their fields keep
 * their names. Fields without a value are left out, because there can be many thousand records.
 */

import { DEFAULT_NAMESPACE, namespaceOf } from '../../../core/base/namespaces.ts';
import type { EndState } from './task.ts';
import type { TaskReport, TaskWork } from './task-messages.ts';

/** The one result of a part (V1). */
export interface PartEnd extends Omit<TaskReport, 'id' | 'failures'> {
  readonly state: EndState;
  readonly atMs: number;
}

export interface PartRecord {
  /** The number of the newest attempt. 0: there is none. */
  attempt: number;
  /** The only child that may run it, or `OWN_NODES`. */
  readonly place?: string | undefined;
  /** Its place is a cluster, which runs it on several nodes. */
  isCluster?: true | undefined;
  /** On how many nodes of that cluster it runs at the same time, for a quota. */
  nodes?: number | undefined;
  /** The child that leases the newest attempt. */
  child?: string | undefined;
  /**
   * Earlier attempts that may still run, because their children were silent. They are stopped when
   * the part ends.
   */
  earlier?: readonly { readonly child: string; readonly attempt: number }[] | undefined;
  /** How many attempts have failed, or have taken too long. */
  failures?: number | undefined;
  /** How many attempts have ended without a result, such as those on lost nodes. */
  interruptions?: number | undefined;
  /** Why children could not run it, by child. */
  refusals?: Readonly<Record<string, string>> | undefined;
  /** After a failure it is not queued before this time. */
  pausedUntilMs?: number | undefined;
  /** It waits until other parts of the run have succeeded. */
  isHeld?: true | undefined;
  end?: PartEnd | undefined;
}

/** The place of a part that any node of this orchestrator may run, but no cluster below. */
export const OWN_NODES = '';

/** For a run with a part for each place. */
export interface RunPlaces {
  readonly places: readonly string[];
  /** Those of `places` that run it on several nodes. */
  readonly clusters?: readonly string[];
  /** See `PartRecord.nodes`. By cluster, and only in a namespace with a quota. */
  readonly nodes?: Readonly<Record<string, number>> | undefined;
}

export interface TaskRun {
  /** Chosen by the client. In a cluster, also an attempt of the parent. */
  readonly id: string;
  /** Counts the runs, so that earlier ones come first. */
  readonly number: number;
  /** The name of the task or of its program, for people. */
  readonly name: string;
  /** Whether `name` is that of a declared task. */
  readonly isDeclared?: true | undefined;
  /** Its parameters, which are environment variables. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Whether the parent has leased it to this cluster. */
  readonly isOfParent?: true | undefined;
  /** The number of its work. */
  readonly work: number;
  readonly createdAtMs: number;
  /** Empty until the places of a run for each place are known. */
  readonly parts: PartRecord[];
  /** How many parts have not ended. */
  open: number;
  endedAtMs?: number | undefined;
}

/** One part, by its run and its position there. */
export interface PartOfRun {
  readonly run: TaskRun;
  readonly index: number;
  readonly part: PartRecord;
}

/** `ID.PART.ATTEMPT` */
export function attemptId({ index, part, run }: PartOfRun, attempt = part.attempt): string {
  return `${run.id}.${index}.${attempt}`;
}

const ATTEMPT = /^(.+)\.(\d+)\.(\d+)$/;

/** Null if the text cannot be the id of an attempt. */
export function parseAttemptId(
  id: string,
): { readonly runId: string; readonly index: number; readonly attempt: number } | null {
  const [, runId, index, attempt] = ATTEMPT.exec(id) ?? [];
  return runId === undefined ? null : { runId, index: Number(index), attempt: Number(attempt) };
}

/** A run of the parent does not wait in a queue of the cluster's namespace of the same name. */
export function queueOf({ isOfParent }: TaskRun, { rules: { queue } }: TaskWork): string {
  return isOfParent && namespaceOf(queue) !== DEFAULT_NAMESPACE ? `${queue}.1` : queue;
}
