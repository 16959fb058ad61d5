/** Chooses the runtime for the command line given to `tendril run`. */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, extname, resolve } from 'node:path';
import { HintedError } from '../../../cli/hinted-error.ts';
import type { Shell } from '../../../cli/shell.ts';
import type { UploadGuard } from '../../../cli/upload-guard.ts';

export type RunProgram =
  | { readonly runtime: 'process'; readonly command: string[] }
  | { readonly runtime: 'javascript'; readonly script: string; readonly args: string[] }
  | { readonly runtime: 'wasm'; readonly module: string; readonly args: string[] };

/**
 * Builds the program for a command line. A local `.mjs` or `.wasm` file runs as a module, and
 * anything else as a command on the node.
 */
export async function programOf(
  { cwd }: Pick<Shell, 'cwd'>,
  guard: UploadGuard,
  words: string[],
): Promise<RunProgram> {
  const [first = '', ...args] = words;
  const path = resolve(cwd, first);
  if (extname(path) === '.wasm' && !existsSync(path))
    throw new HintedError(
      'not_found',
      `file ${first}`,
      [],
      'Check the path. A .wasm module must be a file on this machine.',
    );
  const extension = existsSync(path) ? extname(path) : '';
  if (extension === '.wasm') return { runtime: 'wasm', module: basename(path), args };
  if (extension !== '.mjs') return { runtime: 'process', command: words };
  const script = await readFile(await guard.admitArgument(first), 'utf8');
  guard.refuseTokens(first, script);
  return { runtime: 'javascript', script, args };
}
