/** Reads /proc and /sys, where a missing file means that the machine lacks something. */
import { readdirSync, readFileSync, realpathSync } from 'node:fs';

/** Lists a folder's entries in numeric order, so that `video2` comes before `video10`. */
export function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  } catch {
    return [];
  }
}

export function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch {
    return '';
  }
}

/** The path with all links resolved; empty if there is no such file. */
export function targetOf(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return '';
  }
}
