/**
 * Keeps the results of finished runs within `largeResultsBytes`. Small runs are not counted, so
 * that a child with huge results does not displace the history of other tasks.
 */
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import { taskLimits } from './limits.ts';
import type { PartEnd, TaskRun } from './records.ts';

export class LargeResults {
  /** The size of the results of each finished run. */
  readonly #sizes = new Map<TaskRun, number>();
  #largeBytes = 0;

  add(run: TaskRun): void {
    const size = run.parts.reduce((sum, { end }) => sum + jsonSizeOf(end ?? null), 0);
    this.#set(run, size);
  }

  /** Accounts for a late result. */
  replace(run: TaskRun, before: PartEnd | undefined, after: PartEnd): void {
    const size = this.#sizes.get(run);
    if (size !== undefined) this.#set(run, size + jsonSizeOf(after) - jsonSizeOf(before ?? null));
  }

  delete(run: TaskRun): void {
    this.#largeBytes -= this.#largeBytesOf(run);
    this.#sizes.delete(run);
  }

  /** The first large runs of `oldestFirst`, without which the others fit. */
  findSurplus(oldestFirst: Iterable<TaskRun>): TaskRun[] {
    const surplus: TaskRun[] = [];
    let excess = this.#largeBytes - taskLimits.largeResultsBytes;
    if (excess <= 0) return surplus;
    for (const run of oldestFirst) {
      const bytes = this.#largeBytesOf(run);
      if (bytes > 0) surplus.push(run);
      excess -= bytes;
      if (excess <= 0) break;
    }
    return surplus;
  }

  #set(run: TaskRun, size: number): void {
    this.delete(run);
    this.#sizes.set(run, size);
    this.#largeBytes += this.#largeBytesOf(run);
  }

  #largeBytesOf(run: TaskRun): number {
    const size = this.#sizes.get(run) ?? 0;
    return size > taskLimits.largeResultsBytes / taskLimits.taskResults ? size : 0;
  }
}
