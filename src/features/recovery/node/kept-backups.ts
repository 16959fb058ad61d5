/**
 * The encrypted backups that a member keeps for its parent.
 *
 *  - restore/returned-only-to-key: A member sends the backup only to a server that has shown that
 *    it has the recovery key.
 */
import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { appendFile, link, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { call, parseUrl, tlsOf } from '../../../adapters/tls/call.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { sendRequest } from '../../../io/http-client.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import {
  createFolder,
  hashLocal,
  hashOf,
  moveDurably,
  nullIfMissing,
  sizeOfLocal,
  spareBytesAt,
} from '../../backups/node/copies/files.ts';
import { recoveryLimits } from '../core/limits.ts';
import { type BackupChunk, OFFER_PATH, offerResponseSchema } from '../core/member-copies.ts';

const LATEST = 'latest.age';
const RECIPIENT = 'recipient';
const IDLE_TIMEOUT_MS = 60_000;

/** Keeps three files. Their names say the order of arrival, so that no clock decides it. */
export async function keepChunk(folder: string, { part, sha256 }: BackupChunk) {
  const at = (name: string) => join(folder, name);
  if (!part) return { isKept: (await hashLocal(at(LATEST))) === sha256 };
  const { base64, fileBytes, offset, recipient } = part;
  const [data, draft] = [Buffer.from(base64, 'base64'), at('.incoming')];
  await createFolder(folder);
  if (offset === 0) await rm(draft, { force: true });
  if (offset !== (await sizeOfLocal(draft)) || offset + data.length > fileBytes)
    throw new CodedError('conflict', 'a part of the backup is out of place');
  if (fileBytes - offset > (await spareBytesAt(folder, 1 / 10, recoveryLimits.memberFreeBytes)))
    throw new CodedError('disk_full', `no space for the backup in ${folder}`);
  await appendFile(draft, data, { mode: 0o600 });
  if (offset + data.length < fileBytes || (await hashLocal(draft)) !== sha256)
    return { isKept: false };
  await rename(at('previous-1.age'), at('previous-2.age')).catch(nullIfMissing);
  await link(at(LATEST), at('previous-1.age')).catch(nullIfMissing);
  await replaceFile(at(RECIPIENT), recipient);
  await moveDurably(draft, at(LATEST));
  return { isKept: true };
}

/** Sends the latest backup to `tendril restore`, if that listens at this address of the parent. */
export async function offerBackup(folder: string, member: string, url: string): Promise<void> {
  const { Encrypter } = await import('age-encryption');
  const [encrypter, secret] = [new Encrypter(), randomBytes(32)];
  encrypter.addRecipient(await readFile(join(folder, RECIPIENT), 'utf8'));
  const challenge = Buffer.from(await encrypter.encrypt(secret)).toString('base64');
  const body = { member, challenge };
  const response = await call({ url, method: 'POST', path: OFFER_PATH, trust: null, body });
  if (offerResponseSchema.safeParse(response).data?.proof !== hashOf(secret)) return;
  const receipt = await sendRequest({
    to: parseUrl(url),
    method: 'PUT',
    path: `${OFFER_PATH}/${member}`,
    body: createReadStream(join(folder, LATEST)),
    tls: tlsOf(null),
    idleTimeoutMs: IDLE_TIMEOUT_MS,
  });
  receipt.destroy();
}
