/** Finds the symbolic links that lead out of a folder, from their targets alone. */
import { limits } from '../base/limits/limits.ts';
import { partsOf } from './spec/paths.ts';

/** As in Linux, which gives up after that many. */
const LINKS_MAX = 40;

export interface LinkEntry {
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

/** A missing path counts as a folder. A loop leads nowhere, so it does not leave. */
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
  for (let at: LinkTree | undefined = link; at; ) {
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
