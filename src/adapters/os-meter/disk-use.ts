/** Measures the folders of instances and tasks. Loaded on first use. */
import { execFile } from 'node:child_process';
import { lstat, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { limits } from '../../core/base/limits/limits.ts';
import type { DiskUse } from '../../core/model/messages/disk-use.ts';
import { overlaps } from '../../core/model/spec/host-folders.ts';
import type { WritablePlace } from '../../ports/runtime.ts';

/** Relative paths begin at `directory`, the data directory. */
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
    // This user may not be allowed to read the folders of a container engine.
    if ((found?.dev ?? dev) === dev) use.localBytes += bytes;
  }
  return use;
}

/**
 * du(1) follows no links and stays on one file system, and a huge folder does not block this
 * process. It exits with 1 if a file disappears meanwhile, but still prints the sum.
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
