/** Adds up what a site has to download. */
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { SiteContent } from './schema.ts';

/** The size of each file of an image or an artifact, by its hash. Null if it is unknown. */
export type ContentSizes = Readonly<Record<string, number | null>>;

export function keyOfContent({ blob, image, service }: SiteContent): string {
  const id = image ? `${image.digest ?? image.name} ${image.architecture}` : blob?.sha256;
  return `${namespaceOf(service)} ${id}`;
}

/** Counts each missing file once. Returns null if the size of any of them is unknown. */
export function countMissingBytes(
  contents: readonly SiteContent[],
  sizes: ReadonlyMap<string, ContentSizes | null>,
): number | null {
  const filesOf = (isPresent: boolean) =>
    contents
      .filter((one) => one.isPresent === isPresent)
      .map(keyOfContent)
      .flatMap((key) => Object.entries(sizes.get(key) ?? { [key]: null }));
  const missing = new Map(filesOf(false));
  for (const [hash] of filesOf(true)) missing.delete(hash);
  let sum = 0;
  for (const bytes of missing.values()) {
    if (bytes === null) return null;
    sum += bytes;
  }
  return sum;
}
