/** Builds the image that a runtime is given when its spec has an `imageDigest`. */
import { writeFile } from 'node:fs/promises';
import { hashOf } from '../../src/cli/file-hash.ts';
import { canonicalArchitecture } from '../../src/core/capacity/architecture.ts';
import type { ImageFile, LocalImage } from '../../src/ports/local-image.ts';

/** `tars` are the paths of uncompressed layers. The configuration is written to `configPath`. */
export async function createLocalImage(
  configPath: string,
  tars: readonly string[],
  config: object = {},
): Promise<LocalImage> {
  const describe = async (path: string): Promise<ImageFile> => ({ ...(await hashOf(path)), path });
  const layers = await Promise.all(tars.map(describe));
  const rootfs = { type: 'layers', diff_ids: layers.map(({ sha256 }) => `sha256:${sha256}`) };
  const architecture = canonicalArchitecture(process.arch);
  await writeFile(configPath, JSON.stringify({ architecture, os: 'linux', config, rootfs }));
  return { config: await describe(configPath), layers };
}
