/**
 * Stores the work (program and rules) that runs execute. Runs with identical work share one record,
 * including in snapshots and messages.
 */
import { must } from '../../../core/base/assert.ts';
import { jsonSizeOf, textSizeOf } from '../../../core/model/messages/json-size.ts';
import { readPlainSpec, writeSpec } from '../../../core/model/spec/stored-spec.ts';
import type { TaskWork } from './task-messages.ts';

export interface WorkRecord extends TaskWork {
  readonly number: number;
  /** How many runs refer to this work. The record is deleted when none do. */
  runs: number;
}

export interface StoredWorks {
  readonly next: number;
  readonly works: readonly (Omit<WorkRecord, 'program'> & { readonly program: unknown })[];
}

export class Works {
  readonly #works = new Map<number, WorkRecord>();
  readonly #numbers = new Map<string, number>();
  #next = 1;
  #bytes = 0;

  /** The total of `sizeOfWork`. */
  get bytes(): number {
    return this.#bytes;
  }

  get(number: number): WorkRecord {
    return must(this.#works.get(number), `work ${number}`);
  }

  all(): Iterable<WorkRecord> {
    return this.#works.values();
  }

  /** The record with the same program and rules, if there is one. */
  find(work: TaskWork): WorkRecord | undefined {
    return this.#works.get(this.#numbers.get(textOf(work)) ?? 0);
  }

  /** Adds a reference to this work. */
  keep(work: TaskWork): WorkRecord {
    const known = this.find(work);
    if (known) {
      known.runs += 1;
      return known;
    }
    const { program, rules } = work;
    const record = { number: this.#next++, program, rules, runs: 1 };
    texts.set(record, textOf(work));
    this.#add(record);
    return record;
  }

  #add(record: WorkRecord): void {
    this.#works.set(record.number, record);
    this.#numbers.set(textOf(record), record.number);
    this.#bytes += sizeOfWork(record);
  }

  /** Removes a reference to the work. */
  release(number: number): void {
    const work = this.get(number);
    work.runs -= 1;
    if (work.runs > 0) return;
    this.#works.delete(number);
    this.#numbers.delete(textOf(work));
    this.#bytes -= sizeOfWork(work);
  }

  toJSON(): StoredWorks {
    const works = [...this.#works.values()].map((work) => ({
      ...work,
      program: writeSpec(work.program),
    }));
    return { next: this.#next, works };
  }

  restore(stored: StoredWorks): void {
    this.#works.clear();
    this.#numbers.clear();
    this.#next = stored.next;
    this.#bytes = 0;
    for (const { number, program, rules, runs } of stored.works)
      this.#add({ number, program: readPlainSpec(program), rules, runs });
  }
}

const sizes = new WeakMap<TaskWork, number>();

/** The bytes that the work takes in a snapshot. */
export function sizeOfWork(work: TaskWork): number {
  const size = sizes.get(work) ?? textSizeOf(textOf(work));
  sizes.set(work, size);
  return size;
}

/** The bytes that a run's variables take in a snapshot. Runs do not share them. */
export function sizeOfVariables(env: Readonly<Record<string, string>> | undefined): number {
  return env ? jsonSizeOf(env) : 0;
}

const texts = new WeakMap<TaskWork, string>();

function textOf(work: TaskWork): string {
  const text = texts.get(work) ?? JSON.stringify([writeSpec(work.program), work.rules]);
  texts.set(work, text);
  return text;
}
