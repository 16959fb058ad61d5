import type { BlobReference, FileBlob, InstanceBlob } from '../../../core/model/spec/artifact.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { PlacedArtifact } from '../../../ports/runtime.ts';
import type { ObtainOptions } from './blob-cache.ts';
import type { BlobUsers } from './blob-space.ts';

export interface ArtifactPlacer {
  /**
   * Fetches what is missing on this machine. Rejects with a `CodedError`. The files get their modes
   * and owners only if they will be `isMounted` read-only, because other instances use them too.
   */
  place(blobs: readonly InstanceBlob[], isMounted?: boolean): Promise<readonly PlacedArtifact[]>;
  /** Stores a file as a blob, calling `read` twice. Rejects with a `CodedError`. */
  keep(read: () => AsyncIterable<Uint8Array>): Promise<FileBlob>;
  /** The bytes of a stored file from this position on. */
  read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>>;
  /** Whether the blob is complete on this machine. */
  has(blob: BlobReference): Promise<boolean>;
  /** The bytes of any file, which is downloaded first if necessary. */
  fetch(blob: BlobReference): Promise<AsyncIterable<Uint8Array>>;
  /** Like `fetch`, for an upgrade package, which arrives as a delta against earlier ones. */
  fetchPackage(blob: BlobReference, options: ObtainOptions): Promise<AsyncIterable<Uint8Array>>;
}

export type OpenArtifacts<Placer = ArtifactPlacer> = (users: BlobUsers) => Promise<Placer>;

/** The part of an assignment that says which blobs it uses. */
export interface ArtifactUser {
  readonly spec: Pick<ServiceSpec, 'blobs'>;
}

export class ArtifactLoader<Placer extends ArtifactPlacer = ArtifactPlacer> {
  /** Has a blob removed as soon as nothing uses it (artifacts/expired-bytes-go). */
  readonly markExpiring: (hash: string) => Promise<void>;
  readonly #open: OpenArtifacts<Placer>;
  readonly #retained: (() => Iterable<BlobReference>)[] = [];
  #removeUnpacked: BlobUsers['removeUnpacked'];
  #cached: NonNullable<BlobUsers['cached']> = () => null;
  #placer: Promise<Placer> | null = null;

  constructor(open: OpenArtifacts<Placer>, markExpiring = async (_hash: string) => {}) {
    this.#open = open;
    this.markExpiring = markExpiring;
  }

  /** The hook downloads artifacts. Those of the current `assignments` are never evicted. */
  createHook(assignments: () => Iterable<ArtifactUser>): InstanceHook {
    this.retain(() => [...assignments()].flatMap(({ spec }) => spec.blobs ?? []));
    return {
      download: ({ spec: { blobs, runtime } }) =>
        blobs &&
        this.opened().then(async (placer) => {
          for (const { expiresInMs, sha256 } of blobs)
            if (expiresInMs !== undefined) await this.markExpiring(sha256);
          return { artifacts: await placer.place(blobs, runtime === 'container') };
        }),
    };
  }

  /** Before each eviction, `blobs` is asked for blobs that must stay. */
  retain(blobs: () => Iterable<BlobReference>): void {
    this.#retained.push(blobs);
  }

  /** See `BlobUsers.cached`. */
  spare(cached: () => readonly BlobReference[]): void {
    this.#cached = cached;
  }

  /** See `BlobUsers.removeUnpacked`. */
  onDiskFull(removeUnpacked: () => Promise<void>): void {
    this.#removeUnpacked = removeUnpacked;
  }

  /** Stores an output file of a task. */
  async keep(read: () => AsyncIterable<Uint8Array>): Promise<FileBlob> {
    return (await this.opened()).keep(read);
  }

  async read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>> {
    return (await this.opened()).read(blob, from);
  }

  async has(blob: BlobReference): Promise<boolean> {
    return (await this.opened()).has(blob);
  }

  /** Fetches the contents of an object that a program reads. */
  async fetch(blob: BlobReference): Promise<AsyncIterable<Uint8Array>> {
    return (await this.opened()).fetch(blob);
  }

  async fetchPackage(
    blob: BlobReference,
    options: ObtainOptions,
  ): Promise<AsyncIterable<Uint8Array>> {
    return (await this.opened()).fetchPackage(blob, options);
  }

  opened(): Promise<Placer> {
    this.#placer ??= this.#open({
      used: () => this.#used(),
      cached: () => this.#cached(),
      removeUnpacked: async () => this.#removeUnpacked?.(),
    });
    return this.#placer;
  }

  *#used(): Generator<BlobReference> {
    for (const blobs of this.#retained) yield* blobs();
  }
}
