/**
 * Chooses between a container engine and the built-in backend (ADR 0037).
 *
 *  - backend/chosen-once: A node uses the built-in backend only after it has stored that choice,
 *    or while that backend has containers. A stored choice changes only on request, and only if
 *    the old backend runs no container.
 *  - backend/refusal-never-fatal: A node that refuses a change starts with its old backend.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isEngineInstalled } from '../../adapters/docker/engine/engine-presence.ts';
import { PulledImages } from '../../adapters/docker/images/pulled-images.ts';
import { FileStore } from '../../adapters/file-store/store.ts';
import { detectOci } from '../../adapters/oci/machine-support.ts';
import { readStoredAssignments } from '../../core/agent/stored-assignments.ts';
import { must } from '../../core/base/assert.ts';
import { listNames } from '../../core/base/list-names.ts';
import { engineNeedOf } from '../../core/model/engine-need.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Runtime } from '../../ports/runtime.ts';
import type { Store } from '../../ports/store.ts';
import { readText } from '../documents.ts';
import type { InstanceHome } from '../worker/agent.ts';
import {
  type ContainerBackendSettings,
  createContainerRuntime,
  taskHomeOf,
} from '../worker/container-runtimes.ts';
import { type ContainerBackend, type Profile, readProfile, writeProfile } from './profile.ts';
import type { UpOptions } from './update-profile.ts';

/** A hanging engine must not delay the start until the watchdog kills the node. */
const RESPONSE_TIMEOUT_MS = 20_000;

interface BackendComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
}

/** Returns the profile with its backend. That stays undefined while the machine has neither. */
export async function settleContainerBackend(
  components: BackendComponents,
  { containers: requested, directory, dockerHost }: UpOptions,
  profile: Profile,
): Promise<Profile> {
  const { logger, store } = components;
  const machine = { directory, uid: profile.uid };
  // A restored node has no stored choice, and perhaps no records of the containers that still run.
  const isInUse = profile.containers === undefined && (await hasBuiltinContainers(machine));
  if (isInUse && requested === 'engine')
    logger.warn(
      { containers: 'builtin', problem: 'containers are still running' },
      'keeping the container backend',
    );
  const containers = isInUse
    ? 'builtin'
    : (requested ?? profile.containers ?? (profile.works ? findDefault(dockerHost) : undefined));
  if (containers === undefined || containers === profile.containers) return profile;
  const old = profile.containers ?? (isInUse ? 'builtin' : 'engine');
  try {
    if (requested && containers !== old)
      await requireSafeChange(components, { containers: old, dockerHost, machine }, requested);
    // Other changed settings are stored only once the node runs with them.
    await writeProfile(store, { ...must(await readProfile(store), 'the profile'), containers });
    logger.info({ containers }, 'chose the container backend');
    return { ...profile, containers };
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error);
    logger.warn({ containers: old, problem }, 'keeping the container backend');
    return isInUse ? { ...profile, containers } : profile;
  }
}

async function hasBuiltinContainers(machine: InstanceHome): Promise<boolean> {
  if (!detectOci().available) return false;
  const { ContainerCgroups } = await import('../../adapters/oci/container-cgroups.ts');
  return [machine, taskHomeOf(machine)].some(
    ({ uid }) => new ContainerCgroups(uid).listIds().length > 0,
  );
}

function findDefault(dockerHost: string | undefined): ContainerBackend | undefined {
  if (isEngineInstalled(dockerHost)) return 'engine';
  return detectOci().available ? 'builtin' : undefined;
}

async function requireSafeChange(
  { clock, store }: BackendComponents,
  old: ContainerBackendSettings,
  containers: ContainerBackend,
): Promise<void> {
  const { dockerHost, machine } = old;
  const wanted = await query(clock, { ...old, containers }, machine, (runtime) => runtime.detect());
  if (!wanted.available) throw new Error(`${containers} is not available: ${wanted.detail}`);
  if (containers === 'builtin') {
    const saved = await readText(store, 'assignments.json');
    for (const { service, spec } of saved === null
      ? []
      : readStoredAssignments(saved).assignments) {
      const need = engineNeedOf(spec);
      if (need) throw new Error(`${service} needs Docker or Podman for ${need.purpose}`);
    }
    if (!isEngineInstalled(dockerHost)) return;
  }
  for (const home of [machine, taskHomeOf(machine)].filter((one) => existsSync(one.directory))) {
    const found = await query(clock, old, home, async (runtime) => {
      await runtime.open({ exited: () => undefined });
      return runtime.list();
    });
    const ids = found.flatMap(({ id, running }) => (running ? id : []));
    if (ids.length > 0) throw new Error(`containers are still running: ${listNames(ids)}`);
  }
}

async function query<T>(
  clock: Clock,
  settings: ContainerBackendSettings,
  home: InstanceHome,
  ask: (runtime: Runtime) => Promise<T>,
): Promise<T> {
  const images = new PulledImages(new FileStore(join(settings.machine.directory, 'images')));
  const runtime = createContainerRuntime({ clock, images }, settings, home);
  let cancelTimer = () => {};
  const timedOut = new Promise<never>((_, reject) => {
    cancelTimer = clock.startTimer(RESPONSE_TIMEOUT_MS, () =>
      reject(new Error(`the backend ${settings.containers} does not respond`)),
    );
  });
  try {
    return await Promise.race([ask(runtime), timedOut]);
  } finally {
    cancelTimer();
    await runtime.close();
  }
}
