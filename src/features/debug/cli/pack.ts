/** Reads a local file or folder as the entries of an archive. */

import { createReadStream } from 'node:fs';
import { lstat, readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { UploadGuard } from '../../../cli/upload-guard.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { TarEntry } from '../../../formats/tar.ts';
import { toLinuxMode, toSlashes } from '../../../io/local-paths.ts';
import { copyFailure } from './copy-failure.ts';

/**
 * Yields the archive entries for `source`, under the name `path`. Symbolic links are stored as
 * links.
 */
export async function* pack(
  guard: UploadGuard,
  source: string,
  path: string,
  skipped: (path: string, why: string) => void,
): AsyncGenerator<TarEntry> {
  try {
    const found = await lstat(source);
    const entry = {
      path,
      mode: toLinuxMode(found.mode),
      uid: 0,
      gid: 0,
      modifiedMs: found.mtimeMs,
      bytes: 0,
      target: '',
      content: [],
    };
    if (found.isFile())
      yield {
        ...entry,
        kind: 'file',
        bytes: found.size,
        content: contentOf(guard, source, found.size),
      };
    else if (found.isSymbolicLink())
      yield { ...entry, kind: 'symlink', target: toSlashes(await readlink(source)) };
    else if (found.isDirectory()) {
      // Emit no entry for `.`, so that the destination folder keeps its permissions.
      if (path !== '.') yield { ...entry, kind: 'folder' };
      for (const name of await readdir(source))
        yield* pack(guard, join(source, name), `${path}/${name}`, skipped);
    } else skipped(source, 'it is not a file, folder or link');
  } catch (error) {
    throw copyFailure(error, source);
  }
}

/** Yields exactly as many bytes as the header has announced, even if the file grows. */
async function* contentOf(
  guard: UploadGuard,
  source: string,
  bytes: number,
): AsyncGenerator<Uint8Array> {
  if (bytes === 0) return;
  await guard.refuseConfigFile(source);
  const file = createReadStream(source, { end: bytes - 1 });
  try {
    yield* guard.withoutTokens(source, file);
  } catch (error) {
    throw copyFailure(error, source);
  }
  if (file.bytesRead < bytes)
    throw new CodedError('copy_failed', `${source} shrank during the copy`);
}
