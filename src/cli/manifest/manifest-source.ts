/** The source of a manifest, and the files that it can refer to. */
import type { Result } from '../../core/base/result.ts';
import type { FileBlob } from '../../core/model/spec/artifact.ts';
import type { Variables } from '../compose/interpolate.ts';

/** Paths are as written in the manifest: absolute, or relative to the manifest. */
export interface LocalFiles {
  /** Returns null if the manifest's folder is unknown. `~` is the user's home directory. */
  absolutePathOf(path: string): string | null;
  /** Returns null if the path does not exist. */
  typeOf(path: string): Promise<'file' | 'other' | null>;
  /** A refusal completes a sentence that begins with the path. */
  readText(path: string, maxBytes: number): Promise<Result<string, string>>;
  /**
   * Hashes a file for an artifact, and returns its absolute path too. Missing where artifacts
   * cannot be sent.
   */
  hash?(path: string): Promise<Result<FileBlob & { readonly path: string }, string>>;
}

export interface ManifestSource {
  /** For errors: the path as the user wrote it. */
  readonly name: string;
  readonly text: string;
  readonly files: LocalFiles;
  /** The environment of the user, for Compose files. */
  readonly variables: Variables;
}
