/**
 * Bundles each program to dist/, so that it starts quickly and needs little memory: one file that
 * is always loaded, and one chunk for each part that the source loads on use (`await import()`).
 * The client commands of `tendril` are one precompiled script instead.
 *
 *   node scripts/build.mjs              builds all programs, and removes files of earlier builds
 *   node scripts/build.mjs --if-needed [PROGRAM ...]
 *                                       builds the programs whose sources have changed, and keeps
 *                                       the chunks of running programs
 *   node scripts/build.mjs --source-maps [PROGRAM ...]
 *                                       also writes source maps, for the coverage report
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withoutMqttLengthCache } from './steps/mqtt-length-cache.mjs';
import { bundledPackages, noticesOf } from './steps/notices.mjs';

const root = dirname(import.meta.dirname ?? dirname(fileURLToPath(import.meta.url)));
const dist = join(root, 'dist');

/** Names in dist/ and first source files. Programs without a source file are left out. */
const programs = [
  { name: 'tendril', entry: 'src/main.ts' },
  { name: 'web', entry: 'web/src/main.tsx', partOf: 'tendril' },
  { name: 'api', entry: 'src/cli/api/typed-client.ts' },
  { name: 'demo', entry: 'src/demo/main.ts' },
  { name: 'bench', entry: 'bench/main.ts' },
  { name: 'sim', entry: 'scripts/sim.ts' },
  { name: 'fuzz', entry: 'scripts/fuzz.ts' },
  { name: 'compose-acceptance', entry: 'scripts/compose-acceptance.ts' },
  { name: 'soak', entry: 'scripts/soak.ts' },
  { name: 'screenshots', entry: 'scripts/screenshots.ts' },
];

/** Inputs of every program, besides its own sources. */
const commonInputs = [
  'scripts/build.mjs',
  'scripts/steps/merge-chunks.mjs',
  'scripts/steps/mqtt-length-cache.mjs',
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
  'vitest', // simulations use its `expect`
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

/** acme-client gets Tendril's HTTP client, and its API for node-forge is deprecated. */
const withoutAcmeExtras = {
  name: 'without-acme-extras',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/(axios|crypto\/forge)$/ }, ({ importer }) =>
      importer.includes('node_modules/acme-client/')
        ? { path: join(root, 'scripts/stand-ins/nothing.cjs') }
        : undefined,
    );
  },
};

const withLazyHttp = {
  name: 'with-lazy-http',
  setup({ onResolve }) {
    onResolve({ filter: /^(node:)?http$/ }, ({ kind }) =>
      kind === 'require-call' ? undefined : { path: join(root, 'scripts/stand-ins/http.cjs') },
    );
  },
};

/** Leaves out the files for whose `import()` the function `isUnused(importer, path)` is true. */
function withoutLazyImports(isUnused) {
  return {
    name: 'without-lazy-imports',
    setup({ onResolve }) {
      onResolve({ filter: /^\..*\.ts$/ }, ({ importer, kind, path, resolveDir }) =>
        kind === 'dynamic-import' && isUnused(importer, join(resolveDir, path))
          ? { path: `not-in-this-bundle:${path}`, external: true }
          : undefined,
      );
    },
  };
}

/** src/main.ts runs the commands of a node from modules, and all others from the script. */
const withoutNodeCommands = withoutLazyImports((importer) =>
  /\/src\/(server\/commands|features\/[^/]+\/node\/up)\.ts$/.test(importer),
);
const withoutClientCommands = withoutLazyImports(
  (importer, path) =>
    /\/cli\/(command-list|feature)\.ts$/.test(importer) &&
    readFileSync(path, 'utf8').includes('export function register('),
);

const CODE_CACHE_PROGRAM = 'scripts/steps/code-cache.ts';
const CONVERSION_PROGRAM = 'src/features/compose/node/conversion-program.ts';

const importedForEffect = ['reflect-metadata'];

// Dependencies in CommonJS call `require` for Node's own modules. An ES module has to create it.
const banner =
  "import{createRequire as tendrilCreateRequire}from'node:module';const require=tendrilCreateRequire(import.meta.url);";

/** Runs esbuild with the settings that all programs share. Writes nothing. */
async function compile({ plugins = [], ...options }) {
  const { build } = await import('esbuild');
  return build({
    absWorkingDir: root,
    outdir: 'dist',
    bundle: true,
    write: false,
    metafile: true,
    platform: 'node',
    target: 'node26',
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
    plugins: [withoutLocales, withoutAcmeExtras, withoutMqttLengthCache, withLazyHttp, ...plugins],
    logLevel: 'warning',
    ...options,
  });
}

async function bundleProgram({ name, entry }, constants, options = {}) {
  const { outputFiles, metafile } = await compile({
    entryPoints: { [name]: entry },
    chunkNames: 'chunks/[name]-[hash]',
    splitting: true,
    format: 'esm',
    banner: { js: banner },
    define: constants,
    ...options,
  });
  assertNamesSurvive(metafile);
  return { files: outputFiles, metafile, inputs: [], packages: [] };
}

