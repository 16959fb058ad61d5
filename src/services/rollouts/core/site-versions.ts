/**
 * The versions that a site keeps of its parent's `per-node` and `per-site` services (ADR 0066).
 * The parent decides which version a site should have. The site judges that version itself, and
 * rolls back without its uplink.
 *
 * Invariants:
 *  - site-versions/rollback-holds: A site that has rolled back stays on the earlier program until
 *    the parent assigns another version.
 *  - site-versions/offline-is-no-failure: A version never fails at a site merely because its
 *    downloads cannot finish.
 */
import { must } from '../../../core/base/assert.ts';
import {
  type InstanceReport,
  reportedReason,
  type SentAssignment,
} from '../../../core/model/messages/messages.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { currentVersion, noteVersion, specOf } from './versions.ts';

/** Whether the assignment only repeats the version that this site has rolled back. */
export function isRejectedVersion(service: ServiceRecord, assignment: SentAssignment): boolean {
  const failed = findRejectedVersion(service);
  // A parent that was restored from a backup reuses its numbers for other programs.
  return (
    failed !== undefined &&
    assignment.version === service.parentVersion &&
    isSameProgram(specOf(service, failed), assignment.spec)
  );
}

/** Records the version of an assignment that the service has just accepted. */
export function recordAssignedVersion(
  service: ServiceRecord,
  { version }: SentAssignment,
  atMs: number,
): void {
  service.parentVersion = version;
  if (!isForEachPlace(must(service.specs.get(service.generation), 'current spec'))) {
    service.versions = undefined;
    return;
  }
  const current = currentVersion(service);
  // The parent may have rolled back too, in which case it now wants the program that runs.
  if (current) current.cause = 'apply';
  else noteVersion(service, { cause: 'apply', declared: undefined, atMs });
}

/** The part of a site's report that says which of the parent's versions it has rolled back. */
export function reportRollback(service: ServiceRecord): Pick<InstanceReport, 'rolledBack'> {
  const failed = findRejectedVersion(service);
  if (!failed || service.parentVersion === undefined) return {};
  const reason = reportedReason(failed.reason ?? '');
  return { rolledBack: { version: service.parentVersion, reason } };
}

/**
 * Whether a site may fail the current version because of this instance. The program must have had
 * its chance to run: either it has exited, or its predecessor has stopped, which happens only after
 * all downloads (site-versions/offline-is-no-failure).
 */
export function isJudgedAtSite(plan: ServicePlan, instance: InstanceRecord): boolean {
  if (instance.isStaging) return false;
  const { exitCode = null, rolledBack } = plan.context.observations.reportOf(instance) ?? {};
  const hasTakenOver = instance.replaces !== null && !plan.find(instance.replaces);
  return exitCode !== null || rolledBack !== undefined || hasTakenOver;
}

function findRejectedVersion(service: ServiceRecord) {
  if (currentVersion(service)?.cause !== 'failure') return undefined;
  return service.versions?.findLast(({ outcome }) => outcome === 'failed');
}
