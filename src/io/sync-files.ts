/** Syncs many files to disk at once. `replaceFile` covers a single file. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/**
 * Concurrent syncs share one commit of the file system's journal, whereas sequential ones each wait
 * for the disk.
 */
const CONCURRENT_SYNCS = 16;

/** Rejects only after all syncs have ended, so that the caller can safely remove the files. */
export async function syncEach<T>(
  items: readonly T[],
  sync: (item: T) => Promise<void>,
): Promise<void> {
  for (let at = 0; at < items.length; at += CONCURRENT_SYNCS) {
    const results = await Promise.allSettled(items.slice(at, at + CONCURRENT_SYNCS).map(sync));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }
}

/**
 * Syncs the whole file system that contains `path`. Use it for files that another program wrote,
 * which tendril may not be allowed to open. If `path` is null or inaccessible, all file systems are
 * synced. Runs sync(1), because Node has no syncfs(2), and does nothing if that program is missing.
 */
export async function syncFileSystem(path: string | null): Promise<void> {
  const sync = (...words: string[]) =>
    promisify(execFile)('sync', words).then(
      () => true,
      () => false,
    );
  if (path === null || !(await sync('-f', path))) await sync();
}
