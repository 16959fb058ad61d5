/**
 * What the repository says of itself is so, and it says nothing of the machine that it was written
 * on.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ourFiles, root } from './source-files.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const foldersIn = (path: string): readonly string[] =>
  readdirSync(join(root, path))
    .map((name) => `${path}/${name}`)
    .filter((child) => statSync(join(root, child)).isDirectory());

test.each([
  ['ARCHITECTURE.md', 'src'],
  ['ARCHITECTURE.md', 'src/features'],
  ['ARCHITECTURE.md', 'src/services'],
  ['src/core/README.md', 'src/core'],
  ['src/adapters/README.md', 'src/adapters'],
  ['test/README.md', 'test'],
])('%s names every folder in %s', (page, parent) => {
  expect(foldersIn(parent).filter((folder) => !read(page).includes(`\`${folder}/`))).toEqual([]);
});

test('the pages for contributors name only files that exist', () => {
  const pages = ourFiles().filter((path) => /^([A-Z]+|(src|test)\/.*)\.md$/.test(path));
  const named = /`((?:src|test|bench|scripts|docs|examples|bin|web)\/[\w./-]*)`/g;
  const missing = pages.flatMap((page) =>
    [...read(page).matchAll(named)]
      .map(([, path = '']) => path)
      .filter((path) => !path.includes('NAME') && !existsSync(join(root, path)))
      .map((path) => `${page}: ${path}`),
  );
  expect(missing).toEqual([]);
});

const notes = readdirSync(join(root, 'docs/adr')).filter((name) => /^\d{4}-.*\.md$/.test(name));

test('docs/adr/README.md lists every design note', () => {
  const index = read('docs/adr/README.md');
  expect(notes.filter((name) => !index.includes(`(${name})`))).toEqual([]);
});

test('there are at most 50 design notes, with 25,000 words in all', () => {
  const words = [...notes, 'README.md'].flatMap((name) => read(`docs/adr/${name}`).match(/\S+/g));
  expect(notes.length).toBeLessThanOrEqual(50);
  expect(words.length).toBeLessThanOrEqual(25_000);
  expect(new Set(notes.map((name) => name.slice(0, 4))).size).toBe(notes.length);
});

test.each(notes)('%s has the four parts of a design note, and amends no other', (name) => {
  const text = read(`docs/adr/${name}`);
  expect(text.slice(0, 7)).toBe(`# ${name.slice(0, 4)} `);
  expect(text.match(/(?<=^## ).*/gm)).toEqual([
    'Problem',
    'Decision',
    'Rejected alternatives',
    'Costs',
  ]);
  expect(text).not.toMatch(
    /^Status:|\b(amend|extend|replace|supersede)e?[sd]( by)? (\[?(ADR |\d{4})|\[[^\]]*\]\(\d{4}-)/im,
  );
});

test('every cited design note exists', () => {
  const numbers = notes.map((name) => name.slice(0, 4));
  const missing = ourFiles()
    .filter((path) => /\.(tsx?|mjs|md|ya?ml)$/.test(path))
    .flatMap((path) =>
      [...read(path).matchAll(/\bADR[\s*/#]+(\d{4})/g)]
        .filter(([, number = '']) => !numbers.includes(number))
        .map(([, number]) => `${path}: ${number}`),
    );
  expect(missing).toEqual([]);
});

/** Large tools that few commands need are packages of their own. */
const PACKAGES = ['.', 'docs', 'scripts/api-types', 'scripts/mutation'];

test.each(PACKAGES)('the lock file in %s names no registry', (folder) => {
  expect(read(`${folder}/package-lock.json`)).not.toMatch(/"resolved"|https?:\/\/[^"]*\.tgz/);
});

/**
 * npm leaves out what the registry did not give it when the file was written, and `npm ci` refuses
 * such a file elsewhere.
 */
test.each(PACKAGES)('the lock file in %s has the optional packages of every platform', (top) => {
  const packages: Record<string, { optionalDependencies?: Record<string, string> }> = JSON.parse(
    read(`${top}/package-lock.json`),
  ).packages;
  const missing = Object.entries(packages).flatMap(([path, { optionalDependencies = {} }]) =>
    Object.keys(optionalDependencies).filter(
      (name) => !foldersSeenFrom(path).some((folder) => packages[`${folder}${name}`]),
    ),
  );
  expect(missing, 'npm install --package-lock-only').toEqual([]);
});

/** Where Node looks for what the package at this path imports. */
function foldersSeenFrom(path: string): readonly string[] {
  const parts = path === '' ? [] : path.split(/\/?node_modules\//).slice(1);
  return [...parts.keys(), parts.length].map(
    (depth) =>
      `${parts
        .slice(0, depth)
        .map((part) => `node_modules/${part}/`)
        .join('')}node_modules/`,
  );
}

test.each(PACKAGES)('every dependency in %s is pinned', (folder) => {
  const { dependencies, devDependencies } = JSON.parse(read(`${folder}/package.json`));
  const versions = Object.values({ ...dependencies, ...devDependencies });
  expect(versions.filter((version) => !/^\d+\.\d+\.\d+$/.test(String(version)))).toEqual([]);
});

test('no file knows whose machine it was written on', () => {
  const known = ourFiles().filter((path) => !path.endsWith('package-lock.json'));
  expect(known.filter((path) => read(path).includes(`${root}/`))).toEqual([]);
});
