/** Sends local files along with a command (`tendril run`). */

import { existsSync } from 'node:fs';
import { isAbsolute, normalize, resolve } from 'node:path';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import type { Shell } from '../../../cli/shell.ts';
import type { UploadGuard } from '../../../cli/upload-guard.ts';
import { must } from '../../../core/base/assert.ts';
import { toSlashes } from '../../../io/local-paths.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { sendContents } from '../../artifacts/cli/send.ts';
import { originsOf } from '../../artifacts/cli/sources.ts';
import { artifactKind } from '../../artifacts/core/kind/kind.ts';
import { newRunId } from '../core/run-id.ts';

/**
 * Returns the files to send: the relative paths in the command that exist locally, plus those that
 * the user names explicitly. As in a shell, the first word is a file only if it contains a slash.
 */
export function filesToSend(
  { cwd }: Pick<Shell, 'cwd'>,
  [program = '', ...args]: readonly string[],
  named: readonly string[],
): string[] {
  const words = [...(program.includes('/') ? [program] : []), ...args];
  const found = words.filter((word) => word !== '' && existsSync(resolve(cwd, word)));
  const paths = [
    ...new Set([...named, ...found].map((path) => toSlashes(normalize(path)).replace(/\/$/, ''))),
  ];
  const inside = paths.filter((path) => !isAbsolute(path) && !/^\.\.?(\/|$)/.test(path));
  return inside.filter((path) => !inside.some((folder) => path.startsWith(`${folder}/`)));
}

export interface SentFile {
  /** The path on this machine. */
  readonly source: string;
  /** The path in the working folder of the task. */
  readonly path: string;
}

/**
 * Stores the files as temporary artifacts while `submit` runs. The run keeps their contents, so
 * they need no name afterwards.
 */
export async function withRunFiles<T>(
  client: ApiClient,
  shell: Shell,
  guard: UploadGuard,
  files: readonly SentFile[],
  submit: (artifacts: { readonly name: string; readonly path: string }[]) => Promise<T>,
): Promise<T> {
  const artifacts: { name: string; path: string }[] = [];
  const blobs = new BlobClient(client.transport);
  try {
    for (const { path, source } of files) {
      const name = fullNameIn(client, 'artifact', newRunId('sent', Math.random()));
      const origins = await originsOf(guard, source);
      const { blob } = must(origins.at(-1), 'a blob');
      await sendContents(blobs, shell, origins, () => blobs.name(name, blob));
      artifacts.push({ name, path });
    }
    return await submit(artifacts);
  } finally {
    for (const { name } of artifacts) await client.deleteResource(artifactKind, name);
  }
}
