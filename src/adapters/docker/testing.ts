/** What the container runtime gets from this machine, for its tests. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryDisk } from '../../sim/memory/disk.ts';
import { MemoryStore } from '../../sim/memory/store.ts';
import { Listeners } from '../native/linux/listeners.ts';
import { endProcesses } from '../shared/linux/process-tree.ts';
import { systemClock } from '../system-clock/clock.ts';
import type { ContainerRuntimeComponents } from './container-runtime.ts';
import { PulledImages } from './images/pulled-images.ts';

const listeners = new Listeners(systemClock);

export const components: ContainerRuntimeComponents = {
  clock: systemClock,
  listeningPorts: (pid) => listeners.portsOf(pid),
  endProcesses: (pid) => endProcesses(systemClock, pid),
  images: new PulledImages(new MemoryStore(new MemoryDisk(systemClock))),
};

/** Is created only for a container with single files. */
export const filesDirectory = join(tmpdir(), 'tendril-container-files');
