/**
 * Loads a script of the build together with its V8 code cache, so that a command does not compile
 * the same code on every start (ADR 0003).
 *
 * V8 executes a cache as it is, so a cache must be as trustworthy as the script. Only the build
 * writes one, next to the script, and no other place is ever searched. V8 compares only the length
 * of the source, so the name of a script must contain the hash of its contents.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { Script } from 'node:vm';

export interface LoadedScript<Exports> {
  readonly exports: Exports;
  /** Its `cachedDataRejected` is false if the cache was used. */
  readonly script: Script;
}

/**
 * The file must contain one function expression with the parameters `module`, `require` and the
 * file's URL. If the cache is missing, or V8 rejects it, the source is compiled instead.
 */
export function loadScript<Exports>(url: URL): LoadedScript<Exports> {
  // A coverage report needs the URL, and counters that cached code lacks. Otherwise the name has no
  // folder, because a cache keeps the name that the script had during the build.
  const options = process.env.NODE_V8_COVERAGE
    ? { filename: url.href }
    : { filename: copyName(url), cachedData: readCache(url) };
  const script = new Script(readFileSync(url, 'utf8'), options);
  const module = { exports: {} as Exports };
  script.runInThisContext()(module, createRequire(url), url.href);
  return { exports: module.exports, script };
}

/** Names the release of Node, because V8 cannot tell apart the patches that Node applies to it. */
export function codeCacheOf(script: URL): URL {
  return new URL(`${script.href}.${process.version}-${process.arch}.cache`);
}

/** V8 stores a substring as a view of its source, which would put the whole URL in the cache. */
function copyName(script: URL): string {
  return Buffer.from(basename(script.pathname)).toString();
}

function readCache(script: URL): Buffer | undefined {
  try {
    return readFileSync(codeCacheOf(script));
  } catch {
    return undefined; // another release of Node has built the script
  }
}
