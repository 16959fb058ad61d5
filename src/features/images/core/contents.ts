/** For one architecture, an image is a folder with its configuration and uncompressed layers. */
import { CodedError } from '../../../core/model/errors.ts';
import type { FileBlob, FolderFile } from '../../../core/model/spec/artifact.ts';

export interface ImageContents<File extends FileBlob = FileBlob> {
  readonly config: File;
  /** The lowest first. */
  readonly layers: readonly File[];
}

const CONFIG_PATH = 'config.json';

export function listImageFiles({ config, layers }: ImageContents): FolderFile[] {
  return [
    { ...config, path: CONFIG_PATH },
    ...layers.map((layer, at) => ({ ...layer, path: `layers/${String(at).padStart(3, '0')}` })),
  ];
}

/** The inverse of `listImageFiles`. Throws `image_invalid`. */
export function readImageFiles([config, ...layers]: readonly FolderFile[]): ImageContents {
  if (config?.path !== CONFIG_PATH)
    throw new CodedError('image_invalid', 'it has no configuration');
  return { config, layers };
}
