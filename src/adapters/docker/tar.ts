/** Single files in tar archives, the format in which the engine accepts and returns files. */
import { CodedError } from '../../core/model/errors.ts';
import type { FileAccess } from '../../core/model/spec/fields.ts';
import {
  formatHeader,
  paddingOf,
  readTar,
  TAR_END,
  type TarEntry,
  writeTar,
} from '../../formats/tar.ts';

export interface TarFile extends FileAccess {
  /** Without a leading slash. */
  readonly path: string;
  readonly text: string;
}

const FILE = { kind: 'file', modifiedMs: 0, target: '' } as const;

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

export function tarOf(files: readonly TarFile[]): Buffer {
  const blocks = files.flatMap(({ gid = 0, mode = 0o644, path, text, uid = 0 }) => {
    const content = Buffer.from(text);
    const bytes = content.length;
    return [
      formatHeader({ ...FILE, path: PREFIX + path, bytes, mode, uid, gid }),
      content,
      paddingOf(bytes),
    ];
  });
  return Buffer.concat([...blocks, TAR_END]);
}

/** The bytes of the file in an archive. Rejects if the archive has a folder or a link. */
export async function* fileIn(archive: AsyncIterable<Buffer>): AsyncGenerator<Uint8Array> {
  const { value: first } = await readTar(archive).next();
  if (first?.kind !== 'file')
    throw new CodedError('not_found', 'the path in the container is not a regular file');
  yield* first.content;
}
