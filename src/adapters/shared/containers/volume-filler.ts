/**
 * Initialises an empty volume with the files and the owner that the image has at its path.
 *
 *  - docker/fill-once: No instance starts with a partly filled volume, and a volume with data is
 *    never filled.
 */
import { chmod, lstat, readdir, rm, stat } from 'node:fs/promises';
import type { DeclaredVolume } from '../../../core/model/spec/volume.ts';
import { fillFolder } from '../../../io/fill-folder.ts';
import { hasFiles } from '../../../io/has-files.ts';
import { systemCode } from '../../../io/system-code.ts';
import type { PlacedVolume } from '../../../ports/volume-folders.ts';

export interface FillRequest {
  /** Copies the image's folder `path`, with its owner and mode, onto the empty folder `source`. */
  readonly copyFromImage: (volume: PlacedVolume) => Promise<void>;
  readonly onWarning?: ((warning: string) => void) | undefined;
}

export async function fillVolume(
  volume: PlacedVolume & Pick<DeclaredVolume, 'accessFromImage'>,
  { copyFromImage, onWarning }: FillRequest,
): Promise<void> {
  const { accessFromImage, path, serviceFolder, source } = volume;
  const write = async (copy: string) => {
    await chmod(copy, 0o755); // the mode of a new volume of the engine, whatever the umask
    const draft = await stat(copy);
    await copyFromImage({ path, source: copy });
    const [{ gid, mode, uid }, current] = await Promise.all([stat(copy), stat(source)]);
    const isOwnerNew = uid !== 0 && uid !== current.uid;
    // A folder that the image lacks keeps the draft's access, which must not undo another
    // service's.
    const isAccessNew = accessFromImage && (gid !== draft.gid || mode !== draft.mode);
    if (!isOwnerNew && !isAccessNew && !(await hasFiles(copy))) return false;
    await removeDevices(Buffer.from(copy)).catch(ignore('EACCES'));
    // A folder owned by root stays writable for all users, like any new volume
    // (runtime/mount-volumes).
    if (uid === 0 && !accessFromImage) await chmod(copy, 0o777).catch(ignore('EPERM'));
    return true;
  };
  if (!(await fillFolder(source, { mayBeMounted: serviceFolder !== undefined, write })))
    onWarning?.(`the image's files were not copied to ${path}: its volume is not a plain folder`);
}

/**
 * Recursively deletes the device files that an image has put into a volume, because a process on
 * the node could open them.
 */
async function removeDevices(folder: Buffer): Promise<void> {
  // Names stay bytes, because invalid UTF-8 would be decoded to the name of another folder.
  for (const name of await readdir(folder, { encoding: 'buffer' })) {
    const path = Buffer.concat([folder, Buffer.from('/'), name]);
    const entry = await lstat(path);
    if (entry.isDirectory()) await removeDevices(path);
    else if (entry.isBlockDevice() || entry.isCharacterDevice()) await rm(path);
  }
}

/** Returns a handler that rethrows all errors except those with these codes. */
function ignore(...codes: readonly string[]): (error: unknown) => void {
  return (error) => {
    if (!codes.includes(systemCode(error))) throw error;
  };
}
