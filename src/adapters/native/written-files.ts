/**
 * Reads files that a program has left in its working folder. Links and files of other users are
 * refused, because the program may have linked to files that only tendril may read.
 */

import { closeSync, constants, createReadStream, fstatSync, openSync } from 'node:fs';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { partsOf, requirePath, type SafePath } from '../../core/model/spec/paths.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import { at, openFolder } from './instance-files.ts';

export async function* readWrittenFile(
  instance: Pick<NativeInstance, 'folders'> | undefined,
  path: string,
): AsyncGenerator<Uint8Array> {
  const relative = requirePath(path, 'relative');
  const file = instance ? openWrittenFile(instance.folders.work, relative) : null;
  if (file === null) throw new CodedError('not_found', `file ${path} in the working directory`);
  const { size } = fstatSync(file);
  if (size > limits.blobBytes) {
    closeSync(file);
    throw new CodedError(
      'too_large',
      `${path} has ${size} bytes; the maximum is ${limits.blobBytes}`,
    );
  }
  for await (const chunk of createReadStream('', { fd: file })) yield chunk as Buffer;
}

/**
 * Opens a file in the working folder and returns its descriptor. Returns null if the file does not
 * exist, or is not a regular file owned by the instance.
 */
function openWrittenFile(workFolder: string, path: SafePath<'relative'>): number | null {
  const names = partsOf(path);
  const last = names.pop();
  if (last === undefined) return null;
  const open: number[] = [];
  try {
    let folder = openFolder(workFolder);
    open.push(folder);
    const { uid } = fstatSync(folder);
    for (const name of names) {
      folder = openFolder(at(folder, name));
      open.push(folder);
    }
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const file = openSync(at(folder, last), flags);
    const found = fstatSync(file);
    if (found.isFile() && found.uid === uid) return file;
    closeSync(file);
    return null;
  } catch {
    return null;
  } finally {
    for (const folder of open) closeSync(folder);
  }
}
