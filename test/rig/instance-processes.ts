/**
 * Which processes belong to instances, read from the marks that tendril puts into the environment
 * (proc(5)). One search serves all nodes of a deployment: on a busy machine a search per node takes
 * more time than what the test is about.
 */
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { ContainerCgroups } from '../../src/adapters/oci/container-cgroups.ts';
import { ContainerFolders, ROOTS } from '../../src/adapters/oci/container-folders.ts';
import { containerName } from '../../src/adapters/shared/containers/container-settings.ts';
import { Cgroups, removeCgroups } from '../../src/adapters/shared/linux/cgroup.ts';
import { memoryFolders, removeFolders } from '../../src/adapters/shared/linux/memory-folders.ts';
import { until } from './until.ts';

export interface InstanceProcess {
  readonly pid: number;
  /** The id of its instance. */
  readonly instance: string;
}

const SEARCHES_MAX = 20;

/**
 * Of the nodes with these ids; those that instances have started included. Sorted by process id.
 */
export function instanceProcesses(nodeIds: ReadonlySet<string>): InstanceProcess[] {
  // While a process loads another program, its environment is empty: then another search follows.
  for (let search = 1; ; search++) {
    const found: InstanceProcess[] = [];
    let isComplete = true;
    for (const pid of readdirSync('/proc').map(Number)) {
      if (!Number.isInteger(pid)) continue;
      const path = `/proc/${pid}/environ`;
      const environment = readOrNull(path);
      if (environment === null) continue;
      if (environment === '' && isLoading(pid, path)) isComplete = false;
      const instance = markOf('TENDRIL_INSTANCE', environment);
      // Those of tasks have a mark of their own.
      const node = markOf('TENDRIL_NODE', environment)?.replace(/-tasks$/, '') ?? '';
      if (instance !== null && nodeIds.has(node)) found.push({ pid, instance });
    }
    if (isComplete || search === SEARCHES_MAX) return found.sort((a, b) => a.pid - b.pid);
  }
}

/** Removes the control groups of processes that a killed node has left. They have to be empty. */
export function removeInstanceGroups(nodeId: string): void {
  for (const group of Cgroups.detect(`tendril-${nodeId}-process`).leftovers(new Set()))
    removeCgroups([group]);
}

/** null when the process has ended, or is a thread of the kernel. */
function readOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}

/**
 * Whether it has a program without an environment and arguments, or had one a moment ago: then its
 * environment is there now.
 */
function isLoading(pid: number, environmentPath: string): boolean {
  try {
    if (readlinkSync(`/proc/${pid}/exe`) === '') return false;
    return readOrNull(`/proc/${pid}/cmdline`) === '' || readOrNull(environmentPath) !== '';
  } catch {
    return false; // it has ended
  }
}

function markOf(name: string, environment: string): string | null {
  const start = `\0${environment}`.indexOf(`\0${name}=`);
  if (start === -1) return null;
  const from = start + name.length + 1;
  const end = environment.indexOf('\0', from);
  return environment.slice(from, end === -1 ? undefined : end);
}

/** Kills and unmounts the containers that a killed node without an engine has left. */
export async function removeOciContainers(nodeId: string): Promise<void> {
  for (const node of [nodeId, `${nodeId}-tasks`]) {
    const cgroups = new ContainerCgroups(node);
    for (const id of cgroups.listIds())
      await until(`${id} has exited`, () => cgroups.kill(id), 10_000);
    cgroups.removeParents();
    const prefix = containerName(node, '');
    for (const name of existsSync(ROOTS) ? readdirSync(ROOTS) : [])
      if (name.startsWith(prefix))
        await new ContainerFolders(node, name.slice(prefix.length)).unmount();
    removeFolders(memoryFolders('containers'), node, () => true);
  }
}
