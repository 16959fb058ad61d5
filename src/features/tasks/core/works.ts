/**
 * Stores the work (program and rules) that runs execute. Runs with identical work share one record,
 * including in snapshots and messages.
 */
import { must } from '../../../core/base/assert.ts';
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

  get(number: number): WorkRecord {
    return must(this.#works.get(number), `work ${number}`);
  }

  all(): Iterable<WorkRecord> {
    return this.#works.values();
  }

  /** Adds a reference to this work. */
  keep(work: TaskWork): WorkRecord {
    const text = textOf(work);
    const known = this.#works.get(this.#numbers.get(text) ?? 0);
    if (known) {
      known.runs += 1;
      return known;
    }
    const { program, rules } = work;
    const record = { number: this.#next++, program, rules, runs: 1 };
    this.#works.set(record.number, record);
    this.#numbers.set(text, record.number);
    return record;
  }

  /** Removes a reference to the work. */
  release(number: number): void {
    const work = this.get(number);
    work.runs -= 1;
    if (work.runs > 0) return;
    this.#works.delete(number);
    this.#numbers.delete(textOf(work));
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
    for (const { number, program, rules, runs } of stored.works) {
      const work = { number, program: readPlainSpec(program), rules, runs };
      this.#works.set(number, work);
      this.#numbers.set(textOf(work), number);
    }
  }
}

const texts = new WeakMap<TaskWork, string>();

function textOf(work: TaskWork): string {
  const text = texts.get(work) ?? JSON.stringify([writeSpec(work.program), work.rules]);
  texts.set(work, text);
  return text;
}
