/** Creates the container runtime of either backend (ADR 0037). */
import { join } from 'node:path';
import {
  ContainerRuntime,
  type ContainerRuntimeComponents,
} from '../../adapters/docker/container-runtime.ts';
import { Listeners } from '../../adapters/native/linux/listeners.ts';
import { createOciRuntime, type OciRuntimeComponents } from '../../adapters/oci/oci-runtime.ts';
import { endProcesses } from '../../adapters/shared/linux/process-tree.ts';
import type { Runtime } from '../../ports/runtime.ts';
import type { ContainerBackend } from '../up/profile.ts';
import type { InstanceHome } from './agent.ts';

export interface ContainerBackendSettings {
  readonly machine: InstanceHome;
  readonly containers: ContainerBackend;
  readonly dockerHost: string | undefined;
}

/** Tasks have their own runtimes, so that the agent does not mistake them for instances. */
export function taskHomeOf({ directory, uid }: InstanceHome): InstanceHome {
  return { directory: join(directory, 'tasks'), uid: `${uid}-tasks` };
}

export function layersOf(machine: InstanceHome): string {
  return join(machine.directory, 'layers');
}

/** `home` is the machine's own, or that of its tasks. Both use the machine's layers. */
export function createContainerRuntime(
  given: Pick<ContainerRuntimeComponents, 'clock' | 'images' | 'listServers'> &
    Pick<OciRuntimeComponents, 'loop'>,
  { containers, dockerHost, machine }: ContainerBackendSettings,
  home: InstanceHome,
): Runtime {
  const listeners = new Listeners(given.clock);
  const components: ContainerRuntimeComponents = {
    ...given,
    listeningPorts: (pid) => listeners.portsOf(pid),
    endProcesses: (pid) => endProcesses(given.clock, pid),
  };
  const placeOf = ({ directory, uid }: InstanceHome) => ({
    node: uid,
    directory: join(directory, 'container'),
  });
  const services = home.uid === machine.uid ? undefined : placeOf(machine);
  if (containers === 'engine')
    return new ContainerRuntime(components, {
      node: home.uid,
      directory: join(home.directory, 'container-files'),
      dockerHost,
      servicesNode: services?.node,
    });
  return createOciRuntime(
    { ...components, loop: given.loop },
    {
      ...placeOf(home),
      services,
      layers: layersOf(machine),
    },
  );
}
