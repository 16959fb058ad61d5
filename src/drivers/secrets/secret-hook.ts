/** Completes an assignment with the node's values and its unsealed secrets. */
import type { CompleteAssignment } from '../agent/complete-assignment.ts';
import type { InstanceHook } from '../agent/instance-hooks.ts';
import type { SecretOpener } from './secret-opener.ts';

export function createSecretHook(
  secrets: Pick<SecretOpener, 'keepFilesOf' | 'removeFiles'>,
  complete: CompleteAssignment,
): InstanceHook {
  return {
    stage: (request) => ({ ...request, ...complete(request.assignment) }),
    prepare: (request) => ({ ...request, ...complete(request.assignment) }),
    release: (id) => secrets.removeFiles(id),
    restore: ({ assigned, found }) =>
      secrets.keepFilesOf([...assigned.map(({ id }) => id), ...found]),
  };
}
