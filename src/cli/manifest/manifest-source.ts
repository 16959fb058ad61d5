/** The text of a manifest, and the files that it can name. */
import type { Result } from '../../core/base/result.ts';
import type { FileBlob } from '../../core/model/spec/artifact.ts';
import type { Variables } from '../compose/interpolate.ts';

/** Paths are as the manifest has them: absolute, or relative to the manifest. */
export interface LocalFiles {
  /** Null: the folder of the manifest is not known. `~` is the home of the user. */
  absolutePathOf(path: string): string | null;
  /** Null: it does not exist. */
  typeOf(path: string): Promise<'file' | 'other' | null>;
  /** A refusal completes a sentence that begins with the path. */
  readText(path: string, maxBytes: number): Promise<Result<string, string>>;
  /** For an artifact, with the absolute path. Missing where no artifact can be sent. */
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
