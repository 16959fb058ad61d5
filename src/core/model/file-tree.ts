/** A folder of files that pure code can read, whether it is on a disk or in memory. */

import type { FileAccess } from './spec/fields.ts';

/** What is at a path. `mode` has the permission bits, such as 0o755. The owner may be unknown. */
export type PathFacts =
  | ({ readonly type: 'file'; readonly mode: number; readonly bytes: number } & FileAccess)
  | { readonly type: 'folder'; readonly isEmpty: boolean }
  /** `target` is relative to the link's folder, or absolute if it is outside the tree. */
  | { readonly type: 'link'; readonly target: string }
  /** A socket, a pipe or a device, or anything outside the tree. */
  | { readonly type: 'other' };

/**
 * Paths are relative to the root, which is the empty string. Callers resolve `..` and links
 * themselves, so only the last segment of a path can be a link. A path that begins with `..` is
 * outside the tree, and one can only learn whether it has any contents.
 */
export interface FileTree {
  /** For a partial copy of a folder: whether the copy knows what is at the path. */
  covers?(path: string): boolean;
  /** Returns null if the path does not exist. */
  factsOf(path: string): PathFacts | null;
  /** Returns null if the file is not readable UTF-8 text. */
  readText(path: string): string | null;
}

export function isOutside(path: string): boolean {
  return `${path}/`.startsWith('../');
}
