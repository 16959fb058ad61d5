/** What keeps the start of a command fast, checked without timing anything (ADR 0003). */
import { isAscii } from 'node:buffer';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { codeCacheOf, loadScript } from '../src/io/load-script.ts';
import { ensureBuilt, PROGRAM } from './rig/tendril-process.ts';

const DIST = new URL('../dist/', import.meta.url);

beforeAll(ensureBuilt);

function listScripts(): string[] {
  const record = readFileSync(new URL('.tendril.json', DIST), 'utf8');
  const { outputs } = JSON.parse(record) as { outputs: readonly string[] };
  return outputs.filter((path) => path.endsWith('.js'));
}

function commandsScript(): URL {
  return new URL(listScripts().find((path) => /\/commands-\w+\.js$/.test(path)) ?? '', DIST);
}

function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-script-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function loadWithCache<Exports>(url: URL) {
  vi.stubEnv('NODE_V8_COVERAGE', '');
  try {
    return loadScript<Exports>(url);
  } finally {
    vi.unstubAllEnvs();
  }
}

test('V8 accepts the code cache of the build', () => {
  expect(loadWithCache(commandsScript()).script.cachedDataRejected).toBe(false);
});

test('the code cache does not name its build folder, so that releases are reproducible', () => {
  expect(readFileSync(codeCacheOf(commandsScript())).includes('tendril-build-')).toBe(false);
});

test('the script does not contain the code of a node, because every command reads all of it', () => {
  const script = readFileSync(commandsScript(), 'utf8');
  expect(script.includes('src/core/orchestrator/state/apply.ts')).toBe(false);
  expect(script.length).toBeLessThan(2_200_000);
});

test('all scripts are ASCII, because V8 would otherwise need two bytes for each character', () => {
  expect(listScripts().filter((path) => !isAscii(readFileSync(new URL(path, DIST))))).toEqual([]);
});

test('the chunks of a node are merged', () => {
  expect(listScripts().length).toBeLessThan(550);
});

test('get loads a few files, and runs no module that only other commands need', () => {
  const profiles = createFolder();
  const { stderr } = spawnSync(process.execPath, [PROGRAM, 'get', 'sites'], {
    env: { HOME: createFolder(), NODE_V8_COVERAGE: profiles },
    encoding: 'utf8',
  });
  expect(stderr).toContain('tendril context');
  const [profile = ''] = readdirSync(profiles);
  const { result } = JSON.parse(readFileSync(join(profiles, profile), 'utf8')) as {
    result: readonly Profiler.ScriptCoverage[];
  };
  const files = result.filter(({ url }) => url.startsWith(DIST.href));
  expect(files.length).toBeLessThanOrEqual(8);
  // The bundler wraps each module in a function that is named after its path.
  const called = files
    .flatMap(({ functions }) => functions)
    .flatMap(({ functionName, ranges }) => (ranges[0]?.count ? functionName : []));
  expect(called).toContain('src/cli/commands/get.ts');
  const unneeded = /^(node_modules\/(?!zod|commander|picocolors)|src\/(api\/routes|drivers)\/)/;
  expect(called.filter((name) => unneeded.test(name))).toEqual([]);
});

test.each([
  ['is missing', null],
  ['is empty', ''],
  ['was made by another engine', 'x'.repeat(1_000)],
])('a script runs if its cache %s', (_, cache) => {
  const url = pathToFileURL(join(createFolder(), 'script.js'));
  writeFileSync(url, '(function (module, require, url) { module.exports = url; })');
  if (cache !== null) writeFileSync(codeCacheOf(url), cache);
  expect(loadWithCache(url).exports).toBe(url.href);
});
