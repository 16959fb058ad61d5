/**
 * The fields that tasks add to messages, and the logic that decides when a child sends each result
 * (ADR 0046).
 */
import * as z from 'zod/mini';
import type { FieldReporter, MessageFeature } from '../../../core/model/messages/feature-fields.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { writeSpec } from '../../../core/model/spec/stored-spec.ts';
import { firstThatFit } from './result-size.ts';
import {
  type TaskOrders,
  type TaskReport,
  type TaskWork,
  taskOrdersSchema,
  taskReportSchema,
} from './task-messages.ts';

export const taskFields = {
  hello: {
    /** The attempts leased to the child, whose results the parent may not have recorded. */
    tasks: z.optional(z.array(taskReportSchema)),
  },
  report: {
    /** Attempts that have finished. */
    tasks: z.optional(z.array(taskReportSchema)),
  },
  desired: {
    /** Attempts to start or cancel. A message with this field changes nothing else. */
    tasks: z.optional(taskOrdersSchema),
  },
  peerReport: {
    /** Results that the leader has to record. */
    tasks: z.optional(z.array(z.strictObject({ child: nameSchema, report: taskReportSchema }))),
  },
};

export interface ReportedTasks {
  /**
   * The reports on the attempts that the parent has leased to the child. A report keeps its object
   * identity until it changes.
   */
  readonly tasks?: ReadonlyMap<string, TaskReport> | undefined;
}

export const taskMessages: MessageFeature = {
  createReporter: () => new ResultReporter(),
  hasOrders: ({ tasks }) => tasks !== undefined,
  // Default values are omitted from the programs.
  encode: ({ tasks }) => (tasks ? { tasks: withPrograms(tasks, writeSpec) } : null),
  specs: {
    of: ({ tasks }) => tasks?.works.map(({ program }) => program) ?? [],
    map: ({ tasks }, convert) =>
      tasks ? { tasks: withPrograms(tasks, (program) => convert(program)) } : {},
  },
};

function withPrograms<T>(orders: TaskOrders, convert: (program: TaskWork['program']) => T) {
  const works = orders.works.map((work) => ({ ...work, program: convert(work.program) }));
  return { ...orders, works };
}

class ResultReporter implements FieldReporter {
  #sent: ReadonlySet<TaskReport> = new Set();

  /** Lists all attempts. Results that do not fit into the hello follow in the next reports. */
  hello({ tasks }: ReportedTasks) {
    if (!tasks || tasks.size === 0) return {};
    const sent = new Set(this.#takeResults(tasks));
    return { tasks: [...tasks.values()].map((task) => (sent.has(task) ? task : { id: task.id })) };
  }

  takeChanges({ tasks }: ReportedTasks) {
    if (!tasks || tasks.size === 0) return null;
    const results = this.#takeResults(tasks);
    return results.length > 0 ? { tasks: results } : null;
  }

  #takeResults(tasks: ReadonlyMap<string, TaskReport>): TaskReport[] {
    const ended = [...tasks.values()].filter(({ outcome }) => outcome !== undefined);
    const unsent = ended.filter((report) => !this.#sent.has(report));
    const next = firstThatFit(unsent, (report) => report);
    this.#sent = new Set([...ended.filter((report) => this.#sent.has(report)), ...next]);
    return next;
  }
}
