import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { archiveOf } from '../../../test/rig/archives.ts';
import { readTar } from '../../formats/tar.ts';
import { fileIn, tarOfEntries } from './tar.ts';

const tarOf = (files: Record<string, string>) => buffer(tarOfEntries(readTar(archiveOf(files))));

test('the file in an archive is read, also if it arrives in small pieces', async () => {
  const path = `etc/${'very-long-folder/'.repeat(10)}b`;
  const archive = await tarOf({ [path]: 'b'.repeat(1_000) });
  const pieces = Array.from({ length: Math.ceil(archive.length / 7) }, (_, at) =>
    archive.subarray(7 * at, 7 * at + 7),
  );
  let text = '';
  for await (const piece of fileIn(Readable.from(pieces))) text += piece.toString();
  expect(text).toBe('b'.repeat(1_000));
});

test('the size of a file can be in a pax record only', async () => {
  const header = (await tarOf({ pax: '11 mtime=1\n10 size=3\n' })).subarray(0, 1_024);
  header.write('x', 156);
  const file = await tarOf({ large: 'sum' });
  file.write('00000000000', 124); // as Docker can write it from 8 GiB on
  let text = '';
  for await (const piece of fileIn(Readable.from([header, file]))) text += piece.toString();
  expect(text).toBe('sum');
});

test('no path makes an archive look compressed', async () => {
  const path = 'P*M\x18'; // a skippable frame of Zstandard
  expect((await tarOf({ [path]: 'text' })).toString('latin1', 0, 6)).toBe(`./${path}`);
});
