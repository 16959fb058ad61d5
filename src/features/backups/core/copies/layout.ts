/**
 * Where a store keeps its files (ADR 0031):
 *
 *   SITE/APPLICATION/_records/ID.json          one for each complete copy
 *   SITE/APPLICATION/REPOSITORY/...            the files of the restic repository
 *   SITE/APPLICATION/REPOSITORY/password.enc   its password, encrypted with the site's key
 *   SITE/APPLICATION/REPOSITORY/lists/HASH     the files of a copy, or of an upload in progress
 *   SITE/APPLICATION/REPOSITORY/damaged/HASH   marks a file that the next upload must replace
 *   SITE/_archives/NAME/archive                an orchestrator's backup: a repository of one file
 */
import { splitLevel } from '../../../../core/base/ids.ts';

/** Takes the place of the application for the backups of an orchestrator. */
export const ARCHIVES = '_archives';
export const ARCHIVE_FILE = 'archive';
export const RECORDS = '_records';
export const PASSWORD_FILE = 'password.enc';
const OWN_SITE = '_self';

/** A site's path becomes a single folder name, so that no site's folder is inside another's. */
export function folderOfSite(site: string): string {
  return site === '' ? OWN_SITE : site.replaceAll('/', '.');
}

/** Returns null for a folder that belongs to no site. */
export function siteOfFolder(folder: string): string | null {
  if (folder === OWN_SITE) return '';
  return /^[a-z0-9-]+(?:\.[a-z0-9-]+)*$/.test(folder) ? folder.replaceAll('.', '/') : null;
}

/** Whether the file is the one in its repository that is not named after its hash. */
export function isAnchor(path: string): boolean {
  return path === 'config' || path === ARCHIVE_FILE;
}

/** Files are added in this order and deleted in reverse, so none refers to a missing one. */
export function inPhases<File extends { readonly path: string }>(files: readonly File[]): File[][] {
  const phaseOf = ({ path }: File) =>
    ['index/', 'snapshots/'].findIndex((one) => path.startsWith(one));
  return [-1, 0, 1].map((phase) => files.filter((file) => phaseOf(file) === phase));
}

/** The path from `scope` to `site`, or null if the site is in another part of the tree. */
export function pathWithin(scope: string, site: string): string | null {
  if (scope === '') return site;
  return `${site}/`.startsWith(`${scope}/`) ? site.slice(scope.length + 1) : null;
}

/** Translates an application's name between two sites. Null if `to` is above its orchestrator. */
export function translateApplication(application: string, from: string, to: string): string | null {
  if (application === ARCHIVES) return from === to ? application : null;
  const depthOf = (site: string) => (site === '' ? 0 : site.split('/').length);
  const { level, name } = splitLevel(application);
  const translated = level + depthOf(to) - depthOf(from);
  if (translated < 0) return null;
  return translated === 0 ? name : `${name}.${translated}`;
}
