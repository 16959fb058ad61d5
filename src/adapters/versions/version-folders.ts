/**
 * The versions that upgrades have installed on a node, in `versions/` of its data directory. The
 * file `current` names the last version that has passed its trial. Each version names its Node in
 * a file, and the builds of Node are beside the versions, which share them (ADR 0045).
 *
 *  - upgrade/atomic-switch: `current` changes atomically, and only after the whole version is on
 *    disk. After a power cut at any moment, a node therefore starts a version that has worked.
 */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdir, open, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VERSION_PATTERN } from '../../core/base/versions.ts';
import type { TarEntry } from '../../formats/tar.ts';
import { replaceFile, syncFolder } from '../../io/replace-file.ts';
import { syncEach } from '../../io/sync-files.ts';

/**
 * The program's path within a package. It must never change, because installed launchers start it.
 */
export const PROGRAM_PATH = 'dist/tendril.js';
const CURRENT = 'current';
const NODE_VERSION_FILE = '.node-version';

export interface NodeBuild {
  readonly version: string;
  readonly executable: string;
}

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

  /** The Node that the version needs. Null if it is the running one, or is not in `versions/`. */
  findOtherNode(version: string): NodeBuild | null {
    try {
      const wanted = readFileSync(join(this.#directory, version, NODE_VERSION_FILE), 'utf8');
      const executable = join(this.#directory, folderOfNode(wanted), 'bin/node');
      const isOther = VERSION_PATTERN.test(wanted) && wanted !== process.versions.node;
      return isOther && existsSync(executable) ? { version: wanted, executable } : null;
    } catch {
      return null;
    }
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

  async unpack(
    version: string,
    packed: ReadonlyMap<string, Uint8Array>,
    nodeVersion = process.versions.node,
  ): Promise<void> {
    const files = new Map(packed).set(NODE_VERSION_FILE, Buffer.from(nodeVersion));
    const folders = new Set([this.#dataDirectory]);
    const pathOf = (name: string) => join(this.#directory, version, name);
    for (const name of files.keys()) {
      const folder = dirname(pathOf(name));
      if (!folders.has(folder)) await mkdir(folder, { recursive: true, mode: 0o700 });
      for (let up = folder; !folders.has(up); up = dirname(up)) folders.add(up);
    }
    await syncEach([...files], ([name, content]) => writeDurably(pathOf(name), content, 0o600));
    await syncEach([...folders], syncFolder);
  }

  /** Writes a build of Node, and gives it its name only if `check` resolves. */
  async unpackNode(
    version: string,
    files: AsyncIterable<Pick<TarEntry, 'content' | 'path'>>,
    check: (build: NodeBuild) => Promise<void>,
  ): Promise<void> {
    const draft = join(this.#directory, folderOfNode('draft'));
    const folders = new Set([draft]);
    for await (const { content, path } of files) {
      const folder = dirname(join(draft, path));
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeDurably(join(draft, path), content, 0o755);
      folders.add(folder);
    }
    await check({ version, executable: join(draft, 'bin/node') });
    await syncEach([...folders], syncFolder);
    await rename(draft, join(this.#directory, folderOfNode(version)));
    await syncFolder(this.#directory);
  }

  /** Removes everything except `version` and the running Node. */
  async keepOnly(version: string): Promise<void> {
    if (!existsSync(this.#directory)) return;
    // If another version has superseded the one in `current`, delete the file instead of updating
    // it, because it may only name a version that has passed its trial.
    if (this.current() !== version) await rm(join(this.#directory, CURRENT), { force: true });
    for (const name of await readdir(this.#directory))
      if (![version, CURRENT, folderOfNode(process.versions.node)].includes(name))
        await rm(join(this.#directory, name), { recursive: true, force: true });
  }
}

function folderOfNode(version: string): string {
  return `node-${version}`;
}

async function writeDurably(
  path: string,
  content: Uint8Array | TarEntry['content'],
  mode: number,
): Promise<void> {
  const file = await open(path, 'w', mode);
  try {
    await writeFile(file, content);
    await file.sync();
  } finally {
    await file.close();
  }
}
