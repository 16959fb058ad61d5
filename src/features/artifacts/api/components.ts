/** The components that the routes for blobs and objects use. */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { ProgramObjects } from '../../../core/access/program-objects.ts';
import type { ChildPeer } from '../../../core/model/messages/membership.ts';
import type { ObjectView } from '../../../core/model/object.ts';
import type { BlobReference, BlobSender, FolderFile } from '../../../core/model/spec/artifact.ts';
import type { DeltaRequest } from '../core/delta-request.ts';
import type { BlobAccess } from './blob-access.ts';
import type { ObjectReader } from './readable-objects.ts';

export interface ArtifactRouteComponents {
  readonly blobs: BlobService;
  readonly access: BlobAccess;
  /** Slows a child's download to the rate that its link allows. */
  readonly pace: (child: string, chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;
  /** Returns the objects that the user may read. */
  readonly objectsOf: (user: UserBackend) => ObjectReader;
}

/**
 * The blobs of artifacts (src/features/artifacts/node/artifact-service.ts). All methods fail with a
 * CodedError.
 */
export interface BlobService {
  /** Throws `not_a_member` if the child was removed. */
  checkChild(peer: ChildPeer): void;
  /** Accepts a piece from a client. Returns how much of the blob this sender has sent. */
  receive(
    blob: BlobReference,
    from: number,
    piece: Uint8Array,
    sender: BlobSender,
  ): Promise<number>;
  /** The blob's bytes from position `from` on. Fetches the blob if it is missing here. */
  read(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>>;
  /** Like `read`, but as a delta against the bases that the child may read (ADR 0034). */
  readDelta(
    blob: BlobReference,
    from: number,
    delta: DeltaRequest,
    child: string,
  ): Promise<AsyncIterable<Uint8Array>>;
  /** Lists the files of a folder. The folder's file list must be stored here. */
  filesOf(folder: BlobReference): Promise<readonly FolderFile[]>;
  /** Like `read`, but only if the whole blob is stored here. */
  readOwn(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>>;
  /**
   * An object of the parent, or its last copy while the parent is offline. Null if there is no
   * such object. Rejects with `unavailable` if the parent is offline and there is no copy.
   */
  parentObject(key: string): Promise<ObjectView | null>;
  /** Resolves when the blob is stored here, including all files if it is a folder. */
  obtain(blob: BlobReference, options?: { readonly isUpload?: boolean }): Promise<void>;
  /** Like `obtain`, but the child must have the contents or be allowed to read them. */
  obtainFrom(child: string, blob: BlobReference): Promise<void>;
  /**
   * Returns the objects that an instance or a task of this child may access. Throws `not_found` if
   * the child does not run it.
   */
  objectUsesOf(child: string, id: string): ProgramObjects;
  readonly childReads: ChildReadRules;
}

/** What a child may read (src/features/artifacts/node/child-reads.ts). */
export interface ChildReadRules {
  /** Whether the child may read the object. If so, it may also download its contents. */
  allowObject(child: string, object: ObjectView): boolean;
  allowPackage(child: string, sha256: string): void;
  mayRead(child: string, sha256: string): Promise<boolean>;
}
