/** Chooses the stored blobs against which a machine asks for a delta (ADR 0034). */
import { setImmediate } from 'node:timers/promises';
import { remember } from '../../../core/base/collections/remember.ts';
import type { BlobReference, FolderFile } from '../../../core/model/spec/artifact.ts';
import { artifactLimits } from '../core/limits.ts';
import { SimilarFiles } from '../core/similar-files.ts';

/** A smaller blob is sent as it is, because the request costs about as much. */
export const DELTA_BYTES_MIN = 2_048;
/** Naming a base costs 65 bytes, so a small file names only a few. */
const BYTES_PER_BASE = 16 * 1024;
/** The second version helps if the first is incomplete. More would rarely share a cached patch. */
const VERSIONS = 2;
const REMEMBERED_FOLDERS = 8;
const FILES_PER_TURN = 500;

export interface DeltaBasesComponents {
  readonly has: (hash: string) => Promise<boolean>;
  readonly filesOf: (folder: BlobReference) => Promise<readonly FolderFile[]>;
}

/** Returns the hashes of the files that resemble a file of the new folder, the best first. */
type FindBases = (hash: string) => readonly string[] | undefined;

export class DeltaBases {
  readonly #components: DeltaBasesComponents;
  readonly #folders = new Map<string, FindBases>();

  constructor(components: DeltaBasesComponents) {
    this.#components = components;
  }

  /** Compares a folder, whose list must be stored, with its earlier versions. */
  async compare(folder: BlobReference, earlier: readonly BlobReference[]): Promise<FindBases> {
    const { filesOf, has } = this.#components;
    const files = new Map((await filesOf(folder)).map((file) => [file.sha256, file]));
    const similar = new SimilarFiles<FolderFile>();
    const versions = new Set<string>();
    for (const version of earlier) {
      if (versions.size === VERSIONS) break;
      if (!version.folder || version.sha256 === folder.sha256 || versions.has(version.sha256))
        continue;
      if (!(await has(version.sha256))) continue;
      versions.add(version.sha256);
      for (const [index, file] of (await filesOf(version).catch(() => [])).entries()) {
        if (file.bytes > 0) similar.add(file);
        if (index % FILES_PER_TURN === 0) await setImmediate();
      }
    }
    const find: FindBases = (hash) => {
      const file = files.get(hash);
      const found = file && similar.find(file, VERSIONS * artifactLimits.deltaBases);
      // A file that the new version no longer has is more likely the one that was changed.
      const rankOf = ({ sha256 }: FolderFile) => Number(files.has(sha256));
      return found?.sort((a, b) => rankOf(a) - rankOf(b)).map(({ sha256 }) => sha256);
    };
    remember(this.#folders, folder.sha256, find, REMEMBERED_FOLDERS);
    return find;
  }

  /** The candidates for a file of a recently compared folder. */
  findInFolders(hash: string): readonly string[] | undefined {
    return [...this.#folders.values()].map((find) => find(hash)).findLast(Boolean);
  }

  async selectStored({ bytes }: BlobReference, candidates: readonly string[]): Promise<string[]> {
    const count = Math.min(artifactLimits.deltaBases, VERSIONS + bytes / BYTES_PER_BASE);
    const bases: string[] = [];
    for (const hash of new Set(candidates))
      if (bases.length < count && (await this.#components.has(hash))) bases.push(hash);
    return bases;
  }
}
