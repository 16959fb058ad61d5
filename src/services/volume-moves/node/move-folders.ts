/** A node's own checks of the folders in a move, because the coordinator's view may be outdated. */
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { isEqual } from '../../../core/base/equal.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { overlaps } from '../../../core/model/spec/host-folders.ts';
import { fullVolumeName, possibleVolumesOf } from '../../../core/model/spec/volume.ts';
import { dataUserOf, foldersWrittenBy } from '../../../data/core/application-data.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import { withoutNested } from '../core/group.ts';
import type { MovedData } from '../core/schema.ts';

export interface MoveHost {
  readonly agent: Pick<AgentDriver, 'core' | 'holds' | 'noteData' | 'volumes'>;
  /** The node's data directory. */
  readonly directory: string;
}

const refusal = (problem: string) => new CodedError('conflict', problem);

/** The paths of the volumes and host folders. Rejects unless they are all of the services' data. */
export async function locateSources(host: MoveHost, data: MovedData): Promise<string[]> {
  const { volumes } = host.agent;
  const used = await checkServices(host, data);
  const reports = await volumes.list();
  const left = reports.find(({ name }) => used.includes(name) && !data.volumes.includes(name));
  if (left) throw refusal(`the volume ${left.name} is new; try again`);
  const paths: string[] = [];
  for (const volume of data.volumes) {
    if (!reports.some(({ name, state }) => name === volume && state !== 'missing'))
      throw refusal(`the volume ${volume} is missing`);
    paths.push(await volumes.files.locate(volume));
  }
  paths.push(...data.hostFolders);
  const mounts = await readFile('/proc/self/mounts', 'utf8');
  for (const path of paths) {
    if (!(await stat(path)).isDirectory()) throw refusal(`${path} is not a folder`);
    if (mounts.includes(` ${path.replaceAll(' ', '\\040')}/`))
      throw refusal(`a file system is mounted inside ${path}, and would be left behind`);
  }
  return paths;
}

/** Rejects if the move would overwrite anything. */
export async function checkTarget(host: MoveHost, data: MovedData): Promise<void> {
  await checkServices(host, data);
  const taken = (await host.agent.volumes.list()).find(({ name }) => data.volumes.includes(name));
  if (taken) throw refusal(`it already has a volume ${taken.name}`);
  const others = host.agent.core.assignments
    .map(dataUserOf)
    .filter(({ owner }) => !data.owners.includes(owner));
  for (const path of data.hostFolders) {
    if (foldersWrittenBy(others).hostFolders.some((other) => overlaps(other, path)))
      throw refusal(`another service writes to ${path}`);
    const names = await readdir(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return [];
      throw error;
    });
    if (names.some((name) => name !== 'lost+found')) throw refusal(`${path} is not empty`);
  }
}

/** The volumes for which an instance on this node declares a seed. */
export function listSeededVolumes({ agent }: MoveHost): string[] {
  return agent.core.assignments.flatMap((assignment) => {
    const { blobs = [], volumes } = assignment.spec;
    return volumes
      .filter((volume) => blobs.some(({ isSeed, path }) => isSeed && path === volume.path))
      .map((volume) => fullVolumeName(dataUserOf(assignment).owner, volume));
  });
}

/** Returns the volumes that the services may use. */
async function checkServices({ agent, directory }: MoveHost, data: MovedData): Promise<string[]> {
  const users = agent.core.assignments.map(dataUserOf).filter((u) => data.owners.includes(u.owner));
  const absent = data.owners.find((owner) => !users.some((user) => user.owner === owner));
  if (absent) throw new CodedError('unavailable', `it has no instance of ${absent}`);
  if (!isEqual(withoutNested(foldersWrittenBy(users).hostFolders), data.hostFolders))
    throw refusal('its instances use other host folders than the orchestrator expects');
  const own = await realpath(directory);
  const inner = data.hostFolders.find((path) => overlaps(path, own));
  if (inner) throw refusal(`${inner} overlaps the data directory of the node`);
  return users.flatMap(({ owner, spec }) =>
    possibleVolumesOf(spec).map((volume) => fullVolumeName(owner, volume)),
  );
}
