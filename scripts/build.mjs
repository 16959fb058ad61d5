/**
 * Bundles each program to dist/, so that it starts quickly and needs little memory: one file that
 * is always loaded, and one chunk for each part that the source loads on use (`await import()`).
 *
 *   node scripts/build.mjs              builds all programs, and removes files of earlier builds
 *   node scripts/build.mjs --if-needed [PROGRAM ...]
 *                                       builds the programs whose sources have changed, and keeps
 *                                       the chunks of running programs
 *   node scripts/build.mjs --source-maps [PROGRAM ...]
 *                                       also writes source maps, for the coverage report
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundledPackages, noticesOf } from './steps/notices.mjs';

const root = dirname(import.meta.dirname ?? dirname(fileURLToPath(import.meta.url)));
const dist = join(root, 'dist');

/** Names in dist/ and first source files. Programs without a source file are left out. */
const programs = [
  { name: 'tendril', entry: 'src/main.ts', more: { launcher: 'src/launcher.ts' } },
  { name: 'web', entry: 'web/src/main.tsx', partOf: 'tendril' },
  { name: 'demo', entry: 'src/demo/main.ts' },
  { name: 'bench', entry: 'bench/main.ts' },
  { name: 'sim', entry: 'scripts/sim.ts' },
  { name: 'fuzz', entry: 'scripts/fuzz.ts' },
  { name: 'soak', entry: 'scripts/soak.ts' },
  { name: 'screenshots', entry: 'scripts/screenshots.ts' },
];

/** Inputs of every program, besides its own sources. */
const commonInputs = [
  'scripts/build.mjs',
  'scripts/steps/notices.mjs',
  'package.json',
  'package-lock.json',
];

const external = [
  'classic-level', // these two load their native parts from their own folders
  'koffi',
  'bufferutil', // ws uses these two only if they are installed
  'utf-8-validate',
  'playwright-core', // these two read files of their own
  '@axe-core/playwright',
  'esbuild', // benchmarks build a program of test/rig
];

/**
 * Replaces packages that dependencies load, but Tendril does not use. This saves 1.5 MB of
 * memory in a worker, and more in an orchestrator.
 */
const standIns = {
  'readable-stream': 'node:stream',
  debug: './scripts/stand-ins/debug.cjs',
  // mqtt loads these for kinds of connections that Tendril does not use.
  socks: './scripts/stand-ins/nothing.cjs',
  'worker-timers': './scripts/stand-ins/nothing.cjs',
  // Fastify uses the compilers of src/api/compilers.ts instead.
  '@fastify/ajv-compiler': './scripts/stand-ins/nothing.cjs',
  '@fastify/fast-json-stringify-compiler': './scripts/stand-ins/nothing.cjs',
};

/** Error messages in fifty languages, of which Tendril uses none. */
const withoutLocales = {
  name: 'without-locales',
  setup({ onResolve }) {
    onResolve({ filter: /\/locales\/index\.js$/ }, ({ importer }) =>
      importer.includes('node_modules/zod/')
        ? { path: join(root, 'scripts/stand-ins/nothing.cjs') }
        : undefined,
    );
  },
};

const importedForEffect = ['reflect-metadata'];

// Dependencies in CommonJS call `require` for Node's own modules. An ES module has to create it.
const banner =
  "import{createRequire as tendrilCreateRequire}from'node:module';const require=tendrilCreateRequire(import.meta.url);";

async function bundleProgram({ name, entry, more }, version) {
  const { build } = await import('esbuild');
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { [name]: entry, ...more },
    outdir: 'dist',
    chunkNames: 'chunks/[name]-[hash]',
    bundle: true,
    splitting: true,
    write: false,
    metafile: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    mainFields: ['module', 'main'],
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    sourcemap: withSourceMaps && 'external',
    sourcesContent: false,
    // With one other character, V8 would keep the whole source in two bytes for each.
    charset: 'ascii',
    external,
    alias: standIns,
    plugins: [withoutLocales],
    banner: { js: banner },
    define: { TENDRIL_VERSION: JSON.stringify(version) },
    logLevel: 'warning',
  });
  assertNamesSurvive(metafile);
  // The file that names the chunks is replaced last, so that a program that starts meanwhile is
  // either the old or the new one.
  const files = outputFiles.toSorted((a, b) => Number(isEntry(a)) - Number(isEntry(b)));
  return { files, metafile, inputs: [], packages: [] };
}

