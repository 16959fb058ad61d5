/** A folder of files that pure code can read, whether it is on a disk or in memory. */
import { limits } from '../base/limits/limits.ts';
import type { FileAccess } from './spec/fields.ts';
import { partsOf } from './spec/paths.ts';

/** What is at a path. `mode` has the permission bits, such as 0o755. The owner may be unknown. */
export type PathFacts =
  | ({ readonly type: 'file'; readonly mode: number; readonly bytes: number } & FileAccess)
  | { readonly type: 'folder'; readonly isEmpty: boolean }
  /** `target` is relative to the link's folder, or absolute if it is outside the tree. */
  | { readonly type: 'link'; readonly target: string }
  /** A socket, a pipe or a device, or anything outside the tree. */
  | { readonly type: 'other' };

/** Stands for one byte that is not valid UTF-8. No decoded text has a lone surrogate. */
export const INVALID_BYTE = '\udcff';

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
  /**
   * Returns null if the file is not readable UTF-8 text. With `isLenient`, any readable file is
   * returned, and may contain `INVALID_BYTE`.
   */
  readText(path: string, isLenient?: boolean): string | null;
}

/** As in Linux, which gives up after that many links in one path. */
const LINKS_MAX = 40;

interface LinkEntry {
  /** Relative to the folder, and not below another link. */
  readonly path: string;
  /** The target, if the entry is a link. */
  readonly link?: string | undefined;
}

interface LinkTree {
  readonly parent: LinkTree | undefined;
  readonly children: Map<string, LinkTree>;
  target?: { readonly isAbsolute: boolean; readonly parts: readonly string[] };
}

/**
 * Finds the links that lead out of a folder, from their targets alone. A missing path counts as a
 * folder. A loop leads nowhere, so it does not leave.
 */
export function findLeavingLinks<Entry extends LinkEntry>(entries: readonly Entry[]): Entry[] {
  const root: LinkTree = { parent: undefined, children: new Map() };
  const links = new Map<Entry, LinkTree>();
  for (const entry of entries) {
    if (entry.link === undefined) continue;
    let node = root;
    for (const name of partsOf(entry.path)) {
      const child = node.children.get(name) ?? { parent: node, children: new Map() };
      node.children.set(name, child);
      node = child;
    }
    node.target = { isAbsolute: entry.link.startsWith('/'), parts: partsOf(entry.link) };
    links.set(entry, node);
  }
  return [...links].filter(([, node]) => leaves(node)).map(([entry]) => entry);
}

function leaves(link: LinkTree): boolean {
  const pending: string[] = [];
  let [followed, parts] = [0, 0];
  for (let at: LinkTree | undefined = link; at;) {
    if (at.target) {
      if (++followed > LINKS_MAX) return false;
      parts += at.target.parts.length;
      if (at.target.isAbsolute || parts > limits.linkParts) return true;
      pending.push(...at.target.parts.toReversed());
      at = at.parent;
      continue;
    }
    const name = pending.pop();
    if (name === undefined) return false;
    at = name === '..' ? at.parent : (at.children.get(name) ?? { parent: at, children: new Map() });
  }
  return true;
}

export function isOutside(path: string): boolean {
  return `${path}/`.startsWith('../');
}
