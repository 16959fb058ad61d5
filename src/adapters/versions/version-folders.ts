/**
 * The versions that upgrades have installed on a node, in `versions/` of its data directory. The
 * file `current` names the last version that has passed its trial.
 *
 *  - upgrade/atomic-switch: `current` changes atomically, and only after the whole version is on
 *    disk. After a power cut at any moment, a node therefore starts a version that has worked.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdir, open, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VERSION_PATTERN } from '../../core/base/versions.ts';
import { replaceFile, syncFolder } from '../../io/replace-file.ts';
import { syncEach } from '../../io/sync-files.ts';

/**
 * The program's path within a package. It must never change, because installed launchers start it.
 */
export const PROGRAM_PATH = 'dist/tendril.js';
const CURRENT = 'current';

export class VersionFolders {
  readonly #dataDirectory: string;
  readonly #directory: string;

  constructor(dataDirectory: string) {
    this.#dataDirectory = dataDirectory;
    this.#directory = join(dataDirectory, 'versions');
  }

  programOf(version: string): string {
    return join(this.#directory, version, PROGRAM_PATH);
  }

  /** The current version. Null if there is none, or if another user could have written it. */
  current(): string | null {
    try {
      const { gid, mode, uid } = statSync(this.#dataDirectory);
      const isShared = (mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && gid !== uid);
      if (uid !== process.geteuid?.() || isShared) return null;
      const version = readFileSync(join(this.#directory, CURRENT), 'utf8').trim();
      return VERSION_PATTERN.test(version) && existsSync(this.programOf(version)) ? version : null;
    } catch {
      return null; // the installed version starts, and reports what is wrong with the directory
    }
  }

  async makeCurrent(version: string): Promise<void> {
    await replaceFile(join(this.#directory, CURRENT), `${version}\n`);
  }

  async unpack(version: string, files: ReadonlyMap<string, Uint8Array>): Promise<void> {
    const folders = new Set([this.#dataDirectory]);
    const pathOf = (name: string) => join(this.#directory, version, name);
    for (const name of files.keys()) {
      const folder = dirname(pathOf(name));
      if (!folders.has(folder)) await mkdir(folder, { recursive: true, mode: 0o700 });
      for (let up = folder; !folders.has(up); up = dirname(up)) folders.add(up);
    }
    await syncEach([...files], ([name, content]) => writeDurably(pathOf(name), content));
    await syncEach([...folders], syncFolder);
  }

  /** Removes all installed versions except `version`. */
  async keepOnly(version: string): Promise<void> {
    if (!existsSync(this.#directory)) return;
    // If another version has superseded the one in `current`, delete the file instead of updating
    // it, because it may only name a version that has passed its trial.
    if (this.current() !== version) await rm(join(this.#directory, CURRENT), { force: true });
    for (const name of await readdir(this.#directory))
      if (name !== version && name !== CURRENT)
        await rm(join(this.#directory, name), { recursive: true, force: true });
  }
}

async function writeDurably(path: string, content: Uint8Array): Promise<void> {
  const file = await open(path, 'w', 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
}
