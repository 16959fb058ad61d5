/** Tar archives for tests. */
import { Readable } from 'node:stream';
import { type TarEntry, writeTar } from '../../src/formats/tar.ts';

/** By path: the text of a file, null for a folder, or the fields of another entry. */
export type ArchiveContents = Readonly<Record<string, string | null | Partial<TarEntry>>>;

export function archiveOf(contents: ArchiveContents): AsyncIterable<Uint8Array> {
  const entries = Object.entries(contents).map(([path, given]): TarEntry => {
    const bytes = Buffer.from(typeof given === 'string' ? given : '');
    return {
      path,
      uid: 0,
      gid: 0,
      modifiedMs: 0,
      target: '',
      bytes: bytes.length,
      content: [bytes],
      ...(given === null ? { kind: 'folder', mode: 0o755 } : { kind: 'file', mode: 0o644 }),
      ...(typeof given === 'object' && given),
    };
  });
  return writeTar(Readable.from(entries));
}
