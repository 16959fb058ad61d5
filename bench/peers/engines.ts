/** A Docker engine on each machine of a system, both with the same image. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DockerRig, startDockerRig } from '../../test/rig/docker.ts';
import type { PeerMachine } from './machine.ts';
import type { AddCleanup, PeerMachines } from './system.ts';

export const IMAGE_NAME = 'tendril-bench:1';

export interface PeerEngines {
  readonly manager: DockerRig;
  readonly worker: DockerRig;
  readonly imageId: string;
  readonly version: string;
}

export async function startEngines(
  machines: PeerMachines,
  atEnd: AddCleanup,
): Promise<PeerEngines> {
  const start = async ({ host }: PeerMachine) => {
    const engine = await startDockerRig({ place: host });
    atEnd(() => engine.stop());
    return engine;
  };
  const manager = await start(machines.manager);
  const worker = await start(machines.worker);
  const imageId = await manager.makeBusyboxImage(IMAGE_NAME);
  const directory = await mkdtemp(join(tmpdir(), 'tendril-image-'));
  atEnd(() => rm(directory, { recursive: true }));
  await manager.docker('save', '--output', join(directory, 'image.tar'), IMAGE_NAME);
  await worker.docker('load', '--input', join(directory, 'image.tar'));
  const version = await manager.docker('version', '--format', '{{.Server.Version}}');
  return { manager, worker, imageId, version: `Docker ${version}` };
}
