import {
  hostFoldersOf,
  isWithin,
  type SpecWithMounts,
} from '../../../core/model/spec/host-folders.ts';

/** The host folders whose data a failover would leave behind. `directory` is the mirror. */
export function listUnmirroredFolders(spec: SpecWithMounts, directory: string): string[] {
  return hostFoldersOf(spec).flatMap(({ isCache, isWritable, path }) =>
    isWritable && !isCache && !isWithin(path, directory) ? path : [],
  );
}
