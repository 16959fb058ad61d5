/**
 * Keeps configs and secrets as files in the data directory of a node:
 *
 *   configs/NAME/KEY
 *   secrets/NAME/KEY    the folder is a link into memory
 */
import { readdir, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { limits } from '../../core/base/limits/limits.ts';
import { replaceWith } from '../../io/replace-file.ts';
import type { NodeFiles } from '../../ports/node-files.ts';
import type { SecretFiles } from '../../ports/secret-files.ts';
import {
  codedFileError,
  makePrivateDirectory,
  readWhole,
  removeFile,
  writeWhole,
} from './files.ts';

type Values = Readonly<Record<string, string>>;

export class FileNodeFiles implements NodeFiles {
  readonly #directory: string;
  readonly #secrets: SecretFiles;

  /** `secrets` must not be shared with any other object. */
  constructor(directory: string, secrets: SecretFiles) {
    this.#directory = directory;
    this.#secrets = secrets;
  }

  async write(id: string, values: Values): Promise<void> {
    const { folder, isSecret, name } = this.#placeOf(id);
    if (isSecret) await this.#writeSecret(folder, name, values);
    else await writeConfig(join(folder, name), values);
  }

  async remove(id: string): Promise<void> {
    const { folder, isSecret, name } = this.#placeOf(id);
    try {
      await rm(join(folder, name), { recursive: true, force: true });
    } catch (error) {
      throw codedFileError(error);
    }
    if (isSecret) this.#secrets.remove(name);
  }

  async #writeSecret(folder: string, name: string, values: Values): Promise<void> {
    const files = Object.entries(values).map(([key, text]) => ({
      path: `${name}/${key}`,
      text,
      onChange: 'none' as const,
    }));
    const [inMemory] = this.#secrets.write(name, files, null).folders;
    if (!inMemory) return;
    await makePrivateDirectory(folder);
    try {
      await replaceWith(join(folder, name), (draft) => symlink(inMemory.source, draft));
    } catch (error) {
      throw codedFileError(error);
    }
  }

  #placeOf(id: string) {
    const [kind, name = ''] = id.split('/');
    const isSecret = kind === 'Secret';
    return { folder: join(this.#directory, isSecret ? 'secrets' : 'configs'), isSecret, name };
  }
}

async function writeConfig(folder: string, values: Values): Promise<void> {
  await makePrivateDirectory(folder);
  for (const [key, text] of Object.entries(values)) {
    const content = new TextEncoder().encode(text);
    const present = await readWhole(join(folder, key), limits.documentBytes);
    if (present === null || !Buffer.from(present).equals(content))
      await writeWhole(folder, key, content);
  }
  for (const name of await readdir(folder))
    if (!Object.hasOwn(values, name)) await removeFile(folder, name);
}
