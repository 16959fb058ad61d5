/** Records the migrations that run on a node, and skips them (volumes/no-earlier-migration). */
import type { InstanceDependencies } from './dependencies.ts';
import type { DesiredState } from './desired-state.ts';
import type { InstanceOnNode } from './instance-on-node.ts';

/** Notes each run once, so that an instance which has ended does not overwrite a later one. */
export function noteMigration(
  instance: InstanceOnNode,
  dependencies: InstanceDependencies,
  { migrated }: DesiredState,
): void {
  const { assignment, finalExit, isOutdated, isProcessRunning, isWanted } = instance;
  const hasStarted = isProcessRunning || finalExit !== null;
  const run = finalExit?.exitCode === 0 ? 'completed' : hasStarted ? 'started' : null;
  if (run === instance.notedRun || isOutdated || !isWanted) return;
  if (run !== null && !dependencies.isAwaited(instance)) return;
  instance.notedRun = run;
  if (run !== null) migrated.noteRun(assignment, run === 'completed');
}

/** Call this when the instance would start. Returns whether it has completed instead. */
export function skipMigration(instance: InstanceOnNode, desired: DesiredState, nowMs: number) {
  const later = desired.migrated.findLaterRelease(instance.assignment);
  if (later === undefined) return false;
  const exit = { exitCode: 0, reason: '', attempts: 0 };
  instance.runtimeAssignment = instance.assignment;
  instance.warning = `skipped: version ${later} has run a later migration`;
  desired.saveFinalExit(instance, exit);
  instance.reportFinalExit(exit, nowMs);
  return true;
}
