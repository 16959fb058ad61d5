/** Measures the folders of instances and tasks. Loaded on first use. */
import { execFile } from 'node:child_process';
import { lstat, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { limits } from '../../core/base/limits/limits.ts';
import type { DiskUse } from '../../core/model/messages/disk-use.ts';
import { overlaps } from '../../core/model/spec/host-folders.ts';
import type { WritablePlace } from '../../ports/runtime.ts';

/**
 * Adds up the disk usage of the folders in `places`. Relative paths are resolved against
 * `directory`, the data directory.
 */
export async function measurePlaces(
  directory: string,
  places: readonly WritablePlace[],
): Promise<DiskUse> {
  const { dev } = await stat(directory);
  const use = { bytes: 0, localBytes: 0 };
  for (const place of places) {
    const path = resolve(directory, place.path);
    const found = await lstat(path).catch(() => null);
    if (place.isHostFolder && (found?.dev !== dev || overlaps(path, resolve(directory)))) continue;
    const bytes = place.bytes ?? (found ? await measureFolder(path) : 0);
    use.bytes += bytes;
    // Count a folder that cannot be inspected as local, because this user may not be allowed to
    // read a container engine's folders.
    if ((found?.dev ?? dev) === dev) use.localBytes += bytes;
  }
  return use;
}

/**
 * Measures a folder with du(1), which follows no links, stays on one file system, and keeps a huge
 * folder from blocking this process. du exits with 1 if a file disappears during the scan, but
 * still prints the total.
 */
function measureFolder(path: string): Promise<number> {
  return new Promise((done, fail) => {
    const command = ['-c', 'exec nice du -skx "$0" 2>/dev/null', path];
    execFile('/bin/sh', command, { timeout: limits.diskMeasureMs }, (error, output) => {
      const kibibytes = Number.parseInt(output, 10);
      if (Number.isNaN(kibibytes)) fail(error ?? new Error(`du printed no size for ${path}`));
      else done(kibibytes * 1024);
    });
  });
}
