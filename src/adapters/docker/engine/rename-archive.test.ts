import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { readTar, type TarEntry, writeTar } from '../../../formats/tar.ts';
import { renameArchive } from './rename-archive.ts';

const [CONFIG, LAYER] = [`blobs/sha256/${'a'.repeat(64)}`, `blobs/sha256/${'b'.repeat(64)}`];
const IMAGE = { Config: CONFIG, Layers: [LAYER] };

function entry(path: string, contents: unknown, more: Partial<TarEntry> = {}): TarEntry {
  const bytes = Buffer.from(JSON.stringify(contents));
  const header = { kind: 'file', mode: 0o644, uid: 0, gid: 0, modifiedMs: 0, target: '' } as const;
  return { ...header, path, bytes: bytes.length, content: [bytes], ...more };
}

async function rename(...entries: TarEntry[]) {
  const found: [string, unknown][] = [];
  for await (const one of readTar(renameArchive(writeTar(Readable.from(entries)), 'ours:1')))
    found.push([one.path, JSON.parse(await text(Readable.from(one.content)))]);
  return found;
}

test('docker/built-image-unnamed: only the contents of the image reach the engine', async () => {
  const named = [{ ...IMAGE, RepoTags: ['postgres:16'] }];
  expect(
    await rename(
      entry('manifest.json', named),
      entry(CONFIG, 'config'),
      entry(LAYER, 'layer'),
      entry(`${'c'.repeat(64)}/layer.tar`, '', { kind: 'symlink', target: '../manifest.json' }),
      ...['./manifest.json', 'index.json', 'oci-layout', 'repositories'].map((path) =>
        entry(path, named),
      ),
    ),
  ).toEqual([
    [CONFIG, 'config'],
    [LAYER, 'layer'],
    ['manifest.json', [{ ...IMAGE, RepoTags: ['ours:1'] }]],
  ]);
});

test.each([[[]], [[IMAGE, IMAGE]], [[{ ...IMAGE, Config: '../../etc/shadow' }]]])(
  'refuses the manifest %j',
  (manifest) => expect(rename(entry('manifest.json', manifest))).rejects.toThrow('one image'),
);
