/** Bundles the dashboard: dist/web/index.html and its assets, each also compressed. */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';
import { build } from 'esbuild';
import { projectOutlines } from './outlines.mjs';
import { root } from './root.mjs';

const OUT = 'dist/web';
const PAGE = 'web/index.html';

/** `files`: the page is the last one. `inputs` and `packages`: those that esbuild does not know. */
export async function bundleWeb(entry) {
  const { outputFiles, metafile } = await build({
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
    define: { WORLD_OUTLINES: JSON.stringify(JSON.stringify(projectOutlines())) },
    logLevel: 'warning',
  });
  const page = { path: join(root, OUT, 'index.html'), contents: pageOf(metafile, entry) };
  const files = await Promise.all([...outputFiles, page].map(withCompressed));
  return {
    files: files.flat(),
    metafile,
    inputs: [PAGE, 'scripts/steps/web.mjs', 'scripts/steps/outlines.mjs'],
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
