/**
 * Decides whether data could be restored after the loss of its machine. The views and the alerts
 * all show this one result.
 *
 *  - backups/copy-is-elsewhere: Data counts as backed up only while another machine has a current
 *    copy of all of it.
 */

import type { BackupOrder } from '../../core/model/messages/backup-orders.ts';
import { regionOfSite } from '../../core/model/sites/site-path.ts';
import {
  fullVolumeName,
  listedVolumesOf,
  possibleVolumesOf,
} from '../../core/model/spec/volume.ts';
import type { BackupPolicyView, DataProtection } from '../../core/model/views/views.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { applicationOfUser } from './application-data.ts';
import { backupOrderAt, findTimeZone } from './backup-orders.ts';
import { findExemption, isChosen, policyOf } from './backup-settings.ts';
import { correctedBackupOf } from './backup-status.ts';
import { type DataRecord, pathOfNode } from './data-table.ts';
import { ownerOfService } from './volumes.ts';

interface JudgedProtection extends DataProtection {
  /** The deadline has passed, and no lasting cause is known. */
  readonly isOverdue?: true;
}

/** A night and its grace period. */
const FIRST_BACKUP_MS = 30 * 3_600_000;

/** The worst comes first. */
const STATES: readonly DataProtection['state'][] = [
  'unprotected',
  'pending',
  'backed-up',
  'none',
  'cache',
];

/**
 * `referenceMs` is the root's time. `declared` are the orders of the services that mount the data,
 * which its node may not have received yet.
 */
export function protectionOf(
  record: DataRecord,
  referenceMs: number,
  declared: readonly BackupOrder[] = [],
): JudgedProtection {
  const exemptions = declared.map((order) => findExemption(order, record));
  if (exemptions[0] && exemptions.every(Boolean)) return { state: exemptions[0] };
  const backup = correctedBackupOf(record);
  if (!backup && record.binding !== 'used')
    return { state: 'unprotected', reason: 'no service has used it on its node' };
  const { copiedAtMs, exemption, isDefault, obstacle, overdueAtMs, problem } = backup ?? {};
  if (exemption === 'none' || exemption === 'cache') return { state: exemption };
  if (record.state === 'missing' || record.state === 'lost')
    return copiedAtMs ? { state: 'backed-up' } : { state: 'unprotected', reason: 'it has no copy' };
  if (!backup && referenceMs > record.createdAtMs + FIRST_BACKUP_MS)
    return {
      state: 'unprotected',
      reason: 'its node does not back it up; upgrade the node, or start the service once',
    };
  const isOverdue = referenceMs > (overdueAtMs ?? Infinity);
  // The new policy may be the remedy.
  if (obstacle && isDefault && declared.some(isChosen) && !isOverdue) return { state: 'pending' };
  if (obstacle) return { state: 'unprotected', reason: obstacle };
  if (backup?.verifyProblem && copiedAtMs === undefined)
    return { state: 'unprotected', reason: backup.verifyProblem };
  if (isOverdue) {
    const reason = `overdue: ${problem ?? 'no new backup has been reported'}`;
    return { state: 'unprotected', reason, isOverdue };
  }
  if (exemption) return { state: 'none', reason: 'its snapshots stay on the node' };
  return { state: copiedAtMs === undefined ? 'pending' : 'backed-up' };
}

export function worstProtectionOf(all: readonly DataProtection[]): DataProtection {
  const [worst] = all.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const { reason, state = 'pending' }: Partial<DataProtection> = worst ?? {};
  return { state, ...(reason && { reason }) };
}

/** The services that mount each volume in any of their versions. */
export class DataUsers {
  readonly #state: OrchestratorState;
  readonly #users = new Map<string, { application: string; services: Set<ServiceRecord> }>();

  constructor(state: OrchestratorState) {
    this.#state = state;
    for (const service of state.services.values()) {
      const owner = ownerOfService(service);
      for (const spec of service.deleting ? [] : service.specs.values())
        for (const volume of [...possibleVolumesOf(spec), ...listedVolumesOf(spec)]) {
          const name = fullVolumeName(owner, volume);
          const services = (this.#users.get(name)?.services ?? new Set()).add(service);
          this.#users.set(name, { application: applicationOfUser({ owner, spec }), services });
        }
    }
  }

  /** Undefined for the data of a deleted service. */
  applicationOf({ name }: Pick<DataRecord, 'name'>): string | undefined {
    return this.#users.get(name)?.application;
  }

  ordersFor(record: DataRecord): BackupOrder[] {
    const site = this.#siteOf(record);
    const services = this.#users.get(record.name)?.services ?? [];
    return [...services].map((service) => backupOrderAt(service, site));
  }

  /** The declared policy, or undefined if no service asks for a backup of the data. */
  policyFor(record: DataRecord): BackupPolicyView | undefined {
    const orders = this.ordersFor(record).filter((order) => !findExemption(order, record));
    if (orders.length === 0) return undefined;
    const siteZone = findTimeZone(this.#state, this.#siteOf(record));
    const { copyTo, isDefault, keep, restoreMaxAgeMs, schedules } = policyOf(
      orders.map((order) => ({ ...order, timeZone: order.timeZone ?? siteZone })),
    );
    const { snapshot, verify } = schedules;
    return {
      schedules: { snapshot: [...snapshot], verify: [...verify] },
      keep,
      copyTo,
      isDefault,
      ...(restoreMaxAgeMs !== undefined && { restoreMaxAgeMs }),
    };
  }

  /** A cluster names the node only once it reports a backup. */
  #siteOf(record: DataRecord): string {
    const isCluster = this.#state.children.get(record.child)?.record.kind === 'cluster';
    return isCluster && !record.node ? record.child : regionOfSite(pathOfNode(record));
  }
}
