/** The manifest and the npm commands in the README work. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readManifests } from '../src/cli/manifest/read-manifests.ts';
import { root } from './tidy/source-files.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

test('apply accepts the manifest in the README', async () => {
  const [, text = ''] = /```yaml\n([^`]*)```/.exec(read('README.md')) ?? [];
  const stdin = Readable.from([Buffer.from(text)]);
  const shell = { cwd: root, home: root, env: {}, stdin, stderr: new PassThrough() };
  const manifests = await readManifests(shell, ['-']);
  expect(manifests.map(({ resource }) => `${resource.kind} ${resource.metadata.name}`)).toEqual([
    'Secret db',
    'Service db',
    'Service till',
  ]);
});

test('every npm command in the README exists', () => {
  const named = read('README.md').match(/(?<=\bnpm run )[\w:]+|(?<=\bnpm )(start|test)\b/g) ?? [];
  expect(named).toEqual(expect.arrayContaining(['start', 'test']));
  const { scripts } = JSON.parse(read('package.json'));
  expect(named.filter((name) => !(name in scripts))).toEqual([]);
});

test('test/README.md names the evidence for each feature in the README', () => {
  const features = read('README.md').match(/(?<=^- \*\*\[)[^\]]+/gm) ?? [];
  expect(features.length).toBeGreaterThan(10);
  expect(features.filter((name) => !read('test/README.md').includes(`| ${name} |`))).toEqual([]);
});
