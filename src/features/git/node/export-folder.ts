/**
 * Writes one folder of a commit from its Git objects, without attributes, filters or hooks.
 *
 *  - git/repository-files-only: A commit can read no file of the leader. Git resolves links among
 *    its objects, so only plain files are written, and manifests are confined to their folder.
 */
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes } from '../../../core/base/quantity.ts';
import { findPathProblem, partsOf } from '../../../core/model/spec/paths.ts';
import { systemCode } from '../../../io/system-code.ts';
import { gitLimits } from '../core/limits.ts';
import { type GitOptions, runGit } from './run-git.ts';
import { SourceError } from './source-error.ts';

const { gitFolderBytes, gitFolderEntries, gitListBytes } = gitLimits;
const MODES = { folder: '040000', program: '100755', link: '120000', submodule: '160000' };

interface GitEntry {
  readonly path: string;
  mode: string;
  id: string;
  bytes: number;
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
  const files = entries.filter(({ mode }) => mode !== MODES.folder);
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
  const readNext = (bytes: number) => {
    const start = output.indexOf('\n', offset) + 1;
    offset = start + bytes + 1;
    return output.subarray(start, start + bytes);
  };
  for (const { bytes, mode, path } of [{ path: '', mode: MODES.folder, bytes: 0 }, ...entries])
    try {
      const absolute = join(target, path);
      if (mode === MODES.folder) await mkdir(absolute);
      else await writeFile(absolute, readNext(bytes), { flag: 'wx' });
      // Modes become part of the application, so they must not depend on the leader's umask.
      await chmod(absolute, mode === MODES.folder || mode === MODES.program ? 0o755 : 0o644);
    } catch (error) {
      throw new SourceError(`${path} cannot be written (${systemCode(error)})`);
    }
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

/** Turns each link into a copy of its target. */
async function resolveLinks(git: GitOptions, prefix: string, entries: GitEntry[]): Promise<void> {
  const links = entries.filter(({ mode }) => mode === MODES.link);
  if (links.length === 0) return;
  const input = links.map(({ path }) => `${prefix}${path}\n`).join('');
  const output = await runGit(['cat-file', '--batch-check', '--follow-symlinks'], {
    ...git,
    input,
  });
  const lines = output.toString().split('\n');
  const modes = new Map(entries.map(({ id, mode }) => [id, mode]));
  for (const [at, link] of links.entries()) {
    const [, id, bytes] = /^([0-9a-f]+) blob (\d+)$/.exec(lines[at] ?? '') ?? [];
    if (id === undefined)
      throw new SourceError(`the link ${link.path} does not lead to a file in the repository`);
    link.id = id;
    link.bytes = Number(bytes);
    link.mode = modes.get(id) ?? link.mode;
  }
}
