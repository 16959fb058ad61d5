/** Unpacks a fixture of record-states.ts, so that it looks like this machine's own disks. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readRecorded } from '../formats/recorded.ts';
import type { Deployment } from '../rig/deployment.ts';
import { fakeClockVariables, writeClockOffset } from '../rig/fake-clocks.ts';
import { type RecordedState, type Recording, recordState } from './record-states.ts';
import { addOrchestrator, createDeployment, unpack, withOwnSrv } from './recordings.ts';

const DAY_MS = 86_400_000;

/**
 * Returns the fleet with all nodes off. With `daysAhead`, its clocks are at least that far ahead of
 * the machine's, and show the time of day of the recording.
 */
export async function openState(state: RecordedState, daysAhead?: number): Promise<Deployment> {
  const archive = await readRecorded(`${state}-0.1.0.tar.gz`, () => recordState(state));
  const shop = await createDeployment((directory) =>
    daysAhead === undefined ? {} : { env: fakeClockVariables(join(directory, 'clock')) },
  );
  try {
    unpack(archive, shop);
    const { nodes, recordedAtMs }: Recording = readJson(join(shop.directory, 'recording.json'));
    if (daysAhead !== undefined) {
      const days = daysAhead + Math.max(0, Math.ceil((Date.now() - recordedAtMs) / DAY_MS));
      const offsetS = Math.round((recordedAtMs + days * DAY_MS - Date.now()) / 1000);
      await writeClockOffset(join(shop.directory, 'clock'), offsetS);
    }
    for (const node of nodes) {
      const { directory } = await addOrchestrator(shop, node);
      hideCopy(directory, node.hasOwnSrv ? withOwnSrv(shop) : []);
    }
    return shop;
  } catch (error) {
    await shop.abandon();
    throw error;
  }
}

/** For a fleet that was opened with `daysAhead`. */
export async function advanceClocks({ directory }: Deployment, ms: number): Promise<void> {
  const file = join(directory, 'clock');
  await writeClockOffset(file, Number(readFileSync(file, 'utf8')) + ms / 1000);
}

/** An entry of `documents/volumes.json` in data format 4. */
interface UsedFolder {
  inode: string;
  location?: object;
  watched?: { path: string; filesAt?: object }[];
}

/**
 * A node recognises copied files by their inodes, times and mounts. It would treat its state as a
 * restored backup, and its host folder as missing, neither of which happens after a power cut.
 * `prefix` runs a command with the mounts of the node.
 */
function hideCopy(dataDirectory: string, prefix: readonly string[]): void {
  const documents = join(dataDirectory, 'documents');
  const { ctimeNs } = statSync(join(documents, 'copy-marker'), { bigint: true });
  writeFileSync(join(documents, 'copy-marker-time'), String(ctimeNs));

  const locate = (realPath: string) => {
    const findmnt = ['findmnt', '--json', '--output', 'TARGET,FSROOT', '--target', realPath];
    const [program = '', ...words] = [...prefix, ...findmnt];
    const { fsroot, target } = JSON.parse(execFileSync(program, words).toString()).filesystems.at(
      -1,
    );
    return { realPath, mountPoint: target, mountRoot: fsroot, createdAtNs: null, folderId: null };
  };
  const file = join(documents, 'volumes.json');
  if (!existsSync(file)) return;
  const volumes: Record<string, UsedFolder> = readJson(file);
  for (const [name, used] of Object.entries(volumes)) {
    for (const folder of used.watched ?? []) folder.filesAt &&= locate(folder.path);
    if (!used.location) continue;
    const path = realpathSync(join(dataDirectory, 'volumes', name));
    const { birthtimeNs, ino } = statSync(path, { bigint: true });
    used.inode = `${ino}-${birthtimeNs}`;
    used.location = locate(path);
  }
  writeFileSync(file, JSON.stringify(volumes));
}

function readJson(path: string) {
  return JSON.parse(readFileSync(path, 'utf8'));
}
