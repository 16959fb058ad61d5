/**
 * Writes one folder of a commit from its Git objects, without attributes, filters or hooks.
 *
 *  - git/repository-files-only: A commit can read no file of the leader. No link that is written
 *    leads to a file outside the folder, and manifests are confined to it.
 */
import { isUtf8 } from 'node:buffer';
import { chmod, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes } from '../../../core/base/quantity.ts';
import { findLeavingLinks } from '../../../core/model/file-tree.ts';
import { linkTargetSchema } from '../../../core/model/spec/artifact.ts';
import { findPathProblem, partsOf } from '../../../core/model/spec/paths.ts';
import { systemCode } from '../../../io/system-code.ts';
import { gitLimits } from '../core/limits.ts';
import { type GitOptions, runGit } from './run-git.ts';
import { SourceError } from './source-error.ts';

const { gitFolderBytes, gitFolderEntries, gitListBytes } = gitLimits;
const MODES = {
  folder: '040000',
  file: '100644',
  program: '100755',
  link: '120000',
  submodule: '160000',
};
/**
 * Replaces the target of a link that leaves the folder. Nothing can exist at this path, so the link
 * is an error only if the application uses it.
 */
const NOWHERE = '/dev/null/outside';

interface GitEntry {
  readonly path: string;
  mode: string;
  id: string;
  bytes: number;
  link?: string | undefined;
}

/** `git` selects the repository, and `target` must not exist. Rejects with a `SourceError`. */
export async function exportFolder(
  git: GitOptions,
  commitId: string,
  folder: string,
  target: string,
): Promise<void> {
  const prefix = `${commitId}:${[...partsOf(folder), ''].join('/')}`;
  const entries = await listEntries(git, prefix, folder);
  await resolveLinks(git, prefix, entries);
  const files = entries.filter(({ link, mode }) => mode !== MODES.folder && !link);
  const contents = await readContents(git, files);
  const top: GitEntry = { path: '', mode: MODES.folder, id: '', bytes: 0 };
  // Links come last, because a crafted tree can have a link and a folder of the same name.
  const sorted = entries.toSorted((a, b) => Number(!!a.link) - Number(!!b.link));
  for (const entry of [top, ...sorted])
    try {
      const { link, mode, path } = entry;
      const absolute = join(target, path);
      if (link) await symlink(link, absolute);
      else {
        const bytes = contents.get(entry);
        await (bytes ? writeFile(absolute, bytes, { flag: 'wx' }) : mkdir(absolute));
        // Modes become part of the application, so they must not depend on the leader's umask.
        await chmod(absolute, mode === MODES.folder || mode === MODES.program ? 0o755 : 0o644);
      }
    } catch (error) {
      throw new SourceError(`${entry.path} cannot be written (${systemCode(error)})`);
    }
}

async function readContents(
  git: GitOptions,
  files: readonly GitEntry[],
): Promise<Map<GitEntry, Buffer>> {
  if (files.length === 0) return new Map();
  if (!(files.reduce((sum, { bytes }) => sum + bytes, 0) <= gitFolderBytes))
    throw new SourceError(
      `the folder has more than ${formatBytes(gitFolderBytes)}; set spec.path to a smaller one`,
    );
  const input = files.map(({ id }) => `${id}\n`).join('');
  const output = await runGit(['cat-file', '--batch'], {
    ...git,
    input,
    maxBytes: gitFolderBytes + gitListBytes,
  });
  let offset = 0;
  return new Map(
    files.map((file) => {
      const start = output.indexOf('\n', offset) + 1;
      offset = start + file.bytes + 1;
      return [file, output.subarray(start, start + file.bytes)];
    }),
  );
}

async function listEntries(git: GitOptions, tree: string, folder: string): Promise<GitEntry[]> {
  const type = await runGit(['cat-file', '--batch-check=%(objecttype)'], { ...git, input: tree });
  if (type.toString() !== 'tree\n')
    throw new SourceError(`the repository has no folder ${folder}; check spec.path`);
  const output = await runGit(['ls-tree', '-r', '-t', '-l', '-z', tree], git);
  const lines = output.toString().split('\0').slice(0, -1);
  if (lines.length > gitFolderEntries)
    throw new SourceError(
      `the folder has more than ${gitFolderEntries} entries; set spec.path to a smaller one`,
    );
  return lines.map((line) => {
    const tab = line.indexOf('\t');
    const [mode = '', , id = '', bytes] = line.slice(0, tab).split(/ +/);
    const path = line.slice(tab + 1);
    const problem = findPathProblem(path, 'entry');
    if (problem !== null) throw new SourceError(`${JSON.stringify(path)}: expected ${problem}`);
    // Skipping an entry instead could silently remove members or files from the application.
    if (mode === MODES.submodule)
      throw new SourceError(
        `${path} is a submodule, which is not fetched; move it out of the folder`,
      );
    return { path, mode, id, bytes: Number(bytes) };
  });
}

/** Reads the targets of links. One that leads to a file elsewhere in the commit becomes a copy. */
async function resolveLinks(git: GitOptions, prefix: string, entries: GitEntry[]): Promise<void> {
  const links = entries.filter(({ mode }) => mode === MODES.link);
  for (const [entry, target] of await readContents(git, links))
    entry.link = (isUtf8(target) && linkTargetSchema.safeParse(String(target)).data) || NOWHERE;
  const leaving = findLeavingLinks(links);
  if (leaving.length === 0) return;
  const input = leaving.map(({ path }) => `${prefix}${path}\n`).join('');
  const output = await runGit(['cat-file', '--batch-check', '--follow-symlinks'], {
    ...git,
    input,
  });
  const programs = new Set(entries.flatMap(({ id, mode }) => (mode === MODES.program ? id : [])));
  let offset = 0;
  for (const entry of leaving) {
    const end = output.indexOf('\n', offset);
    const line = output.toString('utf8', offset, end);
    // Git follows such a line with a path of that length.
    const [, skipped = -1] = /^(?:symlink|dangling|loop|notdir) (\d+)$/.exec(line) ?? [];
    offset = end + 2 + Number(skipped);
    const [, id, bytes] = /^([0-9a-f]+) blob (\d+)$/.exec(line) ?? [];
    entry.link = id === undefined ? NOWHERE : undefined;
    if (id === undefined) continue;
    entry.id = id;
    entry.bytes = Number(bytes);
    entry.mode = programs.has(id) ? MODES.program : MODES.file;
  }
}
