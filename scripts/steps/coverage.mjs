/**
 * Combines Vitest's coverage with that of child processes. Vitest runs the sources and the children
 * run the minified bundle, so their statements differ, and the two are merged by source line.
 */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Accumulates the profiles that Node writes to the folder in NODE_V8_COVERAGE. */
export class ChildCoverage {
  #dist;
  /** By bundle file, one byte for each character: 1 if any process has executed it. */
  #executed = new Map();

  /** Only the files in `dist` that have a source map count. */
  constructor(dist) {
    this.#dist = dist;
  }

  /** Adds and deletes the profiles in `folder`. */
  collect(folder) {
    for (const name of readdirSync(folder)) {
      let profile;
      try {
        profile = JSON.parse(readFileSync(join(folder, name), 'utf8'));
      } catch {
        continue; // The process is still writing, or was killed while writing.
      }
      for (const script of profile.result) this.#add(script);
      rmSync(join(folder, name));
    }
  }

  #add({ url, functions }) {
    const path = url.startsWith('file:') ? fileURLToPath(url) : '';
    if (!path.startsWith(this.#dist) || !existsSync(`${path}.map`)) return;
    if (!this.#executed.has(path))
      this.#executed.set(path, new Uint8Array(readFileSync(path, 'utf8').length));
    const total = this.#executed.get(path);
    const current = new Uint8Array(total.length);
    // V8 lists a range before the ranges nested in it, so the innermost count wins.
    for (const { count, startOffset, endOffset } of functions.flatMap(({ ranges }) => ranges))
      current.fill(count > 0 ? 1 : 0, startOffset, endOffset);
    for (let offset = 0; offset < total.length; offset++) total[offset] |= current[offset];
  }

  /** Returns a set of `PATH:LINE`, with absolute source paths and lines counted from 1. */
  findExecutedLines() {
    const found = new Set();
    for (const [path, executed] of this.#executed) {
      const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')));
      let offset = 0;
      for (const [line, text] of readFileSync(path, 'utf8').split('\n').entries()) {
        for (let column = 0; column < text.length; column++) {
          if (!executed[offset + column]) continue;
          const entry = map.findEntry(line, column);
          // findEntry returns the preceding token, which may belong to code that did not run.
          if (entry.generatedLine === line && entry.generatedColumn === column)
            found.add(`${join(dirname(path), entry.originalSource)}:${entry.originalLine + 1}`);
        }
        offset += text.length + 1;
      }
    }
    return found;
  }
}

/**
 * `inWorkers` is Vitest's report in Istanbul's format. Returns `{ path, lines }` for each file,
 * with `{ line, inWorker, isCovered }` for each line on which a statement starts.
 */
export function mergeCoverage(inWorkers, inChildren, root) {
  return Object.values(inWorkers).map(({ path, statementMap, s: counts }) => {
    const ran = new Map();
    for (const [id, { start }] of Object.entries(statementMap))
      ran.set(start.line, ran.get(start.line) || counts[id] > 0);
    const lines = [...ran].map(([line, inWorker]) => ({
      line,
      inWorker,
      isCovered: inWorker || inChildren.has(`${path}:${line}`),
    }));
    return { path: relative(root, path), lines };
  });
}

/** One row for each folder down to `src/a/b`. A row includes the folder's subfolders. */
export function formatFolders(files) {
  const folders = new Map();
  for (const { path, lines } of files) {
    const parts = dirname(path).split('/').slice(0, 3);
    for (const depth of parts.keys()) {
      const folder = parts.slice(0, depth + 1).join('/');
      folders.set(folder, [...(folders.get(folder) ?? []), ...lines]);
    }
  }
  const percent = (lines, key) =>
    `${((100 * lines.filter((line) => line[key]).length) / lines.length).toFixed(1)} %`;
  const rows = [...folders]
    .filter(([, lines]) => lines.length > 0)
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, lines]) => [
      name,
      lines.length,
      percent(lines, 'inWorker'),
      percent(lines, 'isCovered'),
    ]);
  return [['folder', 'lines', 'in process', 'with children'], ...rows]
    .map(([name, ...cells]) => name.padEnd(36) + cells.map((c) => `${c}`.padStart(15)).join(''))
    .map((row) => `${row}\n`)
    .join('');
}

export function formatLcov(files) {
  return files
    .flatMap(({ path, lines }) => [
      `SF:${path}\n`,
      ...lines.map(({ line, isCovered }) => `DA:${line},${Number(isCovered)}\n`),
      'end_of_record\n',
    ])
    .join('');
}
