/** Each invariant has one name and one definition, and every citation resolves (STYLE.md). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ourFiles, root } from './source-files.ts';

const INDEX = 'src/core/README.md';
const DEFINITION = /^ \* {2}- ([a-z-]+\/[a-z-]+): /gm;

const texts = new Map(
  ourFiles()
    .filter((path) => /\.(tsx?|md)$/.test(path))
    .map((path) => [path, readFileSync(join(root, path), 'utf8')]),
);

/** The first group of each match, with the file that contains it. */
function findAll(pattern: RegExp): readonly { path: string; name: string }[] {
  return [...texts].flatMap(([path, text]) =>
    [...text.matchAll(pattern)].map(([, name = '']) => ({ path, name })),
  );
}

const definitions = findAll(DEFINITION).filter(({ path }) => !path.endsWith('.md'));
const names = definitions.map(({ name }) => name);
const areas = [...new Set(names.map((name) => name.replace(/\/.*/, '')))].sort();

test('each invariant is defined once, and its name has two to four words', () => {
  expect(names).toContain('raft/commit-own-term');
  expect(definitions.filter(({ name }, at) => names.indexOf(name) !== at)).toEqual([]);
  expect(names.filter((name) => !/\/[a-z]+(-[a-z]+){1,3}$/.test(name))).toEqual([]);
});

test('the index lists exactly the areas that have invariants', () => {
  const rows = texts.get(INDEX)?.match(/^\| `[a-z-]+\/`[^|]*/gm) ?? [];
  expect(rows.flatMap((row) => row.match(/[a-z-]+(?=\/`)/g) ?? []).sort()).toEqual(areas);
});

test('every cited invariant is defined', () => {
  // A name that is part of a longer path is no citation. Regular expressions escape the slash.
  const name = `(?:${areas.join('|')})\\\\?/[a-z]+(?:-[a-z]+)+`;
  const citation = new RegExp(
    `(?<![\\w.@-]|[\\w.}]/|['"\`]/)(${name})(?![\\w-]|[./]\\w|/['\`])`,
    'g',
  );
  const cited = findAll(citation);
  expect(cited.length).toBeGreaterThan(2 * names.length);
  expect(cited.filter(({ name }) => !names.includes(name.replace('\\', '')))).toEqual([]);
});

test('no invariant has a number instead of a name', () => {
  expect(findAll(/^\s*(?:\*|\/\/|-) +([A-Z]{1,3}\d+)[.:] /gm)).toEqual([]);
});
