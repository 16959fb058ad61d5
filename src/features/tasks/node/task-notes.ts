/** The note that a runtime keeps with a task, from which the node restores it after a restart. */
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { TaskNote } from '../core/node-tasks.ts';

/** What the driver needs to know about a task while its files are on disk. */
export interface KnownTask {
  /** Needed to keep the task's secrets out of its results, and its artifacts from being removed. */
  readonly spec: Pick<ServiceSpec, 'blobs' | 'sealed'> & Partial<Pick<ServiceSpec, 'objects'>>;
}

type StoredNote = TaskNote & KnownTask;

/** Notes store wall-clock time, because the monotonic clock restarts with the process. */
export function writeNote(clock: Clock, note: TaskNote, { spec }: Assignment): string {
  const { blobs, objects, sealed } = spec;
  const stored: StoredNote = {
    ...note,
    startedMs: clock.nowMs(),
    spec: { blobs, objects, sealed },
  };
  return JSON.stringify(stored);
}

export function readNote(clock: Clock, text: string): StoredNote {
  const note = JSON.parse(text) as StoredNote; // this node has written it
  const ranMs = Math.max(0, clock.nowMs() - note.startedMs);
  return { ...note, startedMs: clock.elapsedMs() - ranMs };
}
