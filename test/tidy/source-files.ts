/** The repository as text: every file that is ours, and what each source file imports. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

export const root = dirname(dirname(import.meta.dirname));

/** Made, fetched or the version control's own: not ours to keep tidy. */
const FOREIGN = new Set(['node_modules', 'dist', '.git', 'coverage']);

export interface SourceFile {
  /** From the root, with slashes. */
  readonly path: string;
  readonly text: string;
  /** The text without comments and without what its strings say. */
  readonly code: string;
  readonly imports: readonly Import[];
}

export interface Import {
  /** A path from the root for our own files, else the name as it is written. */
  readonly target: string;
  readonly ours: boolean;
  /** False for `import type` and `export type`, which the compiler erases. */
  readonly isLoaded: boolean;
  /** True for `import()`, which loads the file on first use. */
  readonly isLazy: boolean;
}

export function ourFiles(): readonly string[] {
  return walk(root).map((path) => relative(root, path));
}

export function sourceFiles(): readonly SourceFile[] {
  return ourFiles()
    .filter((path) => /\.tsx?$/.test(path))
    .map((path) => {
      const text = readFileSync(join(root, path), 'utf8');
      return { path, text, code: withoutWords(text), imports: importsOf(path, text) };
    });
}

export interface FunctionLines {
  /** As `src/main.ts:12`. */
  readonly at: string;
  readonly lines: number;
}

/** The functions of a formatted file. A function ends with a brace that is indented as its head. */
export function functionsOf({ path, text }: SourceFile): readonly FunctionLines[] {
  const lines = text.split('\n');
  return lines.flatMap((line, at) => {
    const isHead =
      /\)(: .*)?( =>)? \{$/.test(line) && !/^\s*(\} )?(if|for|while|switch|catch)\b/.test(line);
    if (!isHead) return [];
    const indent = /^\s*/.exec(line)?.[0] ?? '';
    const end = lines.findIndex((other, index) => index > at && other.startsWith(`${indent}}`));
    return [{ at: `${path}:${at + 1}`, lines: end - at - 1 }];
  });
}

/** Tests and what only they use: they may reach anywhere. */
export function isForTests({ path }: SourceFile): boolean {
  return path.startsWith('test/') || path.endsWith('.test.ts') || /\/testing(\/|\.ts$)/.test(path);
}

function walk(directory: string): readonly string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (FOREIGN.has(entry.name)) return [];
    return entry.isDirectory() ? walk(path) : [path];
  });
}

const IMPORT =
  /\b(?:import|export)( type\b)?[\w\s{},*$]*?\bfrom '([^'\n]+)'|\bimport(\()?\s*'([^'\n]+)'/g;

function importsOf(path: string, text: string): readonly Import[] {
  return [...text.matchAll(IMPORT)].map(([, type, from, call, direct = '']) => {
    const name = from ?? direct;
    const ours = name.startsWith('.');
    const target = ours ? join(dirname(path), name) : name;
    return { ours, target, isLoaded: type === undefined, isLazy: call !== undefined };
  });
}

const WORDS =
  /\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\[\s\S])*`/g;

function withoutWords(text: string): string {
  return text.replaceAll(WORDS, (words) =>
    words.startsWith('/') ? '' : `${words.charAt(0)}${words.charAt(0)}`,
  );
}
