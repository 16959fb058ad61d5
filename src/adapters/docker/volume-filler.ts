/**
 * Initialises an empty volume with the files and the owner that the image has at its path. Engines
 * do this only for their own volumes, so tendril has the engine fill such a volume, backed by a
 * temporary folder, for a container that never runs. `fillFolder` then moves the files in.
 *
 *  - docker/fill-once: No instance starts with a partly filled volume, and a volume with data is
 *    never filled.
 */
import { chmod, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import type { DeclaredVolume } from '../../core/model/spec/volume.ts';
import { fillFolder } from '../../io/fill-folder.ts';
import { hasFiles } from '../../io/has-files.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import type { EngineApi } from './engine/engine-api.ts';
import { found, succeeded } from './engine/engine-http.ts';

export interface FillRequest {
  /** The id of the image. */
  readonly image: string;
  /** The name of the instance's container. */
  readonly container: string;
  readonly onWarning?: ((warning: string) => void) | undefined;
}

export async function fillVolume(
  engine: EngineApi,
  volume: PlacedVolume & Pick<DeclaredVolume, 'accessFromImage'>,
  { container, image, onWarning }: FillRequest,
): Promise<void> {
  const { accessFromImage, path, serviceFolder, source } = volume;
  const helper = `${container}-fill`;
  const write = async (copy: string) => {
    // Remove any helper container and volume that a crash left behind.
    await removeHelper(engine, helper);
    await chmod(copy, 0o755); // the mode of a new volume of the engine, whatever the umask
    const draft = await stat(copy);
    try {
      await copyFromImage(engine, helper, image, { path, source: copy });
    } finally {
      await removeHelper(engine, helper);
    }
    const [{ gid, mode, uid }, current] = await Promise.all([stat(copy), stat(source)]);
    const isOwnerNew = uid !== 0 && uid !== current.uid;
    // A folder that the image lacks keeps the draft's access, which must not undo another
    // service's.
    const isAccessNew = accessFromImage && (gid !== draft.gid || mode !== draft.mode);
    if (!isOwnerNew && !isAccessNew && !(await hasFiles(copy))) return false;
    await removeDevices(copy).catch(ignore('EACCES'));
    // A folder owned by root stays writable for all users, like any new volume
    // (runtime/mount-volumes).
    if (uid === 0 && !accessFromImage) await chmod(copy, 0o777).catch(ignore('EPERM'));
    return true;
  };
  if (!(await fillFolder(source, { mayBeMounted: serviceFolder !== undefined, write })))
    onWarning?.(`the image's files were not copied to ${path}: its volume is not a plain folder`);
}

async function copyFromImage(
  engine: EngineApi,
  name: string,
  Image: string,
  { path, source }: PlacedVolume,
): Promise<void> {
  const body = { Name: name, DriverOpts: { type: 'none', o: 'bind', device: source } };
  succeeded(await engine.calls.call({ method: 'POST', path: '/volumes/create', body }));
  const Mounts = [{ Type: 'volume', Source: name, Target: path }];
  const outcome = await engine.createContainer(name, {
    Image,
    User: '0',
    Entrypoint: ['/dev/null'],
    HostConfig: { Mounts, NetworkMode: 'none' },
  });
  if (outcome.kind !== 'created')
    throw new CodedError('runtime_failed', `the engine did not create the container ${name}`);
  // Podman copies the files only when the container starts. The start itself then fails, because
  // /dev/null is not a program.
  if ((await engine.version()).isPodman) await engine.startContainer(name);
}

/** Removes the container and the engine's volume. The files in the folder stay. */
async function removeHelper(engine: EngineApi, name: string): Promise<void> {
  await engine.removeContainer(name);
  found(await engine.calls.call({ method: 'DELETE', path: `/volumes/${name}` }));
}

/**
 * Recursively deletes the device files that an image has put into a volume, because a process on
 * the node could open them.
 */
async function removeDevices(folder: string): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) await removeDevices(path);
    else if (entry.isBlockDevice() || entry.isCharacterDevice()) await rm(path);
  }
}

/** Returns a handler that rethrows all errors except those with these codes. */
function ignore(...codes: readonly string[]): (error: unknown) => void {
  return (error) => {
    if (!codes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  };
}
