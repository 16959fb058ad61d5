/** A format in which several files, and the folder around them, describe one application. */
import type { Result } from '../../core/base/result.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import type { ManifestSource } from './manifest-source.ts';

export interface PlacedResource {
  readonly resource: Resource;
  readonly line: number;
  /** For an artifact, the local file or folder that `apply` uploads first (see `Manifest`). */
  readonly contentsPath?: string;
  /** The position of the resource's name. */
  readonly place: Omit<ErrorDetail, 'message'>;
}

export interface ProjectFormat {
  /** `document` is the first document of the file, or undefined if the file could not be parsed. */
  matches(text: string, document: unknown): boolean;
  /** The files that make up the project in a directory with these entries, if it has one. */
  findDefaultFiles(names: readonly string[]): string[];
  /** Converts the files of one project. Calls `onNote` for each field that needs attention. */
  read(
    sources: readonly ManifestSource[],
    onNote: (note: ErrorDetail) => void,
  ): Promise<Result<readonly PlacedResource[], readonly ErrorDetail[]>>;
}
