/**
 * The format of a backup: a tar archive, encrypted with age. It contains `manifest.json`, then
 * `state.json.gz`, then one file for each blob.
 */
import { ReadableStream } from 'node:stream/web';
import { Decrypter, Encrypter } from 'age-encryption';
import * as z from 'zod/mini';
import { CodedError } from '../../../core/model/errors.ts';
import { readTar, type TarEntry, writeTar } from '../../../formats/tar.ts';
import type { RecoveryKey } from './recovery-key.ts';

export const MANIFEST_FILE = 'manifest.json';
export const STATE_FILE = 'state.json.gz';

/** The documents that make up the identity of a voter. It issues its own certificates again. */
export const IDENTITY_DOCUMENTS = [
  'node.json',
  'ca.pem',
  'former-cas.json',
  'authority.sealed',
  'replica-key.pem',
  'member-key.pem',
  'member.pem',
  'parent-ca.pem',
  'parent-urls.json',
  'parent-endorsements.json',
];

export const backupManifestSchema = z.object({
  name: z.string(),
  createdAtMs: z.number(),
  software: z.string(),
  /** The versions of the protocol and of the data directory that the state was written with. */
  protocol: z.int(),
  format: z.int(),
  endorsement: z.string(),
  documents: z.record(z.string(), z.string()),
  /** The pushed images that were too large or damaged. */
  missingImages: z.optional(z.array(z.string())),
});
export type BackupManifest = z.output<typeof backupManifestSchema>;

export type BackupEntry = Pick<TarEntry, 'path' | 'bytes' | 'content'>;

export function encryptBackup(
  recipient: string,
  entries: AsyncIterable<BackupEntry>,
  modifiedMs: number,
): Promise<AsyncIterable<Uint8Array>> {
  async function* files(): AsyncGenerator<TarEntry> {
    for await (const entry of entries)
      yield { ...entry, kind: 'file', mode: 0o600, uid: 0, gid: 0, target: '', modifiedMs };
  }
  const encrypter = new Encrypter();
  try {
    encrypter.addRecipient(recipient);
  } catch (cause) {
    const problem = 'the recovery key is not a valid age key; run tendril backup setup again';
    throw new CodedError('conflict', problem, [], cause);
  }
  return encrypter.encrypt(ReadableStream.from(writeTar(files())));
}

/** Every byte is authenticated before it is yielded, but truncation shows only at the end. */
export function decryptBackup(
  key: RecoveryKey,
  file: AsyncIterable<Uint8Array>,
): AsyncGenerator<BackupEntry> {
  return readTar(decrypt(key, file));
}

async function* decrypt({ identity }: RecoveryKey, file: AsyncIterable<Uint8Array>) {
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  try {
    yield* await decrypter.decrypt(ReadableStream.from(file));
  } catch (error) {
    if (error instanceof CodedError) throw error;
    if (String(error).includes('no identity matched'))
      throw new CodedError(
        'recovery_key_wrong',
        'it was made for another key, or its header is damaged',
      );
    throw new CodedError(
      'backup_damaged',
      'it is incomplete, modified, or not a backup',
      [],
      error,
    );
  }
}
