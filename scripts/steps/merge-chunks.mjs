/**
 * esbuild makes a chunk for each set of entries that share a module, and Node takes long to load
 * hundreds of them. Rolldown knows which modules are already loaded at each `import()`, and merges
 * those. It does so only if no module has a top-level `await`.
 */
import { dirname, join } from 'node:path';
import { rolldown } from 'rolldown';

const CHUNK = 'chunks/[name]-[hash].js';

/**
 * Takes and returns output files in the form of esbuild. `entry` is the path of the program, and
 * `childEntries` are those of the chunks with which other processes start.
 */
export async function mergeChunks(files, entry, childEntries) {
  const texts = new Map(files.map(({ path, text }) => [path, text]));
  const bundle = await rolldown({
    input: [entry, ...childEntries],
    platform: 'node',
    preserveEntrySignatures: 'allow-extension',
    plugins: [
      {
        name: 'from-memory',
        resolveId(specifier, importer) {
          const id = importer ? join(dirname(importer), specifier) : specifier;
          return texts.has(id) ? id : false;
        },
        load: (id) => ({ code: texts.get(id), map: texts.get(`${id}.map`) }),
      },
    ],
  });
  const { output } = await bundle.generate({
    dir: dirname(entry),
    entryFileNames: ({ facadeModuleId }) => (facadeModuleId === entry ? '[name].js' : CHUNK),
    chunkFileNames: CHUNK,
    hashCharacters: 'base36',
    charset: 'ascii',
    comments: false,
    minify: { compress: false, mangle: false },
    sourcemap: texts.has(`${entry}.map`) && 'hidden',
    sourcemapExcludeSources: true,
  });
  await bundle.close();
  return output.map(({ code, fileName, source }) => ({
    path: join(dirname(entry), fileName),
    contents: code ?? source,
  }));
}
