/**
 * Finds the data that is unprotected, has failed a verification, or was found empty.
 *
 *  - alerts/deadline-outlives-site: Each orchestrator compares the deadlines in its own log with
 *    the root's time, so the alert needs neither the site nor its clock.
 */
import { splitLevel } from '../../../core/base/ids.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { pathOfNode } from '../../../data/core/data-table.ts';
import { DataUsers, protectionOf } from '../../../data/core/protection.ts';
import type { Symptom } from './symptoms.ts';

/** Lets the children of an orchestrator that was off report their newer backups. */
const OVERDUE_MS = 120_000;
/** Lets a node act on a new policy, or send a lost copy again. */
const OBSTACLE_MS = 30_000;

export function findBackupSymptoms(state: OrchestratorState, referenceMs: number): Symptom[] {
  const symptoms: Symptom[] = [];
  let users: DataUsers | undefined;
  for (const record of state.volumes.reported()) {
    const { backup, folders = [], wasEmptied } = record;
    const isInUse = backup || record.binding === 'used';
    const isSuspect = isInUse && protectionOf(record, referenceMs).state === 'unprotected';
    if (!(isSuspect || backup?.verifyProblem || wasEmptied)) continue;
    // No backup can help data that is gone, and a service that waits for it has its own alert.
    if (['missing', 'lost'].includes(record.state) || state.volumes.isFormer(record.child))
      continue;
    users ??= new DataUsers(state);
    const application = users.applicationOf(record);
    if (application === undefined) continue;
    const path = pathOfNode(record).split('/');
    const namesNode = record.node || state.children.get(record.child)?.record.kind !== 'cluster';
    const node = namesNode ? path.pop() : path.at(-1);
    const subject = { ...splitLevel(application), source: path.join('/') };
    // The alert already names the site, and the only node of a site usually has the same name.
    const prefix = node === path.at(-1) ? '' : `${node}: `;
    const add = (type: Symptom['type'], cause: string, delayMs: number) =>
      symptoms.push({ ...subject, type, reason: `${prefix}${cause}`, delayMs });
    const protection = protectionOf(record, referenceMs, users.ordersFor(record));
    const { isOverdue, reason = '' } = protection;
    if (isOverdue) add('BackupOverdue', reason.replace('overdue: ', ''), OVERDUE_MS);
    else if (isInUse && protection.state === 'unprotected' && reason !== backup?.verifyProblem)
      add('DataUnprotected', reason, OBSTACLE_MS);
    if (backup?.verifyProblem) add('BackupVerifyFailed', backup.verifyProblem, 0);
    if (wasEmptied) add('DataEmptied', `${folders.join()} had files at its last use`, 0);
  }
  return symptoms;
}
