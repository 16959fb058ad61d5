/**
 * Keeps files with secrets on a tmpfs of the machine, with a folder for each node and instance:
 *
 *   /run/tendril/secrets/NODE/INSTANCE/FOLDER/KEY
 *
 * Where /run is on a disk, as in many containers, the folders are below /dev/shm.
 *
 * All folders belong to the user of tendril, so an instance cannot put a link there. It owns only
 * its files.
 */
import { createHash } from 'node:crypto';
import { closeSync, constants, fstatSync, openSync, readdirSync, readSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import type { InstanceFile } from '../../core/model/spec/service.ts';
import { replaceFileSync } from '../../io/replace-file.ts';
import type {
  FileOwner,
  SecretFiles,
  SecretFolder,
  WrittenSecrets,
} from '../../ports/secret-files.ts';
import {
  createHome,
  makeFolder,
  memoryFolders,
  ownUser,
  removeFolders,
} from '../shared/linux/memory-folders.ts';

export class TmpfsSecretFiles implements SecretFiles {
  readonly #node: string;
  readonly #candidates: readonly string[];

  /** `node` keeps the folders of several nodes on one machine separate. */
  constructor(node: string, candidates = memoryFolders('secrets')) {
    this.#node = node;
    this.#candidates = candidates;
  }

  write(instance: string, files: readonly InstanceFile[], owner: FileOwner | null): WrittenSecrets {
    if (files.length === 0) return { folders: [], changed: [] };
    try {
      const home = join(createHome(this.#candidates, this.#node), instance);
      makeFolder(home, owner, owner ? 0o750 : 0o700);
      const paths = [...new Set(files.map(({ path }) => dirname(path)))];
      const folders = paths.map((path): SecretFolder => ({ path, source: join(home, idOf(path)) }));
      const changed = folders.flatMap(({ path, source }) => {
        makeFolder(source, owner, owner ? 0o750 : 0o755);
        const inside = files.filter((file) => dirname(file.path) === path);
        const names = new Set(inside.map((file) => basename(file.path)));
        for (const name of readdirSync(source)) if (!names.has(name)) rmSync(join(source, name));
        return inside.filter((file) => writeFile(source, file, owner));
      });
      return { folders, changed };
    } catch (error) {
      if (error instanceof CodedError) throw error;
      const { code } = error as NodeJS.ErrnoException;
      const what = `the node cannot keep the files of its secrets in memory (${code})`;
      throw new CodedError('node_unsuitable', what, [], error);
    }
  }

  createFolder(instance: string): string {
    const folder = join(createHome(this.#candidates, this.#node), instance);
    makeFolder(folder, null, 0o700);
    return folder;
  }

  keepOnly(instances: ReadonlySet<string>): void {
    removeFolders(this.#candidates, this.#node, (instance) => !instances.has(instance));
  }

  remove(instance: string): void {
    removeFolders(this.#candidates, this.#node, (other) => other === instance);
  }
}

/** Writes a secret's file. Returns false if the file already had this content. */
function writeFile(folder: string, { path, text }: InstanceFile, owner: FileOwner | null): boolean {
  const { uid, gid } = owner ?? ownUser();
  const target = join(folder, basename(path));
  if (hasContent(target, text, uid)) return false;
  const mode = owner ? 0o400 : 0o444;
  // A fixed name for the temporary file could collide with the name of a secret's key.
  replaceFileSync(target, text, { mode, owner: { uid, gid }, isSharedFolder: true });
  return true;
}

/**
 * Whether the file contains exactly `text`. It is opened with O_NONBLOCK, because its owner can
 * take a lease on it (fcntl(2)), which would block open().
 */
function hasContent(path: string, text: string, uid: number): boolean {
  try {
    const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      // Limit the read to the expected size, because the owner can make the file arbitrarily large.
      const expected = Buffer.from(text);
      const found = Buffer.alloc(expected.length + 1);
      const length = readSync(file, found, 0, found.length, 0);
      return fstatSync(file).uid === uid && found.subarray(0, length).equals(expected);
    } finally {
      closeSync(file);
    }
  } catch {
    return false;
  }
}

/**
 * The folder name for a path. It depends only on the path, so a mount of the folder stays valid.
 */
function idOf(path: string): string {
  return createHash('sha256').update(path).digest('hex').slice(0, 16);
}
