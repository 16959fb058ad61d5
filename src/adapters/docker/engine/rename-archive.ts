/**
 * Rewrites the output of `docker save`, so that loading it creates only a name that the node chose.
 *
 *  - docker/built-image-unnamed: The engine gets no entry of a built image's archive in which it
 *    could find a name. It gets only layers and configurations, and a manifest written here.
 */
import { buffer } from 'node:stream/consumers';
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { readTar, type TarEntry, writeTar } from '../../../formats/tar.ts';

const MANIFEST = 'manifest.json';
/** The paths of layers and configurations, from Docker 25 or later, older versions, and Podman. */
const CONTENT_PATH = /^(?:blobs\/sha256\/[0-9a-f]{64}|[0-9a-f]{64}(?:\.json|\.tar|\/layer\.tar))$/;
/** Older versions of Docker store a repeated layer as a link. */
const LAYER_LINK = /^[0-9a-f]{64}\/layer\.tar \.\.\/[0-9a-f]{64}\/layer\.tar$/;

const pathSchema = z.string().check(z.regex(CONTENT_PATH));
/** Parsing drops all other fields, such as `RepoTags` and `LayerSources`. */
const manifestSchema = z.tuple([z.object({ Config: pathSchema, Layers: z.array(pathSchema) })]);

/** Throws while it is read if the archive does not contain exactly one image. */
export function renameArchive(
  archive: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array> {
  return writeTar(renameEntries(readTar(archive), name));
}

async function* renameEntries(entries: AsyncIterable<TarEntry>, name: string) {
  let image: z.output<typeof manifestSchema>[0] | undefined;
  const header = { mode: 0o644, uid: 0, gid: 0, modifiedMs: 0, target: '' };
  for await (const { bytes, content, kind, path, target } of entries)
    if (kind === 'file' && CONTENT_PATH.test(path)) yield { ...header, kind, path, bytes, content };
    else if (kind === 'symlink' && LAYER_LINK.test(`${path} ${target}`))
      yield { ...header, kind, path, target, bytes: 0, content: [] };
    else if (path === MANIFEST && bytes <= limits.tarHeaderBytes) {
      const text = await buffer(toStream(content));
      [image] = manifestSchema.safeParse(JSON.parse(text.toString())).data ?? [];
    }
  if (!image) throw new Error('expected the output of docker save for one image');
  const text = Buffer.from(JSON.stringify([{ ...image, RepoTags: [name] }]));
  yield { ...header, kind: 'file' as const, path: MANIFEST, bytes: text.length, content: [text] };
}

async function* toStream(content: TarEntry['content']): AsyncGenerator<Uint8Array> {
  yield* content;
}
