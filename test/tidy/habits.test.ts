/** Habits of STYLE.md that neither the compiler nor the linter can hold. */

import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { ERRORS } from '../../src/core/model/errors.ts';
import { allLimits } from '../rig/all-limits.ts';
import { functionsOf, isForTests, sourceFiles } from './source-files.ts';

const files = sourceFiles();
const shipped = files.filter((file) => !isForTests(file));

const LINES_MAX = 600;
const FUNCTION_LINES_MAX = 70;
/** Tables, schemas and wiring are read one entry at a time, so their length does no harm. */
const LISTS =
  /(limits|errors|schemas?|-cases)\.ts$|^src\/server\/(orchestrator\/orchestrator|worker\/agent)\.ts$/;

function where(pattern: RegExp, among = files): readonly string[] {
  return among.filter(({ code }) => pattern.test(code)).map(({ path }) => path);
}

test('no type is escaped from', () => {
  expect(where(/\bas any\b/)).toEqual([]);
  // These stand in comments, so the text is searched.
  const pragma = new RegExp(['@ts-(ignore', 'expect-error', 'nocheck)'].join('|'));
  expect(files.filter(({ text }) => pragma.test(text)).map(({ path }) => path)).toEqual([]);
});

test('no test is left out, and none is alone', () => {
  const marked = /\.(skip|only|todo|skipIf|runIf)\(|(?<![.\w])(xit|xtest|fit|fdescribe)\(/;
  expect(where(marked)).toEqual([]);
});

test('tests wait for what happens, not for time to pass', () => {
  const tests = files.filter(({ path }) => path.endsWith('.test.ts'));
  expect(where(/\bsetTimeout\b|\buseFakeTimers\b/, tests)).toEqual([]);
  expect(
    tests
      .filter(({ imports }) => imports.some(({ target }) => target === 'node:timers/promises'))
      .map(({ path }) => path),
  ).toEqual([]);
});

test('no object literal is spread into another one, which would only save lines', () => {
  expect(where(/\.\.\.\{/)).toEqual([]);
});

test('nothing is left for later', () => {
  const later = new RegExp(['TO', 'DO\\b|FIX', 'ME\\b|X', 'XX\\b'].join(''));
  expect(files.filter(({ text }) => later.test(text)).map(({ path }) => path)).toEqual([]);
});

test('file names are words with hyphens', () => {
  const name = /^[a-z0-9]+(-[a-z0-9]+)*(\.(test|config|d))?\.tsx?$/;
  expect(
    files.map(({ path }) => path).filter((path) => !name.test(path.split('/').at(-1) ?? '')),
  ).toEqual([]);
  expect(
    files
      .map(({ path }) => path)
      .filter((path) => /(^|\/)(utils?|helpers?|common|misc)[./]/.test(path)),
  ).toEqual([]);
});

test('files and functions stay short', () => {
  const long = files.filter(({ text }) => text.split('\n').length - 1 > LINES_MAX);
  expect(long.map(({ path }) => path).filter((path) => !LISTS.test(path))).toEqual([]);
  const functions = shipped.filter(({ path }) => !LISTS.test(path)).flatMap(functionsOf);
  expect(functions.filter(({ lines }) => lines > FUNCTION_LINES_MAX)).toEqual([]);
});

test('comments end within the line width', () => {
  const wide = /^(?=.{101})\s*(\*|\/\/|\/\*\*)(?!.*(biome-ignore|https?:)).*$/m;
  expect(files.filter(({ text }) => wide.test(text)).map(({ path }) => path)).toEqual([]);
});

test('no two exported types have the same name', () => {
  const paths = new Map<string, string[]>();
  for (const { code, path } of files)
    for (const [, name = ''] of code.matchAll(
      /^export (?:abstract )?(?:interface|type|class) (\w+)/gm,
    ))
      paths.set(name, [...(paths.get(name) ?? []), path]);
  expect([...paths].filter(([, declaredIn]) => declaredIn.length > 1)).toEqual([]);
});

test('retired terms stay retired', () => {
  const terms = /\b(wish(es)?|reign|whoever|nobody|somebody|seam|misfortunes?)\b/i;
  const comment = /\/\*[\s\S]*?\*\/|\/\/.*/g;
  const found = files.flatMap(({ path, text }) =>
    (text.match(comment) ?? []).filter((one) => terms.test(one)).map((one) => `${path}: ${one}`),
  );
  expect(found).toEqual([]);
});

test('the owner of a service is read from its fields, not from its key', () => {
  const pathsWith = (pattern: RegExp) =>
    files
      .filter(({ path }) => /^(src|web)\//.test(path) && !path.endsWith('.test.ts'))
      .filter(({ text }) => pattern.test(text.replace(/\/\*[\s\S]*?\*\/|\/\/ .*/g, '')))
      .map(({ path }) => path);
  expect(pathsWith(/['`^|>]parent:(?!\s)/)).toEqual(['src/core/base/parent-key.ts']);
});

const ERROR_TABLE = /^src\/(core\/model|features\/[^/]+\/core)\/errors\.ts$/;

test('every error code can happen', () => {
  const texts = shipped.filter(({ path }) => !ERROR_TABLE.test(path)).map(({ text }) => text);
  expect(
    Object.keys(ERRORS).filter((code) => !texts.some((text) => text.includes(`'${code}'`))),
  ).toEqual([]);
});

test('no error code is defined twice', () => {
  const codes = shipped
    .filter(({ path }) => ERROR_TABLE.test(path))
    .flatMap(({ text }) => [...text.matchAll(/^ {2}(\w+): \{$/gm)].map(([, code]) => code));
  expect(codes.sort()).toEqual(Object.keys(ERRORS).sort());
});

test('every limit limits something', () => {
  const texts = shipped
    .filter(
      ({ path }) => !/\/core\/(base\/limits\/.*|copies\/|model\/sites\/)?limits\.ts$/.test(path),
    )
    .map(({ code }) => code);
  expect(
    Object.keys(allLimits).filter(
      (limit) => !texts.some((code) => new RegExp(`\\b${limit.split('.').at(-1)}\\b`).test(code)),
    ),
  ).toEqual([]);
});

test('length limits come from boundedString and maxItems, which end the validation', () => {
  const plain = shipped.filter(({ code }) => /\bz\.(maxLength|length)\(/.test(code));
  expect(plain.map(({ path }) => path)).toEqual(['src/core/base/length-checks.ts']);
});

/** The files that remove only trees in which no instance can create or rename an entry. */
const PRIVATE_REMOVERS = `blob-store cluster-directory container-folders delete-buffers
  instance-artifacts local-snapshots memory-folders migrate-directory network-records next-identity
  node-copies node-files node-networks oci-networks replica resolvers restic restore restore-backup
  source-sync stored-decisions version-folders`.split(/\s+/);

test("nodes use removeFolder, because Node's recursive rm follows a swapped link", () => {
  const ofNodes = shipped.filter(({ path }) => /^src\/(?!demo\/|(.*\/)?cli\/)/.test(path));
  const removers = where(/\brm(Sync)?\([^;]*(recursive|, [A-Z_]+\)[;.])/, ofNodes);
  expect(removers.map((path) => basename(path, '.ts')).sort()).toEqual(PRIVATE_REMOVERS);
});
