/**
 * The ids under which instances and tasks connect to services. A task's has a suffix, because the
 * attempt `db-3.1.1` could otherwise pass for an instance that was declared two levels above.
 */
import { scopeOfAttempt } from '../../../core/access/scopes.ts';
import { assignmentIdOf, levelOf } from '../../../core/base/ids.ts';

const SUFFIX = '-task';

export function clientOfTask(attempt: string): string {
  return attempt + SUFFIX;
}

/** Returns undefined if the client is an instance. */
export function taskOfClient(client: string): string | undefined {
  return client.endsWith(SUFFIX) ? client.slice(0, -SUFFIX.length) : undefined;
}

/** How many levels above this orchestrator the client's service or task was declared. */
export function levelOfClient(client: string): number {
  const task = taskOfClient(client);
  return task === undefined ? levelOf(client) : scopeOfAttempt(task).level;
}

/** The id under which the parent knows a client that it has assigned. */
export function clientAtParent(client: string): string | undefined {
  const task = taskOfClient(client);
  if (task === undefined) return assignmentIdOf(client);
  return clientOfTask(task.split('.').slice(0, -2).join('.'));
}
