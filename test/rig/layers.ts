/** Builds images from lists of tar entries, which may be invalid. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatRawHeader, paddingOf, type RawTarHeader, TAR_END } from '../../src/formats/tar.ts';
import type { LocalImage } from '../../src/ports/local-image.ts';
import { createLocalImage } from './local-image.ts';

export type LayerEntry = Partial<RawTarHeader> & { readonly path: string; readonly text?: string };

export function layerOf(entries: readonly LayerEntry[]): Buffer {
  const parts = entries.flatMap(({ text = '', ...given }) => [
    formatRawHeader({
      kind: 'file',
      type: '0',
      mode: 0o755,
      uid: 0,
      gid: 0,
      bytes: text.length,
      modifiedMs: 1e12,
      target: '',
      records: {},
      ...given,
    }),
    Buffer.from(text, 'latin1'),
    paddingOf(text.length),
  ]);
  return Buffer.concat([...parts, TAR_END]);
}

export function writeImage(
  folder: string,
  ...layers: (readonly LayerEntry[] | Buffer)[]
): Promise<LocalImage> {
  const tars = layers.map((layer) => {
    const path = join(folder, randomUUID());
    writeFileSync(path, Buffer.isBuffer(layer) ? layer : layerOf(layer));
    return path;
  });
  return createLocalImage(join(folder, randomUUID()), tars);
}
