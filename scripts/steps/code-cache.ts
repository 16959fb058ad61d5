/**
 * A program that the build runs with the path of the commands script, to write its code cache. V8
 * compiles a function when it is first called, so the program first runs the most common code.
 */
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { codeCacheOf, loadScript } from '../../src/io/load-script.ts';
import type * as Start from '../../src/start.ts';

/**
 * Commands that need no orchestrator. The list is short, because every start reads the whole cache.
 */
const WARM_UP = [
  ['__complete', 'get', 'services', ''],
  ['apply', '--help'],
  ['describe', '--help'],
  ['logs', '--help'],
  ['status', '--help'],
];

const url = pathToFileURL(process.argv[2] ?? '');
const { exports, script } = loadScript<typeof Start>(url);
for (const words of WARM_UP)
  if ((await exports.start(words, '')) !== 0) throw new Error(`tendril ${words.join(' ')} failed`);
writeFileSync(codeCacheOf(url), script.createCachedData());
