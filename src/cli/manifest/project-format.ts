/** A format in which several files, and the folder around them, describe one application. */
import type { Result } from '../../core/base/result.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import type { Finding } from '../../core/model/validation.ts';
import type { FileListing, LocalFolder, ManifestSource } from './manifest-source.ts';

export interface PlacedResource {
  readonly resource: Resource;
  readonly line: number;
  /** For an artifact, the local file or folder that `apply` uploads first (see `Manifest`). */
  readonly contentsPath?: string;
  /** The position of the resource's name. */
  readonly place: Omit<ErrorDetail, 'message'>;
  /** Gives an error in the resource its position. Without this, errors appear at `place`. */
  readonly locate?: (finding: Finding) => ErrorDetail;
  /**
   * For an application, the members that become its `spec.resources`. An application without this
   * list owns the manifests that are read with it.
   */
  readonly members?: readonly PlacedResource[];
  /** For a project, the work that `apply` does on this machine. Only its format reads this. */
  readonly localWork?: unknown;
  /**
   * For a project that the orchestrator converts: its services and secrets without the values of
   * any site. They are not sent, and a service that is invalid without those values is missing.
   */
  readonly survey?: readonly Resource[] | undefined;
  /** Lists the services whose image in `survey` is only a stand-in for a site's value. */
  readonly findSiteImages?: (() => string[]) | undefined;
}

/** The flags that only a project has. They take precedence over its files. */
export interface ProjectFlags {
  readonly projectName?: string | undefined;
  readonly profile?: readonly string[] | undefined;
  readonly perSite?: boolean | undefined;
  readonly label?: Readonly<Record<string, string>> | undefined;
}

export interface ProjectFormat {
  /** `document` is the first document of the file, or undefined if the file could not be parsed. */
  matches(text: string, document: unknown): boolean;
  /** The files that make up the project in a directory with these entries, if it has one. */
  findDefaultFiles(names: readonly string[]): string[];
  /** The files that replace the default ones, if a variable lists any. Throws a `CodedError`. */
  findListedFiles(
    folder: LocalFolder,
    variables: ManifestSource['variables'],
    separator: string,
  ): Promise<FileListing | undefined>;
  /** Converts a project to an application. Calls `onNote` for each field that needs attention. */
  read(
    sources: readonly ManifestSource[],
    onNote: (note: ErrorDetail) => void,
    flags: ProjectFlags,
  ): Promise<Result<PlacedResource, readonly ErrorDetail[]>>;
}
