/** Bundles the dashboard: dist/web/index.html and its assets, each also compressed. */
import { readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';
import { build } from 'esbuild';
import { generateEditorSchema } from './editor-schema.mjs';
import { projectOutlines } from './outlines.mjs';
import { root } from './root.mjs';

const OUT = 'dist/web';
const PAGE = 'web/index.html';

/**
 * The dashboard imports the kinds to validate manifests. It never uses their columns, their views,
 * methods such as `impact`, or the errors that features raise, which would add a large part of the
 * orchestrator to the download. These are the imports that only those parts need.
 */
const ORCHESTRATOR_IMPORTS = [
  {
    importer: /\/kind\.ts$/,
    targets: [
      /^src\/(core\/orchestrator|core\/quotas|releases|services\/reconcile)\//,
      /^src\/core\/model\/(protocol-version|spec\/spec-change)\.ts$/,
      /^src\/(core\/model\/views\/views|services\/applications\/core\/view-schema)\.ts$/,
      /^src\/services\/.*\/(views|site-views|resolver|skipped-sites|value-changes)\.ts$/,
      /\/(alerts|columns|describe-binding|describe-sites|impact|rules|seal|webhook)\.ts$/,
    ],
  },
  { importer: /\/model\/errors\.ts$/, targets: [/^src\/features\/errors\.ts$/] },
];

const withoutOrchestrator = {
  name: 'without-orchestrator',
  setup({ onResolve }) {
    onResolve({ filter: /^\./ }, ({ importer, path, resolveDir }) => {
      const { targets = [] } =
        ORCHESTRATOR_IMPORTS.find((one) => one.importer.test(importer)) ?? {};
      const target = relative(root, join(resolveDir, path));
      return targets.some((pattern) => pattern.test(target))
        ? { path: join(root, 'scripts/stand-ins/nothing.cjs') }
        : undefined;
    });
  },
};

/** The dashboard raises only these errors itself. The API sends its errors with their messages. */
const OWN_ERRORS = ['invalid_manifest', 'invalid_request', 'too_large'];
const ERROR_ENTRY = /^ {2}(\w+): \{\n {4}status: .*\n(?: {4}.*\n)+ {2}\},\n/gm;

/** Removes the other errors from the table, and fails the build if the bundle raises one. */
const withOwnErrors = {
  name: 'with-own-errors',
  setup({ onEnd, onLoad }) {
    const removed = new Set();
    onLoad({ filter: /\/core\/model\/errors\.ts$/ }, ({ path }) => {
      const contents = readFileSync(path, 'utf8').replace(ERROR_ENTRY, (entry, code) => {
        if (OWN_ERRORS.includes(code)) return entry;
        removed.add(code);
        return '';
      });
      return { contents, loader: 'ts' };
    });
    onEnd(({ outputFiles = [] }) => ({
      errors: outputFiles
        .flatMap(({ text }) => [...text.matchAll(/new [\w$]+\("(\w+)"/g)])
        .filter(([, code]) => removed.has(code))
        .map(([, code]) => ({ text: `the dashboard raises ${code}: add it to OWN_ERRORS` })),
    }));
  },
};

const LIMITS = /\/(base\/limits\/[\w-]+-limits|limits)\.ts$/;

/** Removes each limit that a first bundle names only once, which is where it is defined. */
function withoutUnreadLimits({ outputFiles }) {
  const code = outputFiles.map(({ text }) => text).join();
  const isRead = (name) => code.indexOf(name) !== code.lastIndexOf(name);
  return {
    name: 'without-unread-limits',
    setup({ onLoad }) {
      onLoad({ filter: LIMITS }, ({ path }) => ({
        contents: readFileSync(path, 'utf8').replace(/^ {2}(\w+): .*,$/gm, (line, name) =>
          isRead(name) ? line : '',
        ),
        loader: 'ts',
      }));
    },
  };
}

/** `files`: the page is the last one. `inputs` and `packages`: those that esbuild does not know. */
export async function bundleWeb(entry) {
  const schema = await generateEditorSchema();
  const options = {
    absWorkingDir: root,
    entryPoints: [entry],
    outdir: OUT,
    entryNames: 'assets/[name]-[hash]',
    chunkNames: 'assets/[name]-[hash]',
    assetNames: 'assets/[name]-[hash]',
    loader: { '.svg': 'file' },
    bundle: true,
    splitting: true,
    write: false,
    metafile: true,
    format: 'esm',
    target: 'es2023',
    minify: true,
    legalComments: 'none',
    // As a string: esbuild would put an object in a chunk that is always loaded.
    define: {
      WORLD_OUTLINES: JSON.stringify(JSON.stringify(projectOutlines())),
      MANIFEST_REFERENCE: JSON.stringify(schema.json),
    },
    plugins: [withoutOrchestrator, withOwnErrors],
    logLevel: 'warning',
  };
  const plugins = [...options.plugins, withoutUnreadLimits(await build(options))];
  const { outputFiles, metafile } = await build({ ...options, plugins });
  const page = { path: join(root, OUT, 'index.html'), contents: pageOf(metafile, entry) };
  // The stylesheet that the page names also has the styles of all chunks, so theirs are never read.
  const used = outputFiles.filter(
    ({ path }) => !path.endsWith('.css') || page.contents.includes(basename(path)),
  );
  const files = await Promise.all([...used, page].map(withCompressed));
  return {
    files: files.flat(),
    metafile,
    inputs: [PAGE, 'scripts/steps/web.mjs', 'scripts/steps/outlines.mjs', ...schema.inputs],
    packages: ['node_modules/world-atlas'],
  };
}

/** Replaces the sources that the page names by their bundles. */
function pageOf({ outputs }, entry) {
  const [script, { cssBundle, imports }] = Object.entries(outputs).find(
    ([, { entryPoint }]) => entryPoint === entry,
  );
  const icon = Object.keys(outputs).find((path) => path.endsWith('.svg'));
  // Otherwise the browser learns of these chunks one round trip later.
  const preloads = imports
    .filter(({ kind }) => kind === 'import-statement')
    .map(({ path }) => `  <link rel="modulepreload" href="${relative(OUT, path)}">\n  `);
  return readFileSync(join(root, PAGE), 'utf8')
    .replace('src/icon.svg', relative(OUT, icon))
    .replace('src/main.css', relative(OUT, cssBundle))
    .replace('src/main.tsx', relative(OUT, script))
    .replace('</head>', `${preloads.join('')}</head>`);
}

async function withCompressed({ path, contents }) {
  return [
    { path: `${path}.br`, contents: await promisify(brotliCompress)(contents) },
    { path: `${path}.gz`, contents: await promisify(gzip)(contents, { level: 9 }) },
    { path, contents },
  ];
}
