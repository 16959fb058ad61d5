/** Reads the files of `-f`: a file, the files of a directory, or `-` for standard input. */

import { existsSync } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, isAbsolute, join, relative, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { formatBytes } from '../../core/base/quantity.ts';
import { ok, refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import { hashContents } from '../../features/cli.ts';
import { PROJECT_FORMAT } from '../../features/manifest-formats.ts';
import { toSlashes } from '../../io/local-paths.ts';
import { hashOf } from '../file-hash.ts';
import { printable, type Shell } from '../shell.ts';
import { formatDetail } from '../texts/error-details.ts';
import { isWithin, UploadGuard, type UploadOptions } from '../upload-guard.ts';
import { DiskTree, decodeLeniently } from './disk-tree.ts';
import type { FileListing, LocalFiles, LocalFolder, ManifestSource } from './manifest-source.ts';
import { type Manifest, type ParseOptions, parseManifests } from './parse-manifests.ts';

type ManifestShell = Pick<Shell, 'cwd' | 'env' | 'home' | 'stderr' | 'stdin'>;

const MANIFEST_FILE = /\.(ya?ml|json)$/i;

/**
 * Reads and validates the manifests, and writes notes on Compose fields that have no effect to
 * `stderr`. Throws `invalid_manifest` with the errors of all files, `too_large`, or
 * `invalid_request` if the `UploadGuard` refuses.
 */
export async function readManifests(
  shell: ManifestShell,
  paths: readonly string[],
  options: ParseOptions & UploadOptions & { readonly namespace?: string } = {},
): Promise<Manifest[]> {
  const guard = await UploadGuard.open(shell, options);
  const manifests = await parseManifests(
    await readSources(shell, guard, paths),
    (note) => shell.stderr.write(`note: ${printable(formatDetail(note))}\n`),
    options.namespace,
    options,
  );
  // Checking the final resources covers every way a token could get in: variables, env files,
  // secrets and scripts.
  for (const { file, resource } of manifests)
    guard.refuseTokens(
      `${resource.kind} ${resource.metadata.name} in ${file}`,
      JSON.stringify(resource),
    );
  return manifests;
}

async function readSources(
  shell: ManifestShell,
  guard: UploadGuard,
  paths: readonly string[],
): Promise<ManifestSource[]> {
  const sources: ManifestSource[] = [];
  const add = (found: FoundFile, directory: string, text: string) => {
    const { listing, name, projectKey, startPath = shell.cwd } = found;
    const files = filesIn(directory, guard);
    const variables = shell.env;
    sources.push({
      name,
      text,
      files,
      variables,
      projectKey,
      listing,
      startPath: toSlashes(startPath),
    });
  };
  for (const path of paths) {
    if (path === '-') {
      const text = decode('stdin', await readBounded(shell.stdin, 'stdin'));
      add({ name: 'stdin', projectKey: '' }, shell.cwd, text);
      continue;
    }
    for (const found of await filesAt(shell, guard, path)) {
      const { isOptional, listing, name, startPath } = found;
      const absolute = resolve(shell.cwd, name);
      if (isOptional && !(await isManifest(shell, absolute, name))) continue;
      if (startPath === undefined || listing?.isFromUser)
        await guard.admitArgument(basename(absolute), dirname(absolute));
      else await guard.admitFrom(startPath, absolute);
      const bytes = await readFileBounded(absolute, name, limits.manifestBytes);
      add(found, dirname(absolute), decode(name, bytes));
    }
  }
  return sources;
}

/** Whether an entry next to a project is a manifest. Notes any other Compose file. */
async function isManifest({ stderr }: ManifestShell, path: string, name: string): Promise<boolean> {
  const found = await stat(path).catch(() => null);
  if (!found?.isFile() || found.size > limits.manifestBytes) return false;
  const text = String(await readFileBounded(path, name, limits.manifestBytes));
  if (text.includes(API_VERSION)) return true;
  if (PROJECT_FORMAT.matches(text, undefined))
    stderr.write(`note: ${printable(name)} is read only if you name or include it\n`);
  return false;
}

function folderAt(directory: string, guard: UploadGuard): LocalFolder {
  const tree = new DiskTree(directory, guard.isConfined);
  return {
    path: toSlashes(directory),
    tree,
    async checkReads() {
      for (const path of tree.readPaths) await guard.refuseConfigFile(path);
    },
    async readEnvFile(written, base) {
      const absolute = await guard.admitArgument(written, base);
      // The file is read more than once, which a pipe does not allow.
      if (!(await statOf(absolute, written)).isFile()) throw invalidFile(written, 'is not a file');
      const bytes = await readFileBounded(absolute, written, limits.manifestBytes);
      return { path: toSlashes(relative(directory, absolute)), text: decodeLeniently(bytes) };
    },
    hash: (path, isFolder) => hashContents(guard, path, isFolder, directory),
  };
}

function filesIn(directory: string, guard: UploadGuard): LocalFiles {
  return {
    folder: folderAt(directory, guard),
    async typeOf(path) {
      guard.confine(directory, path);
      const found = await stat(resolve(directory, path)).catch(() => null);
      return found && (found.isFile() ? 'file' : 'other');
    },
    async hash(written) {
      const path = await guard.admitFrom(directory, written);
      return hashOf(path).then(
        (blob) => ok({ ...blob, path }),
        (error: unknown) => refused(unreadable(written, error).details[0]?.message ?? ''),
      );
    },
    async readText(path, maxBytes) {
      const absolute = await guard.admitFrom(directory, path);
      try {
        return ok(decode(path, await readFileBounded(absolute, path, maxBytes)));
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        return refused(error.details[0]?.message ?? error.message);
      }
    },
  };
}

interface FoundFile {
  readonly name: string;
  readonly projectKey: string;
  /**
   * The file is next to a project, so it may be a program's configuration instead of a manifest.
   */
  readonly isOptional?: boolean;
  /** The absolute path of the directory that the user has named instead of this file. */
  readonly startPath?: string;
  readonly listing?: FileListing | undefined;
}

/** As in Docker Compose, the files that the user names one by one form a single project. */
async function filesAt(
  shell: ManifestShell,
  guard: UploadGuard,
  path: string,
): Promise<FoundFile[]> {
  const startPath = resolve(shell.cwd, path);
  if (!(await statOf(startPath, path)).isDirectory()) return [{ name: path, projectKey: '' }];
  const names = (await readdir(startPath)).filter((name) => MANIFEST_FILE.test(name)).sort();
  const defaults = PROJECT_FORMAT.findDefaultFiles(names);
  const listing = await findListing(shell, guard, path, defaults.length === 0 && names.length > 0);
  if (names.length === 0 && !listing)
    throw invalidFile(path, 'the directory has no .yaml, .yml or .json file');
  const project = listing?.paths ?? defaults;
  const taken = project.map((name) => resolve(startPath, name));
  const others = names.filter((name) => !taken.includes(join(startPath, name)));
  const isOptional = project.length > 0;
  const shown = (name: string) => (isAbsolute(name) ? name : join(path, name));
  return [
    ...project.map((name) => ({ name: shown(name), projectKey: startPath, startPath, listing })),
    ...others.map(shown).map((name) => ({ name, projectKey: name, startPath, isOptional })),
  ];
}

/**
 * Finds the files that a variable lists for a directory. If it `mayBeManifests`, a `.env` that is
 * meant for another program, or a variable that is meant for another directory, is no error.
 */
async function findListing(
  { cwd, env }: ManifestShell,
  guard: UploadGuard,
  path: string,
  mayBeManifests: boolean,
): Promise<FileListing | undefined> {
  const directory = resolve(cwd, path);
  const folder = folderAt(directory, guard);
  const listing = await PROJECT_FORMAT.findListedFiles(folder, env, delimiter).catch((error) => {
    if (mayBeManifests && error instanceof CodedError) return undefined;
    throw error;
  });
  if (!listing) return undefined;
  const { isFromUser, paths, variable } = listing;
  const isInside = (name: string) => isWithin(directory, resolve(directory, name));
  const isHere = (name: string) =>
    name !== '' && isInside(name) && existsSync(resolve(directory, name));
  if (isFromUser && mayBeManifests && !paths.some(isHere)) return undefined;
  for (const name of paths) {
    const refusal = (problem: string) =>
      invalidFile(path, `${variable} lists ${JSON.stringify(name)}, which ${problem}`);
    // upload/disclose-outside-files
    if (!isFromUser && !isInside(name))
      throw refusal('is outside the folder: name the files with -f instead');
    const found = await stat(resolve(directory, name)).catch(() => null);
    if (!found?.isFile()) throw refusal(found ? 'is not a file' : 'does not exist');
  }
  return listing;
}

function statOf(absolute: string, name: string) {
  return stat(absolute).catch((error: unknown) => {
    throw unreadable(name, error);
  });
}

function invalidFile(file: string, message: string): CodedError {
  return new CodedError('invalid_manifest', '', [{ field: '', file, message }]);
}

/**
 * Reads a file, and throws `too_large` if it exceeds `maxBytes`. The size is checked both before
 * and during the read, because special files report no size.
 */
async function readFileBounded(absolute: string, name: string, maxBytes: number): Promise<Buffer> {
  const file = await open(absolute, 'r').catch((error: unknown) => {
    throw unreadable(name, error);
  });
  try {
    const { size } = await file.stat();
    if (size > maxBytes) throw tooLarge(name, size, maxBytes);
    return await readBounded(file.createReadStream({ autoClose: false }), name, maxBytes);
  } catch (error) {
    throw error instanceof CodedError ? error : unreadable(name, error);
  } finally {
    await file.close();
  }
}

export async function readBounded(
  stream: Readable,
  name: string,
  maxBytes: number = limits.manifestBytes,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    const bytes = Buffer.from(chunk);
    size += bytes.length;
    if (size > maxBytes) throw tooLarge(name, null, maxBytes);
    chunks.push(bytes);
  }
  return Buffer.concat(chunks);
}

function decode(name: string, bytes: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw invalidFile(name, 'is not UTF-8 text');
  }
}

function tooLarge(name: string, size: number | null, maxBytes: number): CodedError {
  const found =
    size === null
      ? `more than ${formatBytes(maxBytes)}`
      : `${(size / 2 ** 20).toFixed(1)}Mi; the maximum is ${formatBytes(maxBytes)}`;
  return new CodedError('too_large', '', [{ field: '', file: name, message: `has ${found}` }]);
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EACCES: 'cannot be read by this user',
  EISDIR: 'is a directory',
};

function unreadable(name: string, error: unknown): CodedError {
  const code = (error as NodeJS.ErrnoException).code ?? '';
  const message = REASONS[code] ?? `cannot be read (${code || basename(name)})`;
  return new CodedError('invalid_manifest', '', [{ field: '', file: name, message }], error);
}
