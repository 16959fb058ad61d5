/** Protects the file that a command is about to replace with an archive. */
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import { canAsk, confirmFacts } from '../manifest/questions.ts';
import type { Shell } from '../shell.ts';

const KEY_FILE_BYTES_MAX = 65_536;

/**
 * Asks a user at a terminal if `file` exists, whereas a script may replace its earlier output.
 * Throws `conflict` for a recovery key, because no backup opens without it.
 */
export async function confirmOverwrite(shell: Shell, file: string, yes = false): Promise<void> {
  const path = resolve(shell.cwd, file);
  const facts = await stat(path).catch(() => null);
  if (!facts?.isFile()) return;
  const text = facts.size <= KEY_FILE_BYTES_MAX ? await readFile(path, 'utf8').catch(() => '') : '';
  if (/^AGE-SECRET-KEY-/m.test(text))
    throw new CodedError('conflict', `${file} contains a recovery key; choose another file`);
  if (!yes && canAsk(shell)) await confirmFacts(shell, [`This overwrites ${file}.`]);
}
