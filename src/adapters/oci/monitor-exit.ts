/** Reads the exit of a container from the file that its monitor has written (monitor.ts). */
import { join } from 'node:path';
import type { RuntimeExit } from '../../ports/runtime.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import { type InstanceRun, shellExit, unwitnessedExit } from '../shared/supervisor/run.ts';
import type { LeaderEnd } from '../shared/supervisor/supervisor.ts';

export function exitFileOf({ folders }: NativeInstance): string {
  return join(folders.own, 'exit');
}

export function readMonitorExit(
  instance: NativeInstance,
  { cgroups }: InstanceRun,
  end: LeaderEnd,
): RuntimeExit {
  const [, code, isInterrupted] =
    /^(\d+)( interrupted)?\n$/.exec(readOrNull(exitFileOf(instance)) ?? '') ?? [];
  // A database that exits with 0 when the machine shuts down has not completed its work.
  if (isInterrupted) return { exitCode: null, reason: 'was interrupted', isInterrupted: true };
  if (code) return shellExit(Number(code), cgroups);
  if (typeof end === 'string') return unwitnessedExit(end, cgroups);
  if (end.code !== null) return shellExit(end.code, cgroups); // the disk is full
  return { exitCode: null, reason: `its monitor was killed by ${end.signal}`, isInterrupted: true };
}
