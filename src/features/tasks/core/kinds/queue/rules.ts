/** Applies and deletes queues. Without a `kind: Queue`, tasks run first in, first out. */

import type { ResourceRules } from '../../../../../core/kinds/kind.ts';
import { KindRecords } from '../../../../../core/kinds/records.ts';
import { taskLimits } from '../../limits.ts';
import { TaskQueue } from '../../task-queue.ts';
import type { QueueSpec } from './schema.ts';
import { queueView } from './view.ts';

const records = new KindRecords('Queue', taskLimits.queues);

export const queueRules: ResourceRules<QueueSpec> = {
  view: queueView,

  apply(state, declaration, atMs, changes) {
    const answer = records.check(state, declaration);
    if (answer) return answer;
    state.part(TaskQueue).setOrder(declaration.name, declaration.spec.order);
    return records.store(state, declaration, atMs, changes);
  },

  delete(state, name, _atMs, changes) {
    const answer = records.remove(state, name, changes);
    if (answer.ok) state.part(TaskQueue).setOrder(name, 'fifo');
    return answer;
  },
};
