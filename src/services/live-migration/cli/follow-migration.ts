/** Follows a live migration to its end, and shows its progress (ADR 0032). */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { follow } from '../../../cli/api/follow.ts';
import { showProgress } from '../../../cli/output/progress.ts';
import type { Shell } from '../../../cli/shell.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { InstanceView } from '../../../core/model/views/views.ts';

/** Resolves to the successor instance once it is running the guest. Throws `migration_failed`. */
export async function followMigration(
  client: ApiClient,
  shell: Shell,
  id: string,
): Promise<InstanceView> {
  const instances = new Map<string, InstanceView>();
  // Ignore stopping instances, because the successor from an earlier attempt may still be shutting
  // down.
  const successor = () =>
    [...instances.values()].find(({ replaces, state }) => replaces === id && state !== 'STOPPING');
  const progress = showProgress(shell.stderr, () => {
    const text = describeStep(instances.get(id), successor());
    return { outline: text, summary: text, obstacles: [{ subject: id, reason: text, text }] };
  });
  let isSynced = false;
  try {
    for await (const message of follow(client, ['instance'], { lost: () => {} })) {
      if (message.kind === 'synced') isSynced = true;
      else if (message.kind !== 'instance') continue;
      else if (message.view) instances.set(message.name, message.view);
      else instances.delete(message.name);
      if (!isSynced) continue;
      const old = instances.get(id);
      const next = successor();
      if (next && hasArrived(next) && (next.ready || !old)) return next;
      if (!old) break;
      if (old.migration?.phase === 'failed')
        throw new CodedError('migration_failed', old.migration.problem);
      // Only update the progress while there is a successor. If there is none, the failure reason
      // is about to arrive.
      if (next) progress.changed();
    }
    throw new CodedError('instance_ended', `${id} was stopped during its migration`);
  } finally {
    progress.end();
  }
}

function hasArrived({ migration }: InstanceView): boolean {
  return migration?.phase === 'resumed';
}

function describeStep(old: InstanceView | undefined, successor: InstanceView | undefined): string {
  if (!successor?.child) return 'looking for a target';
  const { id, child, node } = successor;
  const place = node || child;
  if (hasArrived(successor)) return `${id} runs on ${place}, and is not ready yet`;
  const { phase = 'waiting', remainingBytes, totalBytes } = old?.migration ?? {};
  if (phase === 'waiting') return `preparing ${id} on ${place}`;
  if (phase !== 'disk' && phase !== 'memory') return `switching over to ${place}`;
  const rest =
    remainingBytes === undefined || totalBytes === undefined
      ? ''
      : `: ${roundBytes(remainingBytes)} of ${roundBytes(totalBytes)} left`;
  return `copying the ${phase} to ${place}${rest}`;
}