async function bundle(program, version) {
  const { name, entry } = program;
  const startedMs = Date.now();
  const { files, metafile, ...more } =
    name === 'web'
      ? await (await import('./steps/web.mjs')).bundleWeb(entry)
      : await bundleProgram(program, version);
  for (const file of files) replaceFile(file.path, file.contents);
  const inputs = [
    ...commonInputs,
    ...more.inputs,
    ...Object.keys(metafile.inputs).filter((path) => !isDependency(path)),
  ];
  replaceFile(
    recordPath(name),
    JSON.stringify({
      // A file that was edited during the build may be in it or not. Its time 0 makes the next
      // build read it again.
      inputs: Object.fromEntries(
        inputs.map((path) => [path, modifiedMs(path) < startedMs ? modifiedMs(path) : 0]),
      ),
      // The packages contain the outputs, and need no source maps.
      outputs: files
        .map(({ path }) => relative(dist, path))
        .filter((path) => !path.endsWith('.map')),
      packages: [...bundledPackages(metafile), ...more.packages],
    }),
  );
}

function isDependency(path) {
  return path.includes('node_modules/');
}

/**
 * In a bundle, a dynamic import of a CommonJS module has only `default`. Node itself would find the
 * names of its exports.
 */
function assertNamesSurvive(metafile) {
  for (const [path, { imports }] of Object.entries(metafile.inputs)) {
    if (isDependency(path)) continue;
    for (const { path: target, kind, original } of imports) {
      if (
        kind !== 'dynamic-import' ||
        metafile.inputs[target]?.format !== 'cjs' ||
        importedForEffect.includes(original)
      )
        continue;
      throw new Error(
        `${path}: import('${original}') is CommonJS: import it statically in a module that is itself loaded lazily`,
      );
    }
  }
}

function isEntry(file) {
  return dirname(file.path) === dist;
}

function recordPath(name) {
  return join(dist, `.${name}.json`);
}

function replaceFile(path, contents) {
  mkdirSync(dirname(path), { recursive: true });
  const draft = `${path}.${process.pid}`;
  writeFileSync(draft, contents);
  renameSync(draft, path);
}

function modifiedMs(path) {
  return statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function readRecord(name) {
  try {
    return JSON.parse(readFileSync(recordPath(name), 'utf8'));
  } catch {
    return null;
  }
}

function isCurrent({ name }) {
  const record = readRecord(name);
  if (record === null || !record.outputs.every((path) => existsSync(join(dist, path))))
    return false;
  return Object.entries(record.inputs).every(
    ([path, recordedMs]) => recordedMs !== 0 && modifiedMs(path) === recordedMs,
  );
}

function removeLeftovers(names) {
  const kept = new Set(names.flatMap((name) => readRecord(name)?.outputs ?? []));
  for (const file of readdirSync(dist, { recursive: true, withFileTypes: true })) {
    const path = join(file.parentPath ?? file.path, file.name);
    const isBuilt = /\.js(\.map)?$/.test(file.name) || path.startsWith(join(dist, 'web'));
    if (file.isFile() && isBuilt && !kept.has(relative(dist, path))) rmSync(path);
  }
}

const words = process.argv.slice(2);
const withSourceMaps = words.includes('--source-maps');
const ifNeeded = words.includes('--if-needed');
const chosen = words.filter((word) => !word.startsWith('-'));
const present = programs.filter(({ entry }) => existsSync(join(root, entry)));
const wanted = present.filter(
  ({ name, partOf }) => chosen.length === 0 || chosen.includes(name) || chosen.includes(partOf),
);
const due = ifNeeded ? wanted.filter((program) => !isCurrent(program)) : wanted;
if (due.length > 0) {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const results = await Promise.allSettled(due.map((program) => bundle(program, version)));
  replaceFile(
    join(dist, 'third-party-notices.txt'),
    noticesOf(present.flatMap(({ name }) => readRecord(name)?.packages ?? [])),
  );
  const failures = results
    .filter(({ status }) => status === 'rejected')
    .map(({ reason }) => reason);
  // esbuild has already printed the errors in the sources.
  for (const failure of failures) if (failure.errors === undefined) console.error(failure.message);
  if (failures.length > 0) process.exitCode = 1;
  else if (!ifNeeded && chosen.length === 0) removeLeftovers(present.map(({ name }) => name));
}