/** Bundles the commands of a node as modules, and all others as one script (ADR 0003). */
async function bundleTendril(program, constants) {
  const commands = await compile({
    entryPoints: { commands: 'src/start.ts' },
    entryNames: 'chunks/[name]-[hash]',
    format: 'cjs',
    // The form that src/io/load-script.ts expects. Such a script can only use `require`.
    banner: { js: '(function(module,require,tendrilScriptUrl){"use strict";' },
    footer: { js: '})' },
    define: { 'import.meta.url': 'tendrilScriptUrl' },
    supported: { 'dynamic-import': false },
    plugins: [withoutNodeCommands],
  });
  const script = commands.outputFiles.find(({ path }) => path.endsWith('.js'));
  const node = await bundleProgram(
    program,
    {
      ...constants,
      TENDRIL_COMMANDS_SCRIPT: JSON.stringify(relative(dist, script.path)),
    },
    // Rolldown creates `require` once for all chunks.
    { plugins: [withoutClientCommands], banner: {} },
  );
  const { mergeChunks } = await import('./steps/merge-chunks.mjs');
  const childEntries = Object.entries(node.metafile.outputs)
    .filter(([, { entryPoint }]) => entryPoint === CONVERSION_PROGRAM)
    .map(([path]) => join(root, path));
  const modules = await mergeChunks(node.files, join(dist, 'tendril.js'), childEntries);
  // One file, because Node takes longer to find a module than to compile one of this size.
  const launcher = await compile({
    entryPoints: ['src/launcher.ts'],
    format: 'esm',
    define: constants,
  });
  const cache = await buildCodeCache(script);
  return {
    ...node,
    files: [...commands.outputFiles, cache, ...modules, ...launcher.outputFiles],
    inputs: [CODE_CACHE_PROGRAM, ...ownInputs(commands.metafile), ...ownInputs(launcher.metafile)],
    packages: bundledPackages(commands.metafile),
  };
}

/** Returns the code cache of a script as another output file. */
async function buildCodeCache(script) {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-build-'));
  try {
    const { outputFiles } = await compile({
      entryPoints: [CODE_CACHE_PROGRAM],
      format: 'esm',
      sourcemap: false,
    });
    const [program, copy] = ['program.mjs', basename(script.path)].map((name) =>
      join(folder, name),
    );
    writeFileSync(program, outputFiles[0].contents);
    writeFileSync(copy, script.contents);
    // Without the user's contexts, and without NODE_OPTIONS, because V8 rejects a cache that was
    // made with other flags. It makes an exception for --predictable, without which each build's
    // cache has different bytes.
    execFileSync(process.execPath, ['--predictable', program, copy], { env: { HOME: folder } });
    const name = readdirSync(folder).find((file) => file.endsWith('.cache'));
    return { path: join(dirname(script.path), name), contents: readFileSync(join(folder, name)) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function bundle(program, version) {
  const { name, entry } = program;
  const startedMs = Date.now();
  const bundleCode = name === 'tendril' ? bundleTendril : bundleProgram;
  const { files, metafile, ...more } =
    name === 'web'
      ? await (await import('./steps/web.mjs')).bundleWeb(entry)
      : await bundleCode(program, { TENDRIL_VERSION: JSON.stringify(version) });
  // The files that name the chunks are replaced last, so that a new process finds all of them.
  for (const file of files.toSorted((a, b) => Number(isEntry(a)) - Number(isEntry(b))))
    replaceFile(file.path, file.contents);
  const inputs = [...commonInputs, ...more.inputs, ...ownInputs(metafile)];
  replaceFile(
    recordPath(name),
    JSON.stringify({
      // The code cache is valid for one release of Node.
      node: process.version,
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

function ownInputs(metafile) {
  return Object.keys(metafile.inputs).filter((path) => !isDependency(path));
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
  if (record?.node !== process.version) return false;
  if (!record.outputs.every((path) => existsSync(join(dist, path)))) return false;
  return Object.entries(record.inputs).every(
    ([path, recordedMs]) => recordedMs !== 0 && modifiedMs(path) === recordedMs,
  );
}

function removeLeftovers(names) {
  const kept = new Set(names.flatMap((name) => readRecord(name)?.outputs ?? []));
  for (const file of readdirSync(dist, { recursive: true, withFileTypes: true })) {
    const path = join(file.parentPath ?? file.path, file.name);
    const isBuilt = /\.(js|map|cache)$/.test(file.name) || path.startsWith(join(dist, 'web'));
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
  for (const failure of failures) console.error(failure.message);
  if (failures.length > 0) process.exitCode = 1;
  else if (!ifNeeded && chosen.length === 0) removeLeftovers(present.map(({ name }) => name));
}
