/** The source of a manifest, and the files that it can refer to. */
import type { Result } from '../../core/base/result.ts';
import type { FileBlob } from '../../core/model/spec/artifact.ts';
import type { Variables } from '../compose/interpolate.ts';

/** Paths are as written in the manifest: absolute, or relative to the manifest. */
export interface LocalFiles {
  /**
   * Resolves a path to an absolute one, expanding `~` to the user's home directory. Returns null if
   * the manifest's folder is unknown.
   */
  absolutePathOf(path: string): string | null;
  /** Returns null if the path does not exist. */
  typeOf(path: string): Promise<'file' | 'other' | null>;
  /** Reads a text file. An error message is worded to follow the path, as in "is not a file". */
  readText(path: string, maxBytes: number): Promise<Result<string, string>>;
  /**
   * Hashes a file for an artifact, and returns its absolute path too. Missing where artifacts
   * cannot be sent.
   */
  hash?(path: string): Promise<Result<FileBlob & { readonly path: string }, string>>;
}

export interface ManifestSource {
  /** The path as the user wrote it, for error messages. */
  readonly name: string;
  readonly text: string;
  readonly files: LocalFiles;
  /** The environment of the user, for Compose files. */
  readonly variables: Variables;
}
