/** A folder of files that pure code can read, whether it is on a disk or in memory. */

/** What is at a path. `mode` has the permission bits, such as 0o755. */
export type PathFacts =
  | { readonly type: 'file'; readonly mode: number; readonly bytes: number }
  | { readonly type: 'folder'; readonly isEmpty: boolean }
  /** `target` is relative to the link's folder, or absolute if it is outside the tree. */
  | { readonly type: 'link'; readonly target: string }
  /** A socket, a pipe or a device. */
  | { readonly type: 'other' };

/** Stands for one byte that is not valid UTF-8. No decoded text has a lone surrogate. */
export const INVALID_BYTE = '\udcff';

/**
 * Paths are relative to the root, which is the empty string. Callers resolve `..` and links
 * themselves, so only the last segment of a path can be a link.
 */
export interface FileTree {
  /** For a partial copy of a folder: whether the copy knows what is at the path. */
  covers?(path: string): boolean;
  /** Returns null if the path does not exist. */
  factsOf(path: string): PathFacts | null;
  /**
   * Returns null if the file is not readable UTF-8 text. With `isLenient`, any readable file is
   * returned, and may contain `INVALID_BYTE`.
   */
  readText(path: string, isLenient?: boolean): string | null;
}
