/** The README's claims. test/long/releases/readme-shops.test.ts runs its Compose file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './tidy/source-files.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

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
