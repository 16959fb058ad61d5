import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { archiveOf } from '../../../test/rig/archives.ts';
import { readTar } from '../../formats/tar.ts';
import { fileIn, tarOf, tarOfEntries } from './tar.ts';

test('the file in an archive is read, also if it arrives in small pieces', async () => {
  const path = `etc/${'very-long-folder/'.repeat(10)}b`;
  const archive = tarOf([{ path, text: 'b'.repeat(1_000) }]);
  const pieces = Array.from({ length: Math.ceil(archive.length / 7) }, (_, at) =>
    archive.subarray(7 * at, 7 * at + 7),
  );
  let text = '';
  for await (const piece of fileIn(Readable.from(pieces))) text += piece.toString();
  expect(text).toBe('b'.repeat(1_000));
});

test('the size of a file can be in a pax record only', async () => {
  const header = tarOf([{ path: 'pax', text: '11 mtime=1\n10 size=3\n' }]).subarray(0, 1_024);
  header.write('x', 156);
  const file = tarOf([{ path: 'large', text: 'sum' }]);
  file.write('00000000000', 124); // as Docker can write it from 8 GiB on
  let text = '';
  for await (const piece of fileIn(Readable.from([header, file]))) text += piece.toString();
  expect(text).toBe('sum');
});

test('tar unpacks the archive, including long and non-ASCII names', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-tar-'));
  const files = [
    { path: 'etc/app/a.conf', text: 'grün\n' },
    { path: `etc/${'very-long-folder/'.repeat(10)}b`, text: 'b'.repeat(1_000) },
    { path: 'empty', text: '' },
  ];
  execFileSync('tar', ['-x', '-C', folder], { input: tarOf(files) });
  for (const { path, text } of files) expect(readFileSync(join(folder, path), 'utf8')).toBe(text);
  rmSync(folder, { recursive: true });
});

test('no path makes an archive look compressed', async () => {
  const path = 'P*M\x18'; // a skippable frame of Zstandard
  const copied = await buffer(tarOfEntries(readTar(archiveOf({ [path]: 'text' }))));
  for (const archive of [copied, tarOf([{ path, text: '' }])])
    expect(archive.toString('latin1', 0, 6)).toBe(`./${path}`);
});
