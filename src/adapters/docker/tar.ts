/** Tar archives, the format in which the engine accepts and returns files. */
import { CodedError } from '../../core/model/errors.ts';
import { readTar, type TarEntry, writeTar } from '../../formats/tar.ts';

/**
 * An archive begins with its first path, and engines detect compression from the first bytes. With
 * a crafted path, an engine would unpack that file's unchecked contents as the archive.
 */
const PREFIX = './';

export function tarOfEntries(entries: AsyncIterable<TarEntry>): AsyncGenerator<Uint8Array> {
  async function* withPrefix() {
    for await (const entry of entries) yield { ...entry, path: PREFIX + entry.path };
  }
  return writeTar(withPrefix());
}

/** The bytes of the file in an archive. Rejects if the archive has a folder or a link. */
export async function* fileIn(archive: AsyncIterable<Buffer>): AsyncGenerator<Uint8Array> {
  const { value: first } = await readTar(archive).next();
  if (first?.kind !== 'file')
    throw new CodedError('not_found', 'the path in the container is not a regular file');
  yield* first.content;
}
