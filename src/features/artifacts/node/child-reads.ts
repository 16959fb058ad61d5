/**
 * Decides which blobs a child may download (child-access/read-assigned-only). Knowing a hash is not
 * enough: hashes appear in old assignments, and anyone can compute the hash of a guessed file.
 *
 *  - deltas/readable-bases-only: A base that the child may not read is treated like one that the
 *    parent lacks, so a delta reveals nothing about it.
 */

import { remember } from '../../../core/base/collections/remember.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ObjectView } from '../../../core/model/object.ts';
import type { BlobReference, FolderFile } from '../../../core/model/spec/artifact.ts';
import { assignedBlobs, mayReadObject } from '../../../core/orchestrator/children/child-access.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { artifactLimits } from '../core/limits.ts';
import { ObjectTable } from '../core/object-table.ts';
import type { KnownPackages } from './known-packages.ts';

/**
 * How many folders' file lists are cached. A child requests the files of a folder one by one, and
 * there can be thousands of them.
 */
const CACHED_FOLDERS = 8;

export interface ChildReadsComponents {
  readonly core: Pick<Orchestrator, 'state'>;
  readonly hasList: (folder: BlobReference) => Promise<boolean>;
  readonly packages: Pick<KnownPackages, 'add' | 'hashes'>;
  /** The last copies of the parent's objects. */
  readonly parentObjects: { values(): Iterable<ObjectView> };
  /**
   * Returns the files of a folder. Rejects with a `CodedError` if the file list cannot be fetched.
   */
  readonly filesOf: (folder: BlobReference) => Promise<readonly FolderFile[]>;
}

/**
 * Tracks which blobs each child may download. Grants live in the memory of a single replica, so a
 * child that is refused tries the other replicas.
 */
export class ChildReads {
  readonly #components: ChildReadsComponents;
  /**
   * The grants by `#grantOf`, oldest first. Each value is the key of an object, or null for an
   * upgrade package.
   */
  readonly #grants = new Map<string, string | null>();
  /** The hashes of the files, by the hash of their folder, oldest first. */
  readonly #folders = new Map<string, ReadonlySet<string>>();
  readonly #assigned: ((child: string) => readonly BlobReference[])[] = [];

  constructor(components: ChildReadsComponents) {
    this.#components = components;
  }

  /**
   * Whether the child may read the object. If so, it can still download these contents after the
   * object has changed, for as long as it may read the object.
   */
  allowObject(child: string, object: ObjectView): boolean {
    if (!mayReadObject(this.#components.core.state, child, object)) return false;
    remember(
      this.#grants,
      this.#grantOf(child, object.sha256),
      object.key,
      artifactLimits.knownBlobs,
    );
    return true;
  }

  /** Allows a package that is named in an upgrade order for the child, or for a node below it. */
  allowPackage(child: string, sha256: string): void {
    remember(this.#grants, this.#grantOf(child, sha256), null, artifactLimits.knownBlobs);
    this.#components.packages.add(sha256);
  }

  /** Returns the bases that may be used for `sha256`. A package may build on earlier packages. */
  async selectBases(child: string, sha256: string, named: readonly string[]): Promise<string[]> {
    const isPackage = this.#grants.get(this.#grantOf(child, sha256)) === null;
    const packages = isPackage ? this.#components.packages.hashes : [];
    const blobs = this.#assignedTo(child);
    const folders = blobs.filter(({ folder }) => folder).reverse();
    let unknown = named.filter(
      (base) =>
        !packages.includes(base) &&
        !blobs.some((blob) => blob.sha256 === base) &&
        !folders.some((folder) => this.#folders.get(folder.sha256)?.has(base)),
    );
    // Only stored lists are searched, so that an offline site does not wait for its parent.
    for (const folder of folders)
      if (unknown.length > 0 && (await this.#components.hasList(folder))) {
        const hashes = await this.#hashesIn(folder);
        unknown = unknown.filter((base) => !hashes?.has(base));
      }
    return named.filter((base) => !unknown.includes(base));
  }

  /** Adds blobs that a child's work needs although its specs do not list them. */
  allowAssigned(blobsOf: (child: string) => readonly BlobReference[]): void {
    this.#assigned.push(blobsOf);
  }

  async mayRead(child: string, sha256: string): Promise<boolean> {
    const key = this.#grants.get(this.#grantOf(child, sha256));
    if (key === null) return true;
    const blobs = this.#assignedTo(child);
    if (blobs.some((blob) => blob.sha256 === sha256)) return true;
    const folders = blobs.filter(({ folder }) => folder);
    if (folders.some((folder) => this.#folders.get(folder.sha256)?.has(sha256))) return true;
    if (this.#isOfReadableObject(child, sha256, key)) return true;
    for (const folder of folders) if ((await this.#hashesIn(folder))?.has(sha256)) return true;
    return false;
  }

  #assignedTo(child: string): readonly BlobReference[] {
    return [
      ...assignedBlobs(this.#components.core.state, child),
      ...this.#assigned.flatMap((blobsOf) => blobsOf(child)),
    ];
  }

  /**
   * Whether the child may read an object that has these contents, or the object `key`, which had
   * them when the child last read it.
   */
  #isOfReadableObject(child: string, sha256: string, key: string | undefined): boolean {
    const { core, parentObjects } = this.#components;
    return [...core.state.part(ObjectTable).all(), ...parentObjects.values()].some(
      (one) => (one.sha256 === sha256 || one.key === key) && mayReadObject(core.state, child, one),
    );
  }

  /**
   * Returns the hashes of the folder's files, or null if its file list is currently unavailable.
   */
  async #hashesIn(folder: BlobReference): Promise<ReadonlySet<string> | null> {
    const cached = this.#folders.get(folder.sha256);
    if (cached) return cached;
    try {
      const hashes = new Set((await this.#components.filesOf(folder)).map(({ sha256 }) => sha256));
      remember(this.#folders, folder.sha256, hashes, CACHED_FOLDERS);
      return hashes;
    } catch (error) {
      if (error instanceof CodedError) return null;
      throw error;
    }
  }

  /**
   * Builds the map key for a grant. It includes the child's public key, because another machine may
   * later join under the same name.
   */
  #grantOf(child: string, sha256: string): string {
    const { record } = this.#components.core.state.children.get(child) ?? {};
    return `${sha256} ${child} ${record?.publicKeyFingerprint}`;
  }
}
