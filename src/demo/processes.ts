/**
 * Finds the processes of a demo: nodes by their data directory, and instances by the mark in their
 * environment. So it also finds nodes that the user has restarted, and the processes of a demo that
 * has crashed.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { NATIVE_RUNTIMES } from '../adapters/native/launcher.ts';
import { Listeners } from '../adapters/native/linux/listeners.ts';
import { claimedIds, releaseId } from '../adapters/native/linux/service-user.ts';
import { Cgroups, cgroupMembers, removeCgroups } from '../adapters/shared/linux/cgroup.ts';
import { findProcesses, signalProcess } from '../adapters/shared/linux/proc.ts';
import { systemClock } from '../adapters/system-clock/clock.ts';
import { CodedError } from '../core/model/errors.ts';

const GONE_BOUND_MS = 10_000;
const CHECK_MS = 10;

/** The config file of a demo. Only its nodes have this path in their environment. */
export function configFileOf(directory: string): string {
  return join(directory, 'config.yaml');
}

/** The process ids of the running nodes, by data directory. */
export function findNodes(directory: string): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const { pid } of findProcesses({ TENDRIL_CONFIG: configFileOf(directory) }, null)) {
    // The user's shells may have the same environment, because the demo suggests it.
    const words = commandLine(pid);
    const dataDirectory = words[words.indexOf('--data-dir') + 1] ?? '';
    if (words.includes('up') && dataDirectory.startsWith(`${directory}/`))
      found.set(dataDirectory, pid);
  }
  return found;
}

/** Kills the node and its instances, like a power cut. */
export async function killNode(directory: string, dataDirectory: string): Promise<void> {
  await untilGone(() => {
    const pid = findNodes(directory).get(dataDirectory);
    if (pid !== undefined) signalProcess(pid, 'SIGKILL');
    return pid === undefined;
  });
  await killInstances(dataDirectory);
}

/** Kills the nodes first, because they would restart their instances. */
export async function killAll(directory: string): Promise<void> {
  await untilGone(() => {
    const pids = [...findNodes(directory).values()];
    for (const pid of pids) signalProcess(pid, 'SIGKILL');
    return pids.length === 0;
  });
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) await killInstances(join(directory, entry.name));
}

async function killInstances(dataDirectory: string): Promise<void> {
  const uid = uidOf(dataDirectory);
  if (uid === null) return;
  await removeBuiltinContainers(uid, dataDirectory);
  const groups = NATIVE_RUNTIMES.flatMap((runtime) =>
    Cgroups.detect(`tendril-${uid}-${runtime}`).leftovers(new Set()),
  );
  await untilGone(() => {
    const marked = findProcesses({ TENDRIL_NODE: uid }, null).map(({ pid }) => pid);
    for (const pid of [...marked, ...cgroupMembers(groups)]) signalProcess(pid, 'SIGKILL');
    return marked.length === 0 && removeCgroups(groups);
  });
  for (const [owner, id] of claimedIds(`${uid}/`)) releaseId(owner, id);
  await removeContainers(uid);
}

/** The runtime also removes their mounts, networks and firewall rules. */
async function removeBuiltinContainers(node: string, dataDirectory: string): Promise<void> {
  const directory = join(dataDirectory, 'container');
  if (!existsSync(directory)) return;
  const { createOciRuntime } = await import('../adapters/oci/oci-runtime.ts');
  const listeners = new Listeners(systemClock);
  const runtime = createOciRuntime(
    { clock: systemClock, listeningPorts: (pid) => listeners.portsOf(pid) },
    { node, directory, layers: join(dataDirectory, 'layers') },
  );
  try {
    await runtime.open({ exited: () => undefined });
    for (const { id } of await runtime.list()) await runtime.remove(id);
  } finally {
    await runtime.close();
  }
}

async function removeContainers(uid: string): Promise<void> {
  const { engineSocketPath } = await import('../adapters/docker/engine/engine-socket.ts');
  const { EngineApi } = await import('../adapters/docker/engine/engine-api.ts');
  const { NODE_LABEL } = await import('../adapters/docker/container-config.ts');
  const socket = engineSocketPath(process.env.DOCKER_HOST);
  if (!socket.ok) return;
  const engine = new EngineApi(socket.value);
  try {
    for (const { Id } of await engine.listContainers(`${NODE_LABEL}=${uid}`))
      await engine.removeContainer(Id);
  } catch (error) {
    // Without an engine there are no containers.
    if (!(error instanceof CodedError && error.code === 'unavailable')) throw error;
  } finally {
    engine.close();
  }
}

/** null: the node has not saved its uid yet, so it has no instances. */
function uidOf(dataDirectory: string): string | null {
  try {
    const profile: unknown = JSON.parse(
      readFileSync(join(dataDirectory, 'documents', 'node.json'), 'utf8'),
    );
    const uid =
      typeof profile === 'object' && profile !== null && 'uid' in profile ? profile.uid : null;
    return typeof uid === 'string' ? uid : null;
  } catch {
    return null;
  }
}

function commandLine(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}

async function untilGone(isGone: () => boolean): Promise<void> {
  for (let waitedMs = 0; !isGone(); waitedMs += CHECK_MS) {
    if (waitedMs >= GONE_BOUND_MS) throw new Error('a demo process did not exit after SIGKILL');
    await delay(CHECK_MS);
  }
}
