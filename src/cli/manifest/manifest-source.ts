/** The source of a manifest, and the files that it can refer to. */
import type { Result } from '../../core/base/result.ts';
import type { FileTree } from '../../core/model/file-tree.ts';
import type { BlobReference, FileBlob } from '../../core/model/spec/artifact.ts';

/** The folder of a manifest, for a `ProjectFormat`. */
export interface LocalFolder {
  /** The absolute path. */
  readonly path: string;
  readonly tree: FileTree;
  /** Throws if a file that was read from `tree` must not leave this machine. */
  checkReads(): Promise<void>;
  /**
   * Reads a file of variables that the user has named, relative to the absolute path `base`. The
   * result has its path relative to this folder. Throws if it cannot be read.
   */
  readEnvFile(written: string, base: string): Promise<{ path: string; text: string }>;
  /** Hashes a file or a folder for an artifact. Throws if it cannot be sent. */
  hash(absolutePath: string, isFolder: boolean): Promise<BlobReference>;
}

/** Paths are as written in the manifest: absolute, or relative to the manifest. */
export interface LocalFiles {
  /** Missing if the manifest's folder is unknown. */
  readonly folder?: LocalFolder;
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

/** The files of a project, as a variable lists them. */
export interface FileListing {
  readonly variable: string;
  readonly paths: readonly string[];
  /** Whether the variable is from the user's shell, and not from a file. */
  readonly isFromUser: boolean;
  /** The file of variables that was found in the directory. */
  readonly envFile: string | undefined;
}

export interface ManifestSource {
  /** The path as the user wrote it, for error messages. */
  readonly name: string;
  readonly text: string;
  readonly files: LocalFiles;
  /** The environment of the user, for Compose files. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Sources in a `ProjectFormat` form one project if they have the same key. */
  readonly projectKey?: string;
  /** The absolute path of the directory that the user has named, or else of the working one. */
  readonly startPath?: string;
  /** A file that is listed is in a `ProjectFormat`, whatever it contains. */
  readonly listing?: FileListing | undefined;
}
