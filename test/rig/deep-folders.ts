/** Gives a folder a path far beyond PATH_MAX, as a hostile container can (ADR 0038). */
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Adds 90 KB to the folder's path, but only 30,000 characters. Returns a function that removes the
 * tree.
 */
export function moveDeep(folder: string): () => void {
  const outer = `${folder}-outer`;
  for (let depth = 0; depth < 350; depth += 1) {
    mkdirSync(outer);
    renameSync(folder, join(outer, '€'.repeat(85)));
    renameSync(outer, folder);
  }
  return () => void execFileSync('rm', ['-rf', folder]);
}
