/**
 * Mounts a part of a volume. An engine resolves the source of a mount by its path, at every start
 * and every copy of files, while another container may be replacing a folder of that path with a
 * link. So the node opens the part without following links, and mounts the open file at a path that
 * no container can change:
 *
 *   /run/tendril-subpaths/CONTAINER/HASH
 *
 * `CONTAINER` is a tmpfs, so that an engine that does not see the node's mounts finds no `HASH`
 * instead of an empty folder. It is outside /run/tendril, where recursive deletions would reach the
 * data.
 *
 *  - docker/subpath-stays-inside: No link in a volume can make the node create, or the engine
 *    mount, anything outside that volume.
 *  - docker/no-overlong-mounts: A subpath that was moved into a very deep folder does not keep
 *    other containers from starting (ADR 0038).
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { constants, existsSync } from 'node:fs';
import { chmod, type FileHandle, mkdir, open, rmdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { partsOf, requirePath } from '../../../core/model/spec/paths.ts';
import { parseMountTable } from '../../../formats/mount-table.ts';
import { systemCode } from '../../../io/system-code.ts';
import { detachCommandOf } from '../linux/detach-command.ts';
import { readMountLines } from '../linux/mount-lines.ts';
import { instanceOfContainer } from './container-settings.ts';

export const SUBPATHS_FOLDER = '/run/tendril-subpaths';
/** Opens a file of any type without side effects, and with `O_NOFOLLOW` even a link (open(2)). */
export const O_PATH = 0o10000000;

/** The instance whose subpath had to be detached, by its namespace. */
const offenders = new Map<string, string>();
const scans = new SerialQueue();

export interface VolumePart {
  /** The folder of the volume on the node. */
  readonly source: string;
  readonly subpath: string;
}

/** The path from which the engine mounts this part of a volume. */
export function subpathSourceOf(container: string, { source, subpath }: VolumePart): string {
  const hash = createHash('sha256').update(`${source}/${requirePath(subpath, 'entry')}`);
  return join(SUBPATHS_FOLDER, container, hash.digest('hex').slice(0, 16));
}

/**
 * Provides the sources for the next start of a container, and creates missing folders. Rejects with
 * `node_unsuitable` if the node cannot mount, and with `runtime_failed` at a link.
 */
export async function mountSubpaths(
  container: string,
  parts: readonly VolumePart[],
): Promise<void> {
  if (process.getuid?.() !== 0) throw cannotMount('Tendril does not run as root');
  const offender = offenders.get(namespaceOfId(instanceOfContainer(container)));
  if (offender) throw cannotMount(`a subpath of ${offender} was moved into too deep a folder`);
  await unmountSubpaths(container); // a folder may have been replaced since the last start
  const home = join(SUBPATHS_FOLDER, container);
  await mkdir(home, { recursive: true, mode: 0o700 });
  await runMountTool('mount', ['-t', 'tmpfs', '-o', 'size=4k,mode=700', 'tendril', home]);
  for (const part of parts) {
    const target = subpathSourceOf(container, part);
    if (existsSync(target)) continue;
    const file = await openPart(part);
    try {
      const wanted = await file.stat({ bigint: true });
      await (wanted.isDirectory() ? mkdir(target) : writeFile(target, ''));
      await runMountTool('mount', ['--no-canonicalize', '--bind', '/proc/self/fd/3', target], file);
      const mounted = await stat(target, { bigint: true });
      if (mounted.dev !== wanted.dev || mounted.ino !== wanted.ino)
        throw cannotMount('mount has resolved the path again');
    } finally {
      await file.close();
    }
  }
}

/** A running container keeps its own mounts. */
export async function unmountSubpaths(container: string): Promise<void> {
  const home = join(SUBPATHS_FOLDER, container);
  if (!existsSync(home)) return;
  const [own, parent] = await Promise.all([stat(home), stat(SUBPATHS_FOLDER)]);
  if (own.dev !== parent.dev) await runMountTool(...detachCommandOf(home));
  await rmdir(home);
}

/**
 * Call this before an OCI runtime reads the node's mount table (docker/no-overlong-mounts).
 * Never rejects, because the runtime may succeed regardless.
 */
export async function detachOverlongSubpaths(): Promise<void> {
  if (!existsSync(SUBPATHS_FOLDER)) return;
  await scans.run(async () => {
    for await (const container of findOverlongSubpaths())
      await unmountSubpaths(container).catch(() => undefined); // the next start tries again
  });
}

/** Yields the names of their containers, and records the offenders. */
async function* findOverlongSubpaths(): AsyncGenerator<string> {
  let container = '';
  try {
    for await (const { isOverlong, text } of readMountLines('self')) {
      const point = parseMountTable(text)[0]?.point ?? '';
      if (!point.startsWith(`${SUBPATHS_FOLDER}/`)) continue;
      [container = ''] = partsOf(point.slice(SUBPATHS_FOLDER.length));
      if (!isOverlong) continue;
      const id = instanceOfContainer(container);
      offenders.set(namespaceOfId(id), id);
      yield container;
    }
  } catch (error) {
    // The kernel cannot print the next line. A subpath usually follows its container's tmpfs.
    if (container !== '' && systemCode(error) === 'ENOMEM') yield container;
  }
}

export function cannotMount(cause: string): CodedError {
  return new CodedError(
    'node_unsuitable',
    `the node cannot mount volumes[].subpath (${cause}); mount the whole volume instead`,
  );
}

/** Opens each folder through its parent's descriptor (docker/subpath-stays-inside). */
async function openPart({ source, subpath }: VolumePart): Promise<FileHandle> {
  let file = await open(source, O_PATH | constants.O_DIRECTORY);
  try {
    for (const name of partsOf(subpath)) {
      const parent = file;
      const path = `/proc/self/fd/${parent.fd}/${name}`;
      const isNew = await mkdir(path).then(
        () => true,
        (error: unknown) => (systemCode(error) === 'EEXIST' ? false : Promise.reject(error)),
      );
      file = await open(path, O_PATH | constants.O_NOFOLLOW);
      await parent.close();
      const found = await file.stat();
      if (!found.isDirectory() && !found.isFile())
        throw new CodedError(
          'runtime_failed',
          `the subpath ${subpath} leads through ${name}, which is a link or a special file; replace it with a folder`,
        );
      // Like a new volume, because the user of the container is unknown.
      if (isNew && found.isDirectory()) await chmod(`/proc/self/fd/${file.fd}`, 0o777);
    }
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** `file` becomes the program's descriptor 3. */
async function runMountTool(program: string, words: string[], file?: FileHandle): Promise<void> {
  const child = spawn(program, words, {
    stdio: ['ignore', 'ignore', 'pipe', file?.fd ?? 'ignore'],
  });
  const [output, [exitCode]] = await Promise.all([
    child.stderr && text(child.stderr),
    once(child, 'exit'),
  ]).catch((error: unknown) => Promise.reject(cannotMount(`${program}: ${systemCode(error)}`)));
  if (exitCode !== 0) throw cannotMount(output?.split('\n')[0] || `${program} failed`);
}
