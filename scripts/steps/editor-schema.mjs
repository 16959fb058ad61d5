/** Generates what the dashboard's editor knows about manifests (ADR 0044). */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { build } from 'esbuild';
import { root } from './root.mjs';

const REFERENCE = 'docs/reference/services.md';
const FIELD_ROW = /^\| `(spec\.[\w.[\]]+)` .*(?<!\\)\|(.+)\|$/gm;
/** Keywords that only a validator needs. The editor validates with the code of `apply`. */
const UNUSED = ['pattern', 'minLength', 'maxLength', 'minItems', 'maxItems'];

/** `json` is a `ManifestReference` of web/src/editor/schema.ts. `inputs` are its source files. */
export async function generateEditorSchema() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['src/cli/manifest/json-schema.ts'],
    bundle: true,
    write: false,
    metafile: true,
    platform: 'node',
    logLevel: 'warning',
  });
  const module = {};
  const run = compileFunction(outputFiles[0].text, ['module', 'require']);
  run(module, createRequire(import.meta.url));
  const { allOf } = module.exports.generateManifestSchema();
  const reference = { schema: { oneOf: allOf.map(({ then }) => then) }, meanings: readMeanings() };
  const sources = Object.keys(metafile.inputs).filter((path) => path.startsWith('src/'));
  return {
    // A field that has the name of a keyword is an object.
    json: JSON.stringify(reference, (key, value) =>
      UNUSED.includes(key) && typeof value !== 'object' ? undefined : value,
    ),
    inputs: ['scripts/steps/editor-schema.mjs', REFERENCE, ...sources],
  };
}

function readMeanings() {
  const rows = [...readFileSync(join(root, REFERENCE), 'utf8').matchAll(FIELD_ROW)];
  const plain = (markdown) => markdown.replace(/\[([^[\]]+)\]\([^)]+\)/g, '$1').replace(/`/g, '');
  return Object.fromEntries(rows.map(([, path, meaning]) => [path, plain(meaning).trim()]));
}
