/** Tells the parts of an orchestrator what an entry of the log has changed. */
import type { AppliedChanges } from './changes.ts';
import type { ChildSessions } from './child-sessions.ts';
import type { OrchestratorContext } from './context.ts';
import type { LeadershipRole } from './leadership-role.ts';
import type { TaskSessions } from './task-sessions.ts';

export interface ChangeReaders {
  readonly context: OrchestratorContext;
  readonly children: ChildSessions;
  readonly role: LeadershipRole;
  readonly tasks: TaskSessions;
  /** They decide again when a resource has changed. */
  readonly resourceRounds: readonly { touch(): void }[];
}

export function publishChanges(readers: ChangeReaders, changes: AppliedChanges): void {
  const { children, context, resourceRounds, role, tasks } = readers;
  const { feed } = context;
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
