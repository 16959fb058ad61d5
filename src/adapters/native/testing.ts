/** Functions for the tests of the native runtimes. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { RuntimeName } from '../../core/model/spec/service.ts';
import { findProcesses } from '../shared/linux/proc.ts';
import { marks } from './environment.ts';

export { systemClock as clock } from '../system-clock/clock.ts';

export async function leftovers(
  runtime: RuntimeName,
  directory: string,
  nodeUid: string,
  id: string,
): Promise<string[]> {
  const processes = findProcesses(marks(nodeUid, runtime, id), null).map(
    ({ pid }) => `process ${pid}`,
  );
  const groups = ['memory', 'cpu'].map(
    (controller) => `/sys/fs/cgroup/${controller}/tendril-${nodeUid}-${runtime}`,
  );
  return [...processes, ...[join(directory, id), ...groups].filter((path) => existsSync(path))];
}
