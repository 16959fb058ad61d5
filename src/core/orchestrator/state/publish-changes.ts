/** Tells the parts of an orchestrator what an entry of the log has changed. */

import type { TaskSessions } from '../../../features/tasks/core/orchestrator/task-sessions.ts';
import type { ChildSessions } from '../children/child-sessions.ts';
import type { OrchestratorContext } from '../context.ts';
import type { LeadershipRole } from '../leadership/leadership-role.ts';
import type { AppliedChanges } from './changes.ts';
import type { LoggedCommand } from './commands.ts';

export interface ChangeReaders {
  readonly context: OrchestratorContext;
  readonly children: ChildSessions;
  readonly role: LeadershipRole;
  readonly tasks: TaskSessions;
  /** They decide again when a resource has changed. */
  readonly resourceRounds: readonly { touch(): void }[];
}

/** Applying and sending a decision takes as long as looking at this many records. */
const RECORDS_PER_DECISION = 8;

/** Replayed entries publish no events. Manual recovery does: it took place offline. */
export function publishEvents(
  context: OrchestratorContext,
  { events }: AppliedChanges,
  { atMs, command }: LoggedCommand,
  isNew: boolean,
): void {
  if (isNew) for (const event of events) context.addEvent(event);
  else if (command.type === 'recovered') context.addOnce(events, atMs);
}

export function publishChanges(readers: ChangeReaders, changes: AppliedChanges): void {
  const { children, context, resourceRounds, role, tasks } = readers;
  const { budget, feed } = context;
  budget.spend(RECORDS_PER_DECISION * changes.changedInstances.size);
  for (const id of changes.removedInstances) {
    context.observations.forgetInstance(id);
    feed.instanceRemoved(id);
  }
  for (const key of changes.removedServices) feed.serviceRemoved(key);
  tasks.changed(changes.tasks);
  if (changes.changedResources.size > 0) for (const rounds of resourceRounds) rounds.touch();
  for (const name of changes.changedResources)
    context.emit({ type: 'changed', kind: 'resource', name });
  for (const key of changes.changedServices) feed.serviceChanged(key);
  for (const id of changes.changedInstances) feed.instanceChanged(id);
  for (const child of changes.reassignedChildren) children.desiredChanged(child);
  if (changes.hasNewNodeContents) children.contents.changed();
  if (changes.capacityFreed) feed.capacityFreed();
  if (changes.groupChanged) children.groupChanged();
  for (const child of changes.changedChildren) {
    role.childChanged?.(child);
    feed.childChanged(child);
  }
}
