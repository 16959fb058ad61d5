/**
 * Programs with one fault each. One place in one source file is changed while esbuild bundles the
 * program, and the result is loaded next to the correct program. The source files need no markers
 * for this.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { root } from '../tidy/source-files.ts';

export interface SourceFault {
  /** Path from the root of the repository. */
  readonly file: string;
  /**
   * The code to replace. It must occur exactly once. Layout and comments do not matter, so
   * formatting a file or editing its comments breaks nothing here. A rename has to include this
   * text: run the codemod over test/sim and test/broken as well.
   */
  readonly find: string;
  /** The faulty code. */
  readonly replace: string;
  /**
   * A seed that has found the fault, tried first. Give one where few seeds find it; a changed
   * simulation needs another.
   */
  readonly seed?: number;
}

/**
 * The source of the broken program's file. Throws unless the code to replace occurs exactly once.
 */
export function brokenSource(
  { file, find, replace }: SourceFault,
  source = readFileSync(join(root, file), 'utf8'),
): string {
  const pattern = patternOf(find);
  const times = [...source.matchAll(pattern)].length;
  if (times !== 1) throw new Error(`${file} has ${times} places to break, not one: ${find}`);
  return source.replace(pattern, () => replace);
}

/**
 * The same tokens in the same order, with any white space and comments between them, and with or
 * without a trailing comma.
 */
function patternOf(code: string): RegExp {
  const tokens = code.match(/\w+|[^\w\s]/g) ?? [];
  const gap = String.raw`(?:\s|//.*\n|/\*[^]*?\*/)*`;
  const parts = tokens.map((token) => {
    const literal = token.replace(/\W/, String.raw`\$&`);
    return /[)\]}]/.test(token) ? `(?:,${gap})?${literal}` : literal;
  });
  return new RegExp(parts.join(gap), 'g');
}

/** The exports of `entry`, bundled with the faults. */
export async function loadBroken<T>(entry: string, ...faults: readonly SourceFault[]): Promise<T> {
  const unused = new Map<string, string>();
  for (const fault of faults) {
    const path = join(root, fault.file);
    unused.set(path, brokenSource(fault, unused.get(path)));
  }
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: [entry],
    bundle: true,
    write: false,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    logLevel: 'silent',
    plugins: [
      {
        name: 'break',
        setup({ onLoad }) {
          onLoad({ filter: /\.ts$/ }, (loaded) => {
            const contents = unused.get(loaded.path);
            unused.delete(loaded.path);
            return contents === undefined ? undefined : { contents, loader: 'ts' };
          });
        },
      },
    ],
  });
  const [bundle] = outputFiles;
  if (unused.size > 0 || !bundle) throw new Error(`${entry} does not use ${[...unused.keys()]}`);
  return await import(`data:text/javascript;base64,${Buffer.from(bundle.text).toString('base64')}`);
}

/**
 * The first seed whose run fails with an error that `caught` matches, or null. Other errors are
 * ignored: a fault has many effects.
 */
export async function firstFound(
  seeds: Iterable<number>,
  run: (seed: number) => unknown,
  caught: RegExp,
): Promise<number | null> {
  for (const seed of seeds)
    try {
      await run(seed);
    } catch (error) {
      const { cause } = error as { readonly cause?: unknown };
      if (caught.test(cause instanceof Error ? cause.message : String(error))) return seed;
    }
  return null;
}

/** The seeds from 1 to `last`, after the seed that is known to find the fault, if there is one. */
export function seedsUpTo(last: number, known?: number): readonly number[] {
  const seeds = Array.from({ length: last }, (_, at) => at + 1);
  return known === undefined ? seeds : [known, ...seeds];
}
