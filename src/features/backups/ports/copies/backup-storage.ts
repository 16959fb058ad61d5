/** Where a store keeps its files. Keys are relative paths. */
export interface BackupStorage {
  /** All files below a folder, at any depth. Rejects instead of returning only some. */
  list(folder: string): Promise<StorageEntry[]>;
  /** The names of the folders directly in a folder. The top folder is the empty string. */
  folders(folder: string): Promise<string[]>;
  /** Resolves to null if the file does not exist. A range may end early if the file is shorter. */
  read(key: string, range?: StorageRange): Promise<AsyncIterable<Uint8Array> | null>;
  /** Creates or replaces a file, atomically and durably. May move a local file into place. */
  write(key: string, contents: Uint8Array | VerifiedFile): Promise<void>;
  /** Does nothing if the file does not exist. */
  remove(key: string): Promise<void>;
}

export interface StorageEntry {
  /** Relative to the listed folder. */
  readonly path: string;
  readonly bytes: number;
  readonly modifiedAtMs: number;
}

export interface StorageRange {
  readonly offset: number;
  readonly bytes: number;
}

export interface VerifiedFile {
  readonly localPath: string;
  readonly bytes: number;
  readonly sha256: string;
}
