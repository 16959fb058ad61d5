/**
 * Provides the artifacts of instances and tasks (ADR 0030). The code that fetches them is loaded
 * when a node first needs one.
 */

import type { Assignment } from '../../../core/model/messages/messages.ts';
import {
  type BlobReference,
  blobOf,
  type FileBlob,
  type InstanceBlob,
} from '../../../core/model/spec/artifact.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { PlacedArtifact } from '../../../ports/runtime.ts';

export interface ArtifactPlacer {
  /** Fetches what is missing on this machine. Rejects with a `CodedError`. */
  place(blobs: readonly InstanceBlob[]): Promise<readonly PlacedArtifact[]>;
  /** Stores a file, which is read twice. Rejects with a `CodedError`. */
  keep(read: () => AsyncIterable<Uint8Array>): Promise<FileBlob>;
  /** The bytes of a stored file from this position on. */
  read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>>;
  /** The bytes of any file, which is downloaded first if necessary. */
  fetch(blob: BlobReference): Promise<AsyncIterable<Uint8Array>>;
}

/** `used` returns the blobs that must not be removed. */
export type OpenArtifacts = (used: () => Iterable<BlobReference>) => Promise<ArtifactPlacer>;

/** An assignment, or what is left of it. */
export interface ArtifactUser {
  readonly spec: Pick<ServiceSpec, 'blobs'>;
}

export interface ArtifactUsers {
  /** The assignments of all instances and tasks of this node. */
  readonly assignments: () => Iterable<ArtifactUser>;
  /** The output files of finished tasks that the parent has not recorded yet. */
  readonly outputs: () => Iterable<FileBlob>;
}

export class ArtifactLoader implements InstanceHook {
  readonly #open: OpenArtifacts;
  readonly #users: ArtifactUsers;
  #placer: Promise<ArtifactPlacer> | null = null;

  constructor(open: OpenArtifacts, users: ArtifactUsers) {
    this.#open = open;
    this.#users = users;
  }

  download({ spec: { blobs } }: Assignment): Promise<readonly PlacedArtifact[]> | undefined {
    return blobs && this.#opened().then((placer) => placer.place(blobs));
  }

  /** Stores an output file of a task. */
  async keep(read: () => AsyncIterable<Uint8Array>): Promise<FileBlob> {
    return (await this.#opened()).keep(read);
  }

  async read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>> {
    return (await this.#opened()).read(blob, from);
  }

  /** Fetches the contents of an object that a program reads. */
  async fetch(blob: BlobReference): Promise<AsyncIterable<Uint8Array>> {
    return (await this.#opened()).fetch(blob);
  }

  #opened(): Promise<ArtifactPlacer> {
    this.#placer ??= this.#open(() => this.#used());
    return this.#placer;
  }

  *#used(): Generator<BlobReference> {
    for (const { spec } of this.#users.assignments()) yield* spec.blobs ?? [];
    for (const output of this.#users.outputs()) yield blobOf(output);
  }
}
