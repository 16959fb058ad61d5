/**
 * The sources of a container's single files: those of its spec and its configs in a folder on disk,
 * and those of its secrets in a folder in memory. No user but tendril's can enter either folder.
 *
 *  - containers/files-are-mounts: Each file is mounted by itself, so it covers only its own path,
 *    and changes nothing below it.
 */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { toAbsolutePath } from '../../../core/model/spec/paths.ts';
import type { InstanceFile } from '../../../core/model/spec/service.ts';
import type { InstanceSecrets } from '../../../ports/runtime.ts';
import { fileFailure } from '../linux/io-errors.ts';
import { ownUser } from '../linux/memory-folders.ts';
import { type BindMount, bindMount } from './container-mounts.ts';

const { O_CREAT, O_NONBLOCK, O_RDWR } = constants;

export class MountedFiles {
  readonly #folders: string[];
  /** By the path of the source. */
  readonly #files = new Map<string, InstanceFile>();

  /** `folder` is the instance's own, and is created when it is needed. */
  constructor(folder: string, files: readonly InstanceFile[], secrets?: InstanceSecrets) {
    this.#folders = [folder];
    const byTarget = new Map(files.map((file) => [toAbsolutePath(file.path), { folder, file }]));
    if (secrets?.files.length) {
      const inMemory = secrets.createFolder();
      this.#folders.push(inMemory);
      for (const { mode = 0o444, ...secret } of secrets.files) {
        const file = { ...secret, mode, readOnly: true };
        byTarget.set(toAbsolutePath(file.path), { folder: inMemory, file });
      }
    }
    for (const [path, { file, folder }] of byTarget) {
      const name = createHash('sha256').update(`${!file.readOnly} ${path}`).digest('hex');
      this.#files.set(join(folder, name.slice(0, 16)), { ...file, path });
    }
  }

  /** Writes all sources for a start, and returns their mounts. */
  provide(): BindMount[] {
    for (const source of this.#listObsolete()) rmSync(source);
    return [...this.#files].map(([source, file]) => {
      writeSource(source, file);
      return bindMount(source, file.path, file.readOnly === true);
    });
  }

  /**
   * Writes the files that may change while the container runs, and returns those that did. Returns
   * null if one has been added or removed, because only a start can change the mounts.
   */
  update(): InstanceFile[] | null {
    const live = [...this.#files].filter(([, { onChange }]) => onChange !== 'restart');
    if (this.#listObsolete().length > 0 || live.some(([source]) => !existsSync(source)))
      return null;
    return live.flatMap(([source, file]) => (writeSource(source, file) ? file : []));
  }

  #listObsolete(): string[] {
    return this.#folders
      .filter((folder) => existsSync(folder))
      .flatMap((folder) =>
        readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
          entry.isFile() ? join(folder, entry.name) : [],
        ),
      )
      .filter((source) => !this.#files.has(source));
  }
}

/**
 * Writes in place, because a mount keeps showing a file that has been replaced. An unchanged file
 * needs no disk space. Returns whether the content has changed.
 */
function writeSource(source: string, file: InstanceFile): boolean {
  const { gid = 0, mode = 0o644, path, text, uid = 0 } = file;
  const isRoot = ownUser().uid === 0;
  try {
    mkdirSync(join(source, '..'), { recursive: true, mode: 0o700 });
    if (!isRoot) reclaim(source);
    // The container could take a lease on its file (fcntl(2)), which would block open().
    const fd = openSync(source, O_RDWR | O_CREAT | O_NONBLOCK, 0o600);
    try {
      const bytes = Buffer.from(text);
      const isChanged = !hasContent(fd, bytes);
      if (isChanged) {
        writeFileSync(fd, bytes);
        ftruncateSync(fd, bytes.length);
      }
      if (isRoot) fchownSync(fd, uid, gid);
      // Only root can give a file away, so everyone gets the rights of the intended owner.
      fchmodSync(fd, isRoot || uid === 0 ? mode : mode | ((mode >> 6) * 0o11));
      return isChanged;
    } finally {
      closeSync(fd);
    }
  } catch (error) {
    throw fileFailure(error, `cannot write the file ${path}`);
  }
}

/** Without root, a source cannot be opened if it is read-only, or the container has taken it. */
function reclaim(source: string): void {
  const found = statSync(source, { throwIfNoEntry: false });
  if (found?.uid === ownUser().uid) chmodSync(source, found.mode | 0o600);
  else rmSync(source, { force: true });
}

function hasContent(fd: number, bytes: Buffer): boolean {
  if (fstatSync(fd).size !== bytes.length) return false;
  const found = Buffer.alloc(bytes.length);
  return readSync(fd, found, 0, found.length, 0) === bytes.length && found.equals(bytes);
}
