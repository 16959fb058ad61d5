/** A container image whose files are on this machine (ADR 0034). */
import type { FileBlob } from '../core/model/spec/artifact.ts';

/** A file in the blob store. Its hash has been verified, but its contents are not trusted. */
export interface ImageFile extends FileBlob {
  readonly path: string;
}

/** The files stay in place while an assignment of this node names the image. */
export interface LocalImage {
  /** The OCI image configuration. Its hash is the id of the image. */
  readonly config: ImageFile;
  /** Uncompressed tar archives, the lowest first. Their hashes are the image's `diff_ids`. */
  readonly layers: readonly ImageFile[];
  /**
   * Call this before reading layers, with the ones to unpack if they are known. It replaces damaged
   * archives and frees disk space for their contents. Rejects with a `CodedError`.
   */
  prepareLayers?(missing?: readonly ImageFile[]): Promise<void>;
  /** Call this if the runtime's own disk is full. It removes the images of superseded releases. */
  removeSuperseded?(): Promise<void>;
}

/** The copies of delivered images that the runtimes of a node have unpacked or loaded. */
export interface UnpackedImages {
  /** Removes those that no container uses, unless their files are `kept`. */
  removeExcept(kept: readonly ImageFile[]): Promise<void>;
}
