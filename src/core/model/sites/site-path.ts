/**
 * The path of a site: the names of the clusters from an orchestrator down to the site, such as
 * `ulm` or `south/ulm`. The path is the full name of a Site, because two regions may both have an
 * `ulm`.
 */
import * as z from 'zod/mini';
import { isName, NAME_HINT } from '../../base/ids.ts';
import { limits } from '../../base/limits/limits.ts';

export function isSitePath(text: string): boolean {
  return text.length <= limits.nodePathLength && text.split('/').every(isName);
}

export const sitePathSchema = z
  .string()
  .check(z.refine(isSitePath, `expected names such as ulm or south/ulm, each with ${NAME_HINT}`));

/** Joins two paths, either of which may be empty. */
export function joinSitePath(above: string, below: string): string {
  return above === '' || below === '' ? above + below : `${above}/${below}`;
}

/** Splits a path into the orchestrator's child, and the path below it, which may be empty. */
export function splitSitePath(path: string): readonly [child: string, below: string] {
  const slash = path.indexOf('/');
  return slash < 0 ? [path, ''] : [path.slice(0, slash), path.slice(slash + 1)];
}

/** The path of the region that a site is in. Empty for a child of this orchestrator. */
export function regionOfSite(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** The number of names in a path. Unlike `split`, this allocates nothing for a deep path. */
export function depthOfSite(path: string): number {
  let depth = 1;
  for (let at = 0; at < path.length; at += 1) if (path[at] === '/') depth += 1;
  return depth;
}
