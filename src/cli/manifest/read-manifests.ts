/** Reads the files of `-f`: a file, the files of a directory, or `-` for standard input. */

import { open, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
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
import { UploadGuard, type UploadOptions } from '../upload-guard.ts';
import { DiskTree } from './disk-tree.ts';
import type { LocalFiles, ManifestSource } from './manifest-source.ts';
import { type Manifest, parseManifests } from './parse-manifests.ts';
import type { ProjectFlags } from './project-format.ts';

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
  options: ProjectFlags & UploadOptions & { readonly namespace?: string } = {},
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
  const add = (name: string, directory: string, text: string, projectKey: string) =>
    sources.push({
      name,
      text,
      files: filesIn(directory, guard),
      variables: shell.env,
      projectKey,
    });
  for (const path of paths) {
    if (path === '-') {
      add('stdin', shell.cwd, decode('stdin', await readBounded(shell.stdin, 'stdin')), '');
      continue;
    }
    for (const { isOptional, name, projectKey } of await filesAt(shell.cwd, path)) {
      const absolute = resolve(shell.cwd, name);
      if (name === path) await guard.admitArgument(basename(absolute), dirname(absolute));
      else await guard.admitFrom(dirname(absolute), absolute);
      if (isOptional && (await stat(absolute)).size > limits.manifestBytes) continue;
      const text = decode(name, await readFileBounded(absolute, name, limits.manifestBytes));
      if (!isOptional || text.includes(API_VERSION)) add(name, dirname(absolute), text, projectKey);
      else if (PROJECT_FORMAT.matches(text, undefined))
        shell.stderr.write(`note: ${printable(name)} is read only if you name or include it\n`);
    }
  }
  return sources;
}

function filesIn(directory: string, guard: UploadGuard): LocalFiles {
  const tree = new DiskTree(directory);
  return {
    folder: {
      path: toSlashes(directory),
      tree,
      async checkReads() {
        for (const path of tree.readPaths) await guard.refuseConfigFile(path);
      },
      hash: (path, isFolder) => hashContents(guard, path, isFolder, directory),
    },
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
}

/** As in Docker Compose, the files that the user names one by one form a single project. */
async function filesAt(cwd: string, path: string): Promise<FoundFile[]> {
  const absolute = resolve(cwd, path);
  const found = await stat(absolute).catch((error: unknown) => {
    throw unreadable(path, error);
  });
  if (!found.isDirectory()) return [{ name: path, projectKey: '' }];
  const names = (await readdir(absolute)).filter((name) => MANIFEST_FILE.test(name)).sort();
  if (names.length === 0)
    throw new CodedError('invalid_manifest', '', [
      { field: '', file: path, message: 'the directory has no .yaml, .yml or .json file' },
    ]);
  const project = PROJECT_FORMAT.findDefaultFiles(names);
  const others = names.filter((name) => !project.includes(name)).map((name) => join(path, name));
  return [
    ...project.map((name) => ({ name: join(path, name), projectKey: absolute })),
    ...others.map((name) => ({ name, projectKey: name, isOptional: project.length > 0 })),
  ];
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
    throw new CodedError('invalid_manifest', '', [
      { field: '', file: name, message: 'is not UTF-8 text' },
    ]);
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
